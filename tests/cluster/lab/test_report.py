"""Plots, reports and comparisons of experiments, made of run directories whose figures are known."""

import contextlib
import csv
import html.parser
import itertools
import json
import math
import os
import pathlib
import random
import re
import shutil
import sys
import tempfile
import unittest
import unittest.mock
import xml.etree.ElementTree

import harness
from harness import SOURCE_DIR
from lab import fake_runs

sys.path.append(str(SOURCE_DIR / "python"))
from areg_lab import quantity, run as runs  # noqa: E402

NAMESPACE = "{http://www.w3.org/2000/svg}"
SECONDS_MAX = 600


def lab(*arguments):
    return harness.run([harness.program("areg-lab"), *map(str, arguments)], seconds_max=SECONDS_MAX)


def box_of(group):
    """The bounding box of a group's first path: left, top, right, bottom. It is made of absolute moves and lines."""
    pairs = re.findall(r"[ML] (-?[\d.]+) (-?[\d.]+)", group.find(f"{NAMESPACE}path").get("d"))
    xs, ys = ([float(pair[i]) for pair in pairs] for i in range(2))
    return min(xs), min(ys), max(xs), max(ys)


@contextlib.contextmanager
def without_matplotlib(directory):
    """A Python that finds nothing but its own library comes first in PATH."""
    directory.mkdir(exist_ok=True)
    (directory / "python3").write_text('#!/bin/sh\nexec /usr/bin/python3 -S "$@"\n')
    (directory / "python3").chmod(0o755)
    path = f"{directory}:{os.environ['PATH']}"
    with unittest.mock.patch.dict(os.environ, {"PATH": path, "PYTHONPATH": ""}):
        yield


class Page(html.parser.HTMLParser):
    """A parsed page. Also checks that every opened element is closed."""

    EMPTY = {"meta", "rect", "path", "br", "img", "link"}

    def __init__(self, text):
        super().__init__()
        self.tags = []
        self.attributes = []
        self.text = ""
        self.open = []
        self.feed(text)
        self.close()

    def handle_starttag(self, tag, attrs):
        self.tags.append(tag)
        self.attributes += [(tag, *attribute) for attribute in attrs]
        if tag not in self.EMPTY or tag == "path":
            self.open.append(tag)

    def handle_startendtag(self, tag, attrs):
        self.handle_starttag(tag, attrs)
        if tag not in self.EMPTY or tag == "path":
            self.open.pop()

    def handle_endtag(self, tag):
        if tag in self.EMPTY and tag != "path" and (not self.open or self.open[-1] != tag):
            return
        assert self.open and self.open[-1] == tag, f"</{tag}> closes {self.open[-3:]}, line {self.getpos()[0]}"
        self.open.pop()

    def handle_data(self, data):
        self.text += data


