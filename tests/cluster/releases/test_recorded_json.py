"""
The commands keep the exit codes and the JSON fields of the last release, which recorded_json.txt lists.

With AREG_TEST_RECORD=1, the test writes that file anew from the programs in AREG_BIN_DIR.
"""

import json
import os
import pathlib
import re
import shlex
import subprocess
import textwrap
import unittest
from collections.abc import Iterator
from typing import Any, NamedTuple

import harness
from harness import must

RECORD = pathlib.Path(__file__).with_name("recorded_json.txt")
HEAD = """\
# What the commands of {release} print with --json, in the story of test_recorded_json.py.
# A command and its exit code are followed by the path of each object ($ is the document), with its fields and types.
# * is a name that is data, such as an address. The status of a host is listed only once, for "areg ping".
# Later releases may add fields, and give a value to one that is null here. They never drop or retype a field.
"""
TYPES = {dict: "object", list: "array", str: "string", int: "number", float: "number", bool: "bool", type(None): "null"}
RECORDED_RUN_COUNT = 5


class Outcome(NamedTuple):
    exit_code: int
    fields: set[tuple[str, str]]  # path and type


def fields_of(value: Any, path: str = "$") -> Iterator[tuple[str, str]]:
    yield path, TYPES[type(value)]
    if isinstance(value, dict):
        for name, member in value.items():
            yield from fields_of(member, f"{path}.{'*' if re.search('^[0-9]+$|@', name) else name}")
    elif isinstance(value, list):
        for element in value:
            yield from fields_of(element, f"{path}[]")


def format_record(outcomes: dict[str, Outcome]) -> str:
    lines = [""]
    for step, (exit_code, fields) in outcomes.items():
        lines.append(f"{step} -> {exit_code}")
        objects: dict[str, list[str]] = {}
        for path, kind in sorted(fields):
            parent, _, name = path.rpartition(".")
            is_implied = kind != "null" and any(other.startswith((f"{path}.", f"{path}[]")) for other, _ in fields)
            if not is_implied and (step == "areg ping" or not path.startswith("$.hosts[].status.")):
                objects.setdefault(parent, []).append(f"{name}:{kind}")
        for parent, names in sorted(objects.items()):
            indent = f"    {parent}  "
            lines += textwrap.wrap(" ".join(names), 120, initial_indent=indent, subsequent_indent=indent,
                                   break_on_hyphens=False)
    return "\n".join(lines) + "\n"


def parse_record(text: str) -> dict[str, Outcome]:
    outcomes = {}
    for line in text.splitlines():
        if line.startswith("areg"):
            step, exit_code = line.rsplit(" -> ", 1)
            outcomes[step] = outcome = Outcome(int(exit_code), set())
        elif line.startswith(" "):
            parent, *names = line.split()
            outcome.fields.update((f"{parent}.{name}", kind) for name, kind in (each.split(":") for each in names))
    return outcomes


def broken_promises(recorded: dict[str, Outcome], present: dict[str, Outcome]) -> Iterator[str]:
    for step, (exit_code, fields) in recorded.items():
        if step not in present:
            yield f"{step}: was not run"
            continue
        if present[step].exit_code != exit_code:
            yield f"{step}: exits with {present[step].exit_code}, not with {exit_code}"
        for path, kind in sorted(fields - present[step].fields):
            kinds = sorted(found for other, found in present[step].fields if other == path)
            if not kinds or kind != "null":
                yield f"{step}: {path} is {' or '.join(kinds) or 'missing'}, not {kind}"


