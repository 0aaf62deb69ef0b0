"""The command `hms`, also as `python -m hms`."""

import signal
import sys
import sysconfig

from hms import _native


def main() -> int:
    """Run the command line, and return its exit code."""
    # Python's handler would wait for the command to end.
    if signal.getsignal(signal.SIGINT) is signal.default_int_handler:
        signal.signal(signal.SIGINT, signal.SIG_DFL)
    return _native.command(["hms", *sys.argv[1:]], sys.executable, sysconfig.get_path("scripts"))


if __name__ == "__main__":
    sys.exit(main())
