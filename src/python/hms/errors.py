"""Exceptions. Their messages are those of the command."""


class HmsError(Exception):
    """Something did not work; the base of the others."""


class InputError(HmsError, ValueError):
    """A file, name or value is wrong (exit code 2)."""


class IncompleteError(HmsError):
    """Trials are missing (exit code 5)."""


class ConflictError(HmsError):
    """The same trials gave different results (exit code 6)."""