class Story:
    """Runs commands on a cluster, in its folder. A word such as $tag stands for the entry of `words`."""

    def __init__(self, cluster: harness.Cluster) -> None:
        self.cluster = cluster
        self.words: dict[str, Any] = {}
        self.outcomes: dict[str, Outcome] = {}

    def command(self, step: str) -> list[str]:
        program, *words = (str(self.words[word[1:]]) if word[0] == "$" else word for word in shlex.split(step, True))
        end = words.index("--") if "--" in words else len(words)
        plans = ["--plans", str(self.cluster.dir / "plans")] if program == "areg-reconfig" else []
        return [harness.program(program), *words[:end], "--json", *plans, *words[end:]]

    def run(self, step: str, stdin: bytes = b"") -> Any:
        """Returns the last document. A comment tells steps with the same command apart."""
        return self.note(step, harness.run(self.command(step), self.cluster.seeds, stdin, cwd=self.cluster.dir))

    def run_until_it_prints(self, step: str) -> None:
        process = harness.start(self.command(step), self.cluster.seeds)
        line = harness.next_line(process.stdout)
        process.terminate()
        result = harness.finish(process, harness.COMMAND_SECONDS_MAX)
        result.stdout = line
        self.note(step, result)

    def note(self, step: str, result: subprocess.CompletedProcess[bytes]) -> Any:
        documents = [json.loads(line) for line in result.stdout.splitlines()]
        assert step not in self.outcomes, step
        self.outcomes[step] = Outcome(result.returncode, {field for each in documents for field in fields_of(each)})
        return documents[-1] if documents else None

    def run_all(self, steps: str) -> None:
        for step in steps.strip().splitlines():
            self.run(step.strip())

    def await_health(self) -> None:
        harness.wait_until(lambda: self.cluster.reconfig("status").returncode == 0, 30, "the cluster is healthy")

    def files(self) -> None:
        self.run_all("""
            areg-reconfig init repl:3 a@127.0.0.1:1 b@127.0.0.1:2 c@127.0.0.1:3 --s3 -o setup
            areg-reconfig init repl:3 a@127.0.0.1:1 b@127.0.0.1:2 c@127.0.0.1:3 -o setup # it exists
            areg-reconfig keygen web
            areg-reconfig keygen web # it exists
            areg-reconfig keygen --show web.secret
            areg-reconfig keygen --values values.keys
            areg-s3 user add alice --users users.conf --create-buckets --read r --append a --write w
            areg-s3 user add alice --users users.conf # she exists
            areg-s3 user list --users users.conf
            areg-s3 user del alice --users users.conf
            areg-s3 user del alice --users users.conf # she is gone
        """)

    def histories(self) -> None:
        history = self.cluster.dir / "good.jsonl"
        self.cluster.bench("--keys", 1, "--clients", 1, "--mix", "a", "--ops", 40, "--history", history)
        operations = [json.loads(line) for line in history.read_text().splitlines()]
        first = next(each for each in operations if each["op"] == "write")
        times = {name: operations[-1]["end_ns"] + number for number, name in enumerate(("start_ns", "end_ns"), 1)}
        stale = json.dumps(first | times | {"op": "read"})
        history.with_name("stale.jsonl").write_text(f"{history.read_text()}{stale}\n")
        self.run_all("""
            areg-lab check good.jsonl
            areg-lab check stale.jsonl
            areg-lab check absent.jsonl
        """)

    def registers(self) -> None:
        self.run("areg txn put app/a 1 put app/b 2 # in a plain pool")
        self.run("areg-reconfig apply transactional")
        self.words["tag"] = self.run("areg put app/a first")["tag"]
        self.run("areg put app/binary", b"\xff\0")
        self.run("areg put --stdin", b"app/b\t1\napp/c\t2\n")
        self.run("areg get --stdin", b"app/b\nabsent\n")
        self.run_all("""
            areg put app/a second --base $tag
            areg put app/a third --base $tag
            areg put app/a third --if-absent
            areg put app/d 1 app/e 2
            areg put app/brief value --ttl 1h
            areg get app/a
            areg get app/binary
            areg get app/a -o value
            areg get app/a absent
            areg get absent
            areg get app/a --pool absent
            areg get app/a --no-such-flag
            areg stat app/brief
            areg stat absent
            areg ls app/
            areg ls app/ --values
            areg du
            areg watch app/a -n 1
            areg watch --prefix app/ -n 1
            areg txn get app/a get absent put app/b 3 del app/c
            areg txn put app/b 4 --request request
            areg txn put app/b 4 --request request # again
            areg txn absent app/a put app/b 5
            areg lease run leader me -- true
            areg lease run app/a me --wait 1ms -- true
            areg del app/d
            areg del app/a --base $tag
            areg del --prefix app/e --yes
            areg ping
        """)

    def logs_and_queues(self) -> None:
        self.words["job"] = self.run("areg queue push jobs first")["id"]
        self.run_all("""
            areg queue push jobs later --delay 1h
            areg queue ls jobs
            areg queue retry jobs $job
            areg queue drop jobs $job
            areg queue drop jobs $job # it is gone
            areg queue del jobs
            areg log append log one two --tags 7
            areg log append log three --after 0
            areg log read log
            areg log follow log -n 1
            areg log tail log
            areg log tail absent
            areg log trim log --before 2
            areg log read log --from 1
            areg log del log
        """)

    def keys(self) -> None:
        self.words["key"] = harness.public_key(self.cluster.dir, "web")
        self.run_all("""
            areg get app/a --secret web.secret # not listed
            areg-reconfig allow add web $key --role read --prefix app/
            areg-reconfig allow list
            areg put app/a denied --secret web.secret
            areg-reconfig apply delta 2 --secret web.secret
            areg-reconfig allow del web
            areg-reconfig allow del absent
            areg-reconfig secure
            areg-reconfig secure --open
            areg-reconfig secure --close --yes
            areg-reconfig seeds
            areg-reconfig init-host s9@127.0.0.1:9
        """)

    def changes_without_a_map(self) -> None:
        self.await_health()
        self.words["plan"] = self.run("areg-reconfig plan recode rs:3,1")["plan"]
        self.run_all("""
            areg-reconfig status
            areg-reconfig top -i 100ms
            areg-reconfig ok-to-stop s1
            areg-reconfig ok-to-stop s1 s2
            areg-reconfig ok-to-stop absent
            areg-reconfig plan recode rs:3,3
            areg-reconfig apply recode rs:3,3
            areg-reconfig apply $plan -m why
            areg-reconfig apply $plan # again
            areg-reconfig history
            areg-reconfig undo
            areg-reconfig progress
            areg-reconfig resume
            areg-reconfig scrub
            areg-reconfig repair
            areg-reconfig advise --slo-p99 1s --reads-per-s 10 --writes-per-s 10 --value 1KiB --window 100ms
        """)
        self.run_until_it_prints("areg-reconfig autopilot --slo-p99 1s --every 100ms --dry-run")

    def a_pending_change(self) -> None:
        def is_moving() -> bool:
            changes = json.loads(self.cluster.reconfig("progress", "--json").stdout)["pending"]
            return any(worker["slices_given"] for change in changes for worker in change["workers"])

        must(self.cluster.areg("put", "--stdin", stdin=b"".join(b"bulk/%d\t%9000d\n" % (n, n) for n in range(300))))
        admin = self.cluster.reconfig_begin("apply", "recode", "ec:2+1", "--rate", "1kB/s")
        harness.wait_until(is_moving, 30, "the hosts move data")
        admin.kill()
        self.run_all("""
            areg-reconfig pause
            areg-reconfig throttle 2kB/s
            areg-reconfig progress # a change is pending
            areg-reconfig status # a change is pending
            areg-reconfig plan delta 2 # a change is pending
            areg-reconfig resume --rate none
        """)
        must(self.cluster.areg("del", "--prefix", "bulk/", "--yes"))

    def changes_with_a_map(self) -> None:
        (self.words["s4"],) = self.cluster.add_hosts("s4")
        self.run_all("""
            areg-reconfig plan host add $s4
            areg-reconfig host add $s4 --rack east
            areg-reconfig host list
            areg-reconfig host remove absent
            areg-reconfig plan pool create media --objects --code repl:3 --shards 1
            areg-reconfig pool create media --objects --code repl:3 --shards 1
            areg-reconfig pool create spare --plain --code repl:3 --shards 1
            areg-reconfig pool set spare --code ec:2+1
            areg-reconfig undo # with a map
            areg-reconfig pool compact default
            areg-reconfig pool list
            areg-reconfig pool delete spare
            areg-reconfig pool delete spare --yes
            areg-reconfig auto-rebuild 1h
            areg-reconfig auto-rebuild
            areg-reconfig history # with a map
            areg-reconfig throttle 1GiB/s # with a map
            areg-reconfig pause # with a map
            areg-reconfig resume # with a map
            areg-reconfig progress # with a map
        """)
        self.await_health()
        self.run("areg-reconfig status # with a map")

    def objects(self) -> None:
        self.run("areg put dir/large --pool media --metadata text --label label", bytes(300_000))
        self.words["upload"] = self.run("areg upload begin parts --pool media")["id"]
        self.words["other"] = self.run("areg upload begin other --pool media")["id"]
        self.run_all("""
            areg upload part parts $upload 1 data --pool media
            areg upload parts parts $upload --pool media
            areg upload ls --pool media
            areg upload complete parts $upload --pool media
            areg upload abort other $other --pool media
            areg upload parts other $other --pool media
            areg get parts -o value --pool media
            areg stat dir/large --pool media
            areg ls --delimiter / --pool media
            areg du --pool media
            areg del parts --pool media
            areg collect --now --pool media
        """)

    def exports(self) -> None:
        self.run_all("""
            areg export -o full.areg
            areg export --since full.areg -o next.areg
            areg import --check full.areg
            areg import --list full.areg
            areg import full.areg
            areg import users.conf
        """)

    def failures(self) -> None:
        self.run("areg-reconfig plan rescue s4")
        self.run("areg-reconfig rescue s4")
        self.await_health()
        self.cluster.kill("s3")
        self.run_all("""
            areg ping --timeout 1s # a host is down
            areg-reconfig status --timeout 1s # a host is down
        """)
        self.cluster.kill("s2")
        self.run_all("""
            areg get app/a --timeout 100 # no quorum
            areg put app/a lost --timeout 100 # no quorum
            areg-reconfig status --timeout 1s # no quorum
        """)


