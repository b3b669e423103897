"""Builds an older revision of areg, to be measured beside the present one."""

import os
import shutil
import subprocess
import sys


def git(*arguments):
    done = subprocess.run(["git", *arguments], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True,
                          check=False)
    return done.stdout.strip() if done.returncode == 0 else None


def programs_of(against, directory):
    """
    Where the programs are of a revision, which is built below `directory` unless it has been already; or of a directory
    with the programs of a build.
    """
    if os.path.isfile(os.path.join(against, "aregd")):
        return against
    revision = git("rev-parse", "--verify", "--short", f"{against}^{{commit}}")
    if not revision:
        sys.exit(f"bench: --against {against}: no revision of this repository, and no directory with an aregd")
    tree = os.path.join(directory, revision)
    programs = os.path.join(tree, "build", "release", "bin")
    is_whole = os.path.join(tree, "build", "is-whole")
    if not os.path.exists(is_whole):
        print(f"bench: building {revision} in {tree}", file=sys.stderr)
        shutil.rmtree(tree, ignore_errors=True)
        os.makedirs(tree)
        with subprocess.Popen(["git", "archive", revision], stdout=subprocess.PIPE) as archive:
            subprocess.run(["tar", "-x", "-C", tree], stdin=archive.stdout, check=True)
        built = subprocess.run([os.path.join(tree, "scripts", "build.sh"), "release", "areg-lab", "aregd"],
                               stdout=sys.stderr, check=False)
        if built.returncode != 0:
            sys.exit(f"bench: {revision} cannot be built")
        with open(is_whole, "w", encoding="ascii"):
            pass
    return programs
