"""The exception that this package raises."""


class FencelabError(Exception):
    """A device cannot start, has refused a request, or has not done what a test waits for. The text says why."""