def tell_story() -> dict[str, Outcome]:
    with harness.Cluster(3, "repl:3", "recorded", secure=True, sync="none") as cluster:
        story = Story(cluster)
        for chapter in (story.files, story.histories, story.changes_without_a_map, story.a_pending_change,
                        story.registers, story.logs_and_queues, story.keys, story.changes_with_a_map, story.objects,
                        story.exports, story.failures):
            chapter()
    return story.outcomes


def record() -> None:
    """Leaves out the fields that depend on timing, as far as a few runs show them."""
    runs = [tell_story() for _ in range(RECORDED_RUN_COUNT)]
    common = {step: Outcome(outcome.exit_code, set.intersection(*(run[step].fields for run in runs)))
              for step, outcome in runs[0].items()}
    release = must(harness.run([harness.program("areg"), "--version"])).stdout.decode().strip()
    RECORD.write_text(HEAD.format(release=release) + format_record(common))


class Recorded(unittest.TestCase):
    def test_every_command_keeps_its_exit_codes_and_its_json_fields(self) -> None:
        if os.environ.get("AREG_TEST_RECORD") == "1":
            record()
        broken = list(broken_promises(parse_record(RECORD.read_text()), tell_story()))
        self.assertEqual(len(broken), 0, "\n".join(["", *broken]))

    def test_a_lost_field_another_type_and_another_exit_code_are_noticed(self) -> None:
        def outcomes(exit_code: int, document: Any) -> dict[str, Outcome]:
            return {"areg x": Outcome(exit_code, set(fields_of(document)))}

        recorded = parse_record(format_record(outcomes(0, {"a": [{"b": 1}], "c": None, "d": []})))
        grown = outcomes(0, {"a": [{"b": 0.5, "e": ""}], "c": 1, "d": [1]})
        self.assertEqual(list(broken_promises(recorded, grown)), [])
        self.assertEqual(list(broken_promises(recorded, outcomes(1, {"a": [{"b": "1"}], "d": {}}))), [
            "areg x: exits with 1, not with 0",
            "areg x: $.a[].b is string, not number",
            "areg x: $.c is missing, not null",
            "areg x: $.d is object, not array",
        ])
        self.assertEqual(list(broken_promises(recorded, {})), ["areg x: was not run"])


if __name__ == "__main__":
    harness.main()
