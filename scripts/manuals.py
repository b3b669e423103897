#!/usr/bin/env python3
"""Writes the manual pages and the shell completions of the programs, from their help texts, for the packages."""
import argparse
import os
import pathlib
import time

import completions
import helps
import man_pages


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("bin", type=pathlib.Path, help="folder of the programs")
    parser.add_argument("share", type=pathlib.Path, help="where to write, for example /usr/local/share")
    options = parser.parse_args()
    version = helps.output(options.bin, "aregd", "--version").split()[1]
    date = time.strftime("%Y-%m-%d", time.gmtime(float(os.environ.get("SOURCE_DATE_EPOCH", time.time()))))
    for name in helps.PROGRAMS:
        program = helps.read(options.bin, name)
        files = {f"man/{man_pages.file_name(command)}": man_pages.page(command, version, date)
                 for command in program.walk()}
        files[f"bash-completion/completions/{name}"] = completions.bash(program)
        files[f"zsh/vendor-completions/_{name}"] = completions.zsh(program)
        for path, text in files.items():
            (options.share / path).parent.mkdir(parents=True, exist_ok=True)
            (options.share / path).write_text(text, encoding="utf-8")


if __name__ == "__main__":
    main()
