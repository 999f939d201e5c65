"""The exception that this package raises."""


class FencelabError(Exception):
    """An error in starting a device, or a request that its control interface refused. The text says why."""
