"""The entry point for `python3 -m areg_lab` and `python3 PATH/areg_lab`; see program.py."""

import pathlib
import sys

if not __package__:  # started by its path
    sys.path[0] = str(pathlib.Path(__file__).resolve().parents[1])

from areg_lab.program import main  # noqa: E402

sys.exit(main(sys.argv[1:]))
