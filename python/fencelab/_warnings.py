"""Warnings about probable mistakes in a test."""

import warnings


def warn(message: str) -> None:
    """Warn at the line that called the caller. It never raises, because the test may well be right."""
    try:
        warnings.warn(message, stacklevel=3)
    except UserWarning as warning:
        # `-W error` has turned the warning into an exception.
        warnings.showwarning(warning, UserWarning, "fencelab", 0)
