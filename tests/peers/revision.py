"""Builds an earlier revision of areg, to be measured beside the present one."""

import shutil
import subprocess
import sys
from pathlib import Path

from clusters import PEERS_TMP, ROOT, fail, run


def prefix_of(against: str) -> Path:
    """The directory with bin/ and lib/: of a build or installation, of its programs, or of a revision."""
    for prefix in (Path(against).resolve(), Path(against).resolve().parent):
        if Path(against).is_dir() and (prefix / "bin/aregd").exists() and (prefix / "lib/libareg.so").exists():
            return prefix
    git = ["git", "-C", str(ROOT)]
    found = subprocess.run([*git, "rev-parse", "--verify", "--short", f"{against}^{{commit}}"], capture_output=True)
    if found.returncode != 0:
        fail(f"{against} is neither a revision of this repository, nor a directory with bin/aregd and lib/libareg.so")
    revision = found.stdout.decode().strip()
    tree = PEERS_TMP / "revisions" / revision
    is_whole = tree / "build/is-whole"
    if not is_whole.exists():
        print(f"bench: building {revision} in {tree}", file=sys.stderr)
        shutil.rmtree(tree, ignore_errors=True)
        tree.mkdir(parents=True)
        run(*git, "archive", "-o", tree / "source.tar", revision)
        run("tar", "-xf", tree / "source.tar", "-C", tree)
        gateway = ["areg-s3"] if (tree / "gateway").is_dir() or (tree / "client/s3").is_dir() else []
        run(tree / "scripts/build.sh", "release", "aregd", "areg", "areg-lab", "areg-reconfig", *gateway)
        is_whole.touch()
    return tree / "build/release"