class WithRuns(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        os.makedirs(harness.WORK_DIR, exist_ok=True)
        cls.dir = pathlib.Path(tempfile.mkdtemp(prefix="report-", dir=harness.WORK_DIR))
        cls.addClassCleanup(shutil.rmtree, cls.dir)


class Plots(WithRuns):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.pictures = {}
        for run in fake_runs.all_of(cls.dir):
            cls.result = lab("plot", run)
            for path in sorted(pathlib.Path(run, "plots").iterdir()):
                cls.pictures[f"{pathlib.Path(run).name}/{path.name}"] = path.read_bytes()

    def groups(self, name, pattern):
        """The groups of a picture whose names match, such as "panel-0-line-1"."""
        root = xml.etree.ElementTree.fromstring(self.pictures[name])
        return {group.get("id"): group for group in root.iter(f"{NAMESPACE}g")
                if re.fullmatch(pattern, group.get("id", ""))}  # fmt: skip

    def areas(self, name):
        """The rectangle of each panel: left, top, right, bottom."""
        return [box_of(axes.find(f"{NAMESPACE}g")) for axes in self.groups(name, r"axes_\d+").values()]

    def texts(self, name):
        root = xml.etree.ElementTree.fromstring(self.pictures[name])
        return {text.text: text for text in root.iter(f"{NAMESPACE}text")}

    def test_each_plot_that_was_asked_for_is_a_picture_and_a_pdf(self):
        names = [name.split("/") for name in self.pictures if name.endswith(".svg")]
        self.assertEqual([file for run, file in names if run == "value-size"],
                         ["01-lines.svg", "02-lines.svg", "03-cdf.svg", "04-cdf.svg", "05-bars.svg"])
        self.assertEqual([file for run, file in names if run == "failures"], ["01-timeline.svg", "02-timeline.svg"])
        self.assertEqual([file for run, file in names if run == "plain"], ["01-bars.svg"])
        for name in self.pictures:
            if name.endswith(".svg"):
                self.assertTrue(self.pictures[name.replace(".svg", ".pdf")].startswith(b"%PDF-"), name)

    def test_each_plot_is_also_a_png_of_300_dots_an_inch(self):
        for name in self.pictures:
            if name.endswith(".svg"):
                png = self.pictures[name.replace(".svg", ".png")]
                self.assertEqual(png[:4], b"\x89PNG", name)
                self.assertIn(int.from_bytes(png[16:20], "big"), (1005, 2100), name)

    def test_only_percentiles_of_too_few_samples_are_hollow(self):
        """A point has 4,000 operations, so the six quantiles from 99.8 % to 99.999 % are rough."""
        self.assertNotIn("too few samples", self.texts("value-size/01-lines.svg"))
        self.assertIn("too few samples", self.texts("value-size/04-cdf.svg"))
        rough = self.groups("value-size/04-cdf.svg", r"panel-0-rough-\d").values()
        self.assertEqual([len(list(group.iter(f"{NAMESPACE}use"))) for group in rough], [6, 6])
        self.assertIn("too few samples", self.texts("failures/01-timeline.svg"))  # a p99 of 240 operations
        self.assertNotIn("too few samples", self.texts("failures/02-timeline.svg"))

    def test_only_points_with_failed_operations_have_a_cross(self):
        run = fake_runs.Run(self.dir, "crosses", "Failures", "", """plots = (
            { kind = "lines"; x = "keys"; y = "p50_us"; }, { kind = "bars"; x = "keys"; y = "ops_per_s"; },
            { kind = "cdf"; series = "keys"; }, { kind = "timeline"; y = "ops_per_s"; series = "keys"; } );""")
        for point in range(3):
            run.add_point(point, 1, {"write": 700}, keys=point + 1)
            for window in range(5):
                run.add("timeline", "point,repeat,time_s,op,ops_per_s,p50_us,p99_us,failed", point, 0, window, "write",
                        800, 700, 900, 7 * (point == 1 and window == 3))
        run.tables["points"][2][fake_runs.COLUMNS.index("unknown")] = 7
        harness.must(lab("report", run.write(), "-o", run.dir / "report.html"))
        page = (run.dir / "report.html").read_text()
        self.assertEqual(page.count("7 of 12,000 operations failed; crosses show where."), 4)
        crosses = re.findall(r'<g id="[^"]*panel-0-failed-(\d)">(.*?)</g>', page, re.DOTALL)
        self.assertEqual([(series, group.count("<use")) for series, group in crosses],
                         [("0", 1), ("0", 1), ("1", 1), ("1", 1)])
        self.assertNotIn("failed operations", self.texts("value-size/01-lines.svg"))

    def test_all_data_lie_within_their_panel(self):
        for name in self.pictures:
            if not name.endswith(".svg"):
                continue
            areas = self.areas(name)
            drawn = self.groups(name, r"panel-\d+-(line|bar|bound)-.*")
            self.assertGreaterEqual(len(drawn), len(areas), name)
            for key, group in drawn.items():
                left, top, right, bottom = areas[int(key.split("-")[1])]
                box = box_of(group)
                self.assertTrue(left - 0.2 <= box[0] <= box[2] <= right + 0.2, f"{name}: {key} {box}")
                self.assertTrue(top - 0.2 <= box[1] <= box[3] <= bottom + 0.2, f"{name}: {key} {box}")

    def test_hosts_down_plots_stored_bytes_names_the_operations_and_keeps_lines_off_the_frame(self):
        run = self.dir / "hosts-down"
        said = harness.must(lab("exp", "run", "hosts-down", "-o", run, "--set", "workload.run=1s")).stderr
        self.assertRegex(said, rb"events = 3; (\d+) reads, [^;]* \(\1 failed\)")
        pictures = {path.name: path.read_bytes() for path in sorted(run.glob("plots/*.svg"))}
        self.enterContext(unittest.mock.patch.dict(self.pictures, pictures))
        labels = "fragments at rest", "median latency of writes", "median latency of reads", "successful writes"
        for name, label in zip(pictures, labels, strict=True):
            self.assertIn(label, " ".join(self.texts(name)))
        _, top, _, bottom = box_of(self.groups("01-lines.svg", "panel-0-line-0")["panel-0-line-0"])
        self.assertEqual(top, bottom, "repl:5 stores five copies, also while it sends fewer")
        for name in (name for name in self.pictures if name.endswith(".svg")):
            areas = self.areas(name)
            for key, group in self.groups(name, r"panel-\d+-(line|bound)-.*").items():
                gaps = [abs(line - frame) for line, frame in zip(box_of(group), areas[int(key.split("-")[1])])]
                self.assertGreater(min(gaps), 2, f"{name}: {key}")

    def test_pictures_fit_a_column_or_a_page_of_a_paper_and_their_type_is_readable(self):
        for name in self.pictures:
            if name.endswith(".svg"):
                root = xml.etree.ElementTree.fromstring(self.pictures[name])
                self.assertIn(root.get("width"), ("241.2pt", "504pt"), name)
                sizes = map(float, re.findall(r"font(?:-size)?: ([\d.]+)px", self.pictures[name].decode()))
                self.assertGreaterEqual(min(sizes), 6, name)

    def test_the_legend_is_above_all_data(self):
        top = self.areas("value-size/01-lines.svg")[0][1]
        texts = self.texts("value-size/01-lines.svg")
        for label in ("read, rs:5,3", "write, repl:5", "bound"):
            self.assertLess(float(re.search(r"[ (]([\d.]+)\)$", texts[label].get("transform"))[1]), top)

    def test_series_differ_without_colours(self):
        lines = self.groups("value-size/01-lines.svg", r"panel-0-line-\d").values()
        styles = [line.find(f"{NAMESPACE}path").get("style") for line in lines]
        for looks in (
            {re.search(r"stroke-dasharray: [\d.,]+|$", style)[0] for style in styles},
            {path.get("d") for line in lines for path in line.findall(f"{NAMESPACE}defs/{NAMESPACE}path")},
        ):
            self.assertEqual(len(looks), 4, looks)
        bars = self.groups("value-size/05-bars.svg", r"panel-0-bar-\d-0").values()
        fills = {re.search(r"fill: ([^;]+)", bar.find(f"{NAMESPACE}path").get("style"))[1] for bar in bars}
        self.assertEqual(len(fills), 7)
        self.assertEqual(len([fill for fill in fills if fill.startswith("url(#h")]), 6, "hatched, but for one")

    def test_what_else_varies_becomes_panels(self):
        texts = self.texts("value-size/02-lines.svg")
        self.assertEqual(len(self.areas("value-size/02-lines.svg")), 2)
        self.assertTrue({"rs:5,3", "repl:5"} <= set(texts))
        for line in self.groups("value-size/02-lines.svg", r"panel-\d-line-\d").values():
            self.assertEqual(len(line.findall(f".//{NAMESPACE}use")), 7)

    def test_events_are_labelled_and_stand_at_their_time(self):
        name = "failures/01-timeline.svg"
        left, _, right, _ = self.areas(name)[0]
        for event in ("kill s3", "pause s4", "reconfigure: replace s3 s6"):
            self.assertIn(event, self.texts(name))
        events = [box_of(event) for event in self.groups(name, r"panel-0-event-\d").values()]
        self.assertEqual(len(events), 4)
        self.assertAlmostEqual((events[2][0] - events[0][0]) / (events[3][0] - events[0][0]), 3 / 7.2, places=2)
        self.assertTrue(left < events[0][0] < events[3][2] < right)

    def test_lines_are_broken_where_nothing_was_measured(self):
        moves = [line.find(f"{NAMESPACE}path").get("d").count("M")
                 for line in self.groups("failures/01-timeline.svg", r"panel-\d-line-\d").values()]  # fmt: skip
        self.assertEqual(moves, [1, 1, 2, 2])

    def test_bars_begin_at_zero_and_are_as_high_as_their_value(self):
        run = pathlib.Path(fake_runs.value_size(self.dir / "zero", repeats=1))
        file = run / "experiment.cfg"
        file.write_text(file.read_text().replace('op = "write"; bound', 'op = "write"; log_y = true; bound'))
        harness.must(lab("plot", run))
        self.pictures["logarithmic"] = (run / "plots/05-bars.svg").read_bytes()
        self.addCleanup(self.pictures.pop, "logarithmic")
        for name in ("value-size/05-bars.svg", "logarithmic"):
            bottom = self.areas(name)[0][3]
            bars = [box_of(bar) for bar in self.groups(name, r"panel-0-bar-\d-\d").values()]
            self.assertEqual(len(bars), 14)
            self.assertEqual({round(bar[3] - bottom, 2) for bar in bars}, {0})
            heights = [bar[3] - bar[1] for bar in bars]
            self.assertAlmostEqual(max(heights) / min(heights), 3, delta=0.05)  # 5 values sent, or 5/3

    def test_an_axis_can_be_named_and_failed_operations_have_no_latency(self):
        run = fake_runs.Run(self.dir, "outage", "Outage", "?",
                            'plots = ( { kind = "lines"; x = "writers"; x_label = "rivals"; } );', 1)  # fmt: skip
        for point in range(3):
            run.add_point(point, 1, {"write": 500}, writers=point + 1)
        run.tables["points"][-1][fake_runs.COLUMNS.index("ok")] = 0
        harness.must(lab("plot", run.write()))
        self.pictures["outage"] = (run.dir / "plots/01-lines.svg").read_bytes()
        self.addCleanup(self.pictures.pop, "outage")
        self.assertIn("rivals", self.texts("outage"))
        (line,) = self.groups("outage", r"panel-0-line-\d").values()
        self.assertEqual(len(re.findall("[ML] ", line.find(f"{NAMESPACE}path").get("d"))), 2)

    def test_without_matplotlib_it_is_told_what_to_install(self):
        with without_matplotlib(self.dir / "bare"):
            for command in ("plot", "report"):
                result = lab(command, self.dir / "plain")
                self.assertEqual(result.returncode, 4, result.stderr)
                self.assertIn(b"apt-get install python3-matplotlib", result.stderr)
            self.assertEqual(lab("compare", self.dir / "plain", self.dir / "plain", "-q").returncode, 0)

    def test_what_matplotlib_logs_at_its_start_is_not_printed(self):
        """It complains about this folder, and about a font cache that takes long to build."""
        with unittest.mock.patch.dict(os.environ, MPLCONFIGDIR="/dev/null/none"):
            result = harness.must(lab("report", self.dir / "plain", "-q", "-o", self.dir / "quiet.html"))
        self.assertEqual(result.stderr, b"")

    def test_an_experiment_needs_no_matplotlib_and_names_what_draws_later(self):
        run, file = self.dir / "later", pathlib.Path(__file__).parent / "experiments/simulated.cfg"
        with without_matplotlib(self.dir / "bare"):
            result = harness.must(lab("exp", "run", file, "--repeats", 1, "-o", run))
            self.assertEqual(result.stdout.decode(), f"{run}\n")
            failed = lab("exp", "run", file, "--repeats", 1, "-o", self.dir / "failed", "--set", "events=0", "--set",
                         "workload.rate=20000")  # fmt: skip
            self.assertEqual(failed.returncode, 1)
            self.assertIn(b"checks failed: see ", failed.stderr)
        self.assertFalse((run / "plots").exists())
        command = re.search(r"to draw later: (.*)", result.stderr.decode())[1]
        command = command.replace("areg-lab", harness.program("areg-lab"))
        harness.must(harness.run(["sh", "-c", command], seconds_max=SECONDS_MAX))
        self.assertTrue((run / "report.html").exists())
        self.assertTrue(list((run / "plots").glob("01-*.pdf")))

    def test_a_plot_that_can_not_be_drawn_is_told_and_the_others_are(self):
        result = lab("plot", self.dir / "failures")
        self.assertEqual(result.returncode, 2)
        self.assertIn(b"timeline.csv has no column nothing_us", result.stderr)
        self.assertEqual(len(list((self.dir / "failures/plots").glob("*.svg"))), 2)

    def test_the_same_tables_are_the_same_bytes(self):
        harness.must(lab("plot", self.dir / "value-size"))
        for path in (self.dir / "value-size/plots").iterdir():
            self.assertEqual(path.read_bytes(), self.pictures[f"value-size/{path.name}"])

    def test_files_that_are_no_tables_are_told(self):
        run = pathlib.Path(fake_runs.plain(self.dir / "broken"))
        self.assertEqual(lab("plot", self.dir / "nowhere").returncode, 3)
        for text, why in (("", b"no line of column names"), ("a,b\n1\n", b"points.csv:2: 1 cells in 2 columns")):
            (run / "points.csv").write_text(text)
            result = lab("plot", run)
            self.assertEqual(result.returncode, 2)
            self.assertIn(why, result.stderr)

    def test_tables_cut_off_anywhere_do_no_harm(self):
        whole = pathlib.Path(fake_runs.plain(self.dir / "cut", repeats=2))
        readable = []
        for name in ("points.csv", "latencies.csv", "manifest.json", "experiment.cfg"):
            for share in range(1, 8):
                run = shutil.copytree(whole, self.dir / "cut" / f"{name}-{share}")
                data = (run / name).read_bytes()
                (run / name).write_bytes(data[: len(data) * share // 8])
                readable += [run] if (run / "points.csv").read_bytes().count(b"\n") else []
        self.assertIn(lab("plot", *(self.dir / "cut").iterdir()).returncode, (0, 2))
        self.assertGreater(len(readable), 21)
        self.assertEqual(lab("report", *readable, "-q", "-o", self.dir / "cut.html").returncode, 0)


class Reports(WithRuns):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.path = cls.dir / "report.html"
        harness.must(lab("report", *fake_runs.all_of(cls.dir), "-o", cls.path))
        cls.text = cls.path.read_text(encoding="utf-8")
        cls.page = Page(cls.text)

    def test_it_is_whole_and_needs_nothing_else(self):
        self.assertEqual(self.page.open, [])
        for attribute in ("src", "srcset", "data", "action", "background", "poster"):
            self.assertNotIn(attribute, {name for _, name, _ in self.page.attributes})
        self.assertTrue({"link", "img", "iframe", "object", "embed", "base", "form"}.isdisjoint(self.page.tags))
        for _, name, value in self.page.attributes:
            if name in ("href", "xlink:href"):
                self.assertTrue(value.startswith("#"), value)
        elsewhere = self.text.replace('xmlns="http://www.w3.org/2000/svg"', "").replace("http://nowhere.example/", "")
        self.assertNotIn("http", elsewhere)
        self.assertNotIn("@import", elsewhere)
        self.assertTrue(all(name.startswith("#p") for name in re.findall(r"url\(([^)]*)\)", elsewhere)))

    def test_what_files_say_stays_text(self):
        self.assertEqual(self.page.tags.count("script"), 1)
        self.assertNotIn("i", self.page.tags)
        self.assertFalse([name for _, name, _ in self.page.attributes if name.startswith("on")])
        self.assertIn("</title><script>alert('x')</script><img src=x onerror=alert(1)> & é", self.page.text)
        self.assertIn("<b>&amp; ]]> </svg><script>alert(2)</script>", self.page.text)
        self.assertNotIn("\x01", self.text)

    def test_names_within_the_page_are_unique_and_links_lead_somewhere(self):
        names = [value for _, name, value in self.page.attributes if name == "id"]
        self.assertEqual(len(names), len(set(names)))
        for _, name, value in self.page.attributes:
            if name == "href":
                self.assertIn(value[1:], names)

    def test_verdicts_are_words(self):
        self.assertIn("1 of 36 checks failed; 1 of 5 experiments is not complete", self.page.text)
        self.assertIn("FAILED 1 of 5 checks", self.page.text)
        self.assertEqual(len(re.findall(r'<span class="bad">FAILED</span></td>', self.text)), 1)
        self.assertEqual(len(re.findall(r'<span class="ok">passed</span></td><td>', self.text)), 35 + 3)
        self.assertIn("reads take a second round <always>", self.page.text)

    def test_every_run_has_its_title_its_plots_its_tables_and_its_manifest(self):
        self.assertEqual(self.page.tags.count("svg"), 5 + 2 + 2 + 1 + 1)
        self.assertIn("Plot 3 (timeline) cannot be drawn: timeline.csv has no column nothing_us.", self.page.text)
        self.assertEqual(self.page.text.count('"revision": "0123abcd"'), 5)
        self.assertIn("median", self.page.text)
        self.assertIn("points.csv (140 rows)", self.page.text)

    def test_tables_show_medians_over_repeats(self):
        run = pathlib.Path(fake_runs.plain(self.dir / "medians", repeats=3))
        rows = [row.split(",") for row in (run / "points.csv").read_text().splitlines()]
        # The code is quoted, so that every later cell has moved by one.
        column = rows[0].index("ops_per_s") + 1
        for row, rate in zip((row for row in rows[1:] if "read" in row), (100, 900, 300)):
            row[column] = str(rate)
        (run / "points.csv").write_text("".join(",".join(row) + "\n" for row in rows))
        harness.must(lab("report", run, "-o", self.dir / "medians.html"))
        text = (self.dir / "medians.html").read_text()
        self.assertIn('<td class="n" data-v="300" title="100 to 900">300</td>', text)

    def test_tables_mark_percentiles_of_too_few_samples(self):
        rows = [row for row in re.findall("<tr>.*</tr>", self.text) if "<td>read</td>" in row]
        self.assertEqual({row.count(">~") for row in rows}, {1})  # of 4,000 operations, only p99.9
        self.assertIn("~: fewer than 10 operations", self.page.text)

    def test_a_report_that_can_not_be_made_leaves_the_old_one(self):
        before = self.path.read_bytes()
        result = lab("report", self.dir / "value-size", self.dir / "nowhere", "-o", self.path)
        self.assertEqual(result.returncode, 3)
        self.assertEqual(self.path.read_bytes(), before)
        self.assertEqual(lab("report", self.dir / "plain", "-o", self.dir / "no/such/dir").returncode, 1)


class Texts(WithRuns):
    """Tests of areg_lab's own functions for reading tables and formatting values."""

    def test_units_come_from_the_endings_of_names(self):
        for column, told in {
            "p50_us": ("time", 1e-6, "median latency"), "value_bytes": ("bytes", 1, "size of a value"),
            "bandwidth_bytes_per_s": ("bandwidth", 1, "bandwidth of a host"), "registers": ("plain", 1, "registers"),
            "map_bytes_per_op": ("bytes", 1, "map per operation"), "decide_ms": ("time", 1e-3, "decide"),
            "ops_per_s": ("plain", 1, "operations a second"), "seconds": ("time", 1, "duration"), "": ("plain", 1, ""),
        }.items():  # fmt: skip
            self.assertEqual(quantity.quantity_of(column), told)

    def test_numbers_have_the_digits_that_matter(self):
        for number, digits, text in (
            (0, 3, "0"), (1.5, 3, "1.5"), (0.012345, 3, "0.0123"), (999.6, 3, "1,000"), (12345, 3, "12,300"),
            (1234567, 12, "1,234,567"), (-1234.5, 5, "-1,234.5"), (100, 1, "100"), (0.1 + 0.2, 12, "0.3"),
            (1e20, 3, "1e+20"),
        ):  # fmt: skip
            self.assertEqual(quantity.number_text(number, digits), text)

    def test_values_have_units_in_which_they_are_short(self):
        for kind, value, text in (
            ("time", 0.00085, "850 µs"), ("time", 0.0012345, "1.23 ms"), ("time", 0.9999, "1 s"), ("time", 0, "0 s"),
            ("time", 90, "90 s"), ("time", 3e-10, "0.3 ns"), ("bytes", 0, "0 B"), ("bytes", 1023, "1,023 B"),
            ("bytes", 65536, "64 KiB"), ("bandwidth", 104857600, "100 MiB/s"), ("plain", 0.25, "0.25"),
        ):  # fmt: skip
            self.assertEqual(quantity.value_text(kind, value), text)

    def test_more_is_worse_but_for_what_is_done(self):
        for column in ("p50_us", "failed", "bandwidth_bytes_per_s", "stored_values_max"):
            self.assertTrue(quantity.is_cost(column), column)
        for column in ("ops_per_s", "ok"):
            self.assertFalse(quantity.is_cost(column), column)

    def test_quantiles_are_interpolated(self):
        ordered = [10.0, 20.0, 30.0, 40.0, 50.0]
        for share, value in ((0, 10), (1, 50), (0.25, 20), (0.9, 46)):
            self.assertAlmostEqual(runs.quantile(ordered, share), value)
        self.assertEqual(runs.quantile([10.0], 0.9), 10)

    def test_intervals_hold_their_median_and_stay_within_the_sample(self):
        for sample, median in (([5.0, 1, 4, 2, 3, 9, 7], 4), ([8.0], 8), ([4.0, 1, 3, 2], 2.5)):
            low, middle, high = runs.median_interval(sample)
            self.assertEqual(middle, median)
            self.assertTrue(min(sample) <= low <= median <= high <= max(sample))

    def test_ninety_five_percent_of_intervals_hold_the_true_median(self):
        draw = random.Random(7)
        intervals = [runs.median_interval([draw.expovariate(1) for _ in range(15)]) for _ in range(400)]
        held_count = sum(low <= math.log(2) <= high for low, _, high in intervals)
        self.assertTrue(360 <= held_count <= 396, held_count)

    def test_parameters_say_what_they_are(self):
        for column, cell, text in (
            ("op", "read", "read"), ("code", "rs:5,3", "rs:5,3"), ("value_bytes", "65536", "64 KiB"),
            ("keys", "1000", "1,000 keys"), ("delta", "8", "delta 8"), ("delay_max_us", "10000", "delay 10 ms"),
            ("dist", "", "no dist"), ("switched_off", "none", "nothing off"), ("switched_off", "hedge", "hedge off"),
            ("hosts", "many", "many"), ("{}", "1", "{} 1"),
        ):  # fmt: skip
            self.assertEqual(quantity.parameter_text(column, cell), text)

    def test_a_table_is_read_up_to_its_last_whole_line(self):
        path = self.dir / "table.csv"
        for text, rows in (
            ("a,b\n", []), ("a,b\n1,2\n3,", [("1", "2")]), ("a,b\r\n1,2\r\n", [("1", "2")]),
            ('a,b\n"x,\n""y""",2\n', [('x,\n"y"', "2")]), ('a,b\n1,2\n3,"4\n', [("1", "2")]),
        ):  # fmt: skip
            path.write_text(text, newline="")
            self.assertEqual([tuple(row.values()) for row in runs.Table(path).rows], rows, text)
        for saved in (b"a,b\n1,2", "a, b\r1,2\r".encode("utf-16")):
            path.write_bytes(saved)
            self.assertEqual(runs.Table(path, is_complete=True).rows, [{"a": "1", "b": "2"}])
        for text in ("", "a,b", "a,a\n", "a,\n", "a\n1,2\n", "a;b\n1;2\n"):
            path.write_text(text)
            self.assertRaises(runs.DataError, runs.Table, path)


class Comparisons(WithRuns):
    def compare(self, *arguments):
        result = lab("compare", "--json", *arguments)
        self.assertIn(result.returncode, (0, 1), result.stderr)
        return result.returncode, json.loads(result.stdout)

    def pair(self, name, faster):
        """Two runs whose noise differs; the second one is so many times as fast."""
        parent = self.dir / name
        return (fake_runs.value_size(parent, "before", seed=1),
                fake_runs.value_size(parent, "after", faster=faster, seed=2))

    def test_noise_is_no_change(self):
        code, told = self.compare(*self.pair("noise", 1), "--metric", "p50_us,ops_per_s")
        self.assertEqual((code, told["worse"]), (0, 0))
        for metric in told["metrics"]:
            self.assertAlmostEqual(metric["ratio"], 1, delta=0.1)
            self.assertLess(metric["low"], metric["ratio"])
            self.assertEqual(len(metric["points"]), 28)

    def test_what_is_slower_is_found_in_both_directions(self):
        code, told = self.compare(*self.pair("slow", 1 / 1.5))
        self.assertEqual(code, 1)
        self.assertEqual([metric["metric"] for metric in told["metrics"]], ["p50_us", "p99_us", "ops_per_s"])
        latency, _, rate = told["metrics"]
        self.assertAlmostEqual(latency["ratio"], 1.5, delta=0.06)
        self.assertAlmostEqual(rate["ratio"], 1 / 1.5, delta=0.03)
        for metric in (latency, rate):
            self.assertEqual({point["change"] for point in metric["points"]}, {"worse"})

    def test_what_is_faster_is_better(self):
        code, told = self.compare(*self.pair("fast", 1.5), "--metric", "p50_us,ops_per_s")
        self.assertEqual((code, told["worse"]), (0, 0))
        self.assertEqual([metric["change"] for metric in told["metrics"]], ["better", "better"])

    def test_a_change_within_the_tolerance_is_none(self):
        before, after = self.pair("small", 1 / 1.5)
        self.assertEqual(self.compare(before, after, "--tolerance", "100%")[0], 0)
        self.assertEqual(self.compare(before, after, "--tolerance", "0.2", "--metric", "p50_us")[0], 1)
        self.assertEqual(lab("compare", before, after, "--tolerance", "-1").returncode, 2)

    def test_ratios_are_those_of_medians(self):
        parent = self.dir / "exact"
        paths = [pathlib.Path(fake_runs.plain(parent / name, repeats=3)) for name in ("a", "b")]
        for path, factor in zip(paths, (1, 2)):
            rows = (path / "points.csv").read_text().splitlines()
            column = rows[0].split(",").index("p50_us") + 1  # behind the code, which is quoted
            lines = [rows[0]]
            for number, row in enumerate(rows[1:]):
                cells = row.split(",")
                cells[column] = str((100 + number // 2) * factor)
                lines.append(",".join(cells))
            (path / "points.csv").write_text("\n".join(lines) + "\n")
        code, told = self.compare(*paths, "--metric", "p50_us")
        self.assertEqual(code, 1)
        for point in told["metrics"][0]["points"]:
            self.assertEqual((point["before"], point["after"], point["ratio"]), (101, 202, 2))
            self.assertAlmostEqual(point["low"], 200 / 102, places=6)
            self.assertAlmostEqual(point["high"], 204 / 100, places=6)

    def test_whole_numbers_have_no_fraction_and_others_nine_digits(self):
        run = pathlib.Path(fake_runs.value_size(self.dir / "whole", repeats=1))
        head, *rows = csv.reader((run / "points.csv").read_text().splitlines())
        for row, value in zip(rows, itertools.cycle(("283", "283.25", "1234567890123", "0", ""))):
            row[head.index("p50_us")] = value
        with (run / "points.csv").open("w", newline="") as file:
            csv.writer(file, lineterminator="\n").writerows([head, *rows])
        text = lab("compare", "--json", run, run, "--metric", "p50_us", "--tolerance", "100%").stdout.decode()
        self.assertIn('{"v":1,"tolerance":1,"worse":0,', text)
        for number in ("283", "283.25", "1.23456789e+12", "0", "null"):
            self.assertIn(f'"before":{number},"after":{number},', text)

    def test_runs_of_other_things_are_told_by_their_columns(self):
        before = fake_runs.value_size(self.dir / "x", repeats=1)
        after = fake_runs.ablation(self.dir / "x")
        result = lab("compare", before, after)
        self.assertEqual(result.returncode, 2)
        for column in (b"code is rs:5,3, repl:5 before and rs:5,3 after", b"value_bytes is", b"switched_off is none"):
            self.assertIn(column, result.stderr)
        self.assertNotIn(b"delta", result.stderr)
        self.assertIn(b"no column nothing", lab("compare", before, before, "--metric", "nothing").stderr)

    def test_percentiles_of_too_few_samples_are_marked(self):
        run = fake_runs.plain(self.dir / "rough")
        told = self.compare(run, run, "--metric", "p99_us,p999_us")[1]
        self.assertEqual([metric["points"][0]["rough"] for metric in told["metrics"]], [False, True])
        self.assertRegex(lab("compare", run, run, "--metric", "p999_us").stdout.decode(), r"read +~\S+ ms +~\S+ ms")

    def test_the_table_is_for_people(self):
        before, after = self.pair("people", 1 / 1.5)
        text = lab("compare", before, after).stdout.decode()
        self.assertRegex(text, r"rs:5,3, 64 KiB, read +\d+ µs +\d+ µs +\+\d+\.\d % .* WORSE")
        self.assertRegex(text, r"\d+ figures are worse by more than 10 %")


if __name__ == "__main__":
    unittest.main()
