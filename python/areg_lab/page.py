"""
The page of a report: an overview with verdicts, a chapter for each run, and the manifests.

It needs no other file and no network. Sorting tables takes a few lines of script; all else works without.
"""

from __future__ import annotations

import math
from html import escape

from .drawing import Drawn, inline
from .quantity import ROUGH, cell_text, number_of, number_text, parameter_text, quantity_of, value_text
from .run import Row, Run, Table, has_rough, median_range, repeats_of, sample_of

LINE_COUNT_MAX = 400  # rows of a summary table; the CSV files are complete
CHECK_COUNT_MAX = 1000  # failed ones first
COLUMN_COUNT_MAX = 20

# The columns of a summary table, in order, each with the bound that is shown in the same cell.
USUAL_COLUMNS = {
    "failed": "", "unknown": "", "ops_per_s": "", "p50_us": "", "p99_us": "", "p999_us": "",
    "max_us": "bound_latency_us", "rounds_per_op": "bound_rounds", "sent_values_per_op": "bound_sent_values",
    "received_values_per_op": "bound_received_values", "stored_values_max": "bound_stored_values",
    "stored_values_rest": "", "disk_values_rest": "", "moved_values": "",
    "partial_reads": "", "repeated_effects": "", "conflicts_per_op": "", "causal_anomalies": "",
    "on_time_share": "", "hit_share": "", "silent_share": "", "lost": "", "stored_values_mean": "",
}  # fmt: skip

ANOMALIES = ("partial_reads", "repeated_effects", "causal_anomalies", "on_time_share")  # shown even if all are 0

STYLE = """html{font:16px/1.5 system-ui,sans-serif;color:#1c1e21;background:#fff}
body{max-width:68rem;margin:2.5rem auto 5rem;padding:0 1.25rem}
h1{font-size:1.9rem;line-height:1.2;margin:0 0 .3rem}
h2{font-size:1.35rem;line-height:1.25;margin:3.2rem 0 .4rem;padding-top:1.1rem;border-top:2px solid #1c1e21}
h3{font-size:1.02rem;margin:1.8rem 0 .4rem}
p{margin:.4rem 0}.question{font-size:1.05rem;max-width:48rem}.quiet,caption{color:#5b6068;font-size:.86rem}
a{color:#0a5fa5;text-decoration:none}a:hover{text-decoration:underline}
.ok,.bad,.open{font-weight:600;font-size:.8rem;padding:.02rem .5rem;border-radius:.6rem;white-space:nowrap}
.ok{color:#0b5d2e;background:#d5f0df}.bad{color:#9b1111;background:#fbd9d9}.open{color:#5b4a00;background:#fbebb0}
.all{font-size:1.1rem;margin:1rem 0}
table{border-collapse:collapse;font-size:.84rem;line-height:1.35;font-variant-numeric:tabular-nums}
caption{caption-side:bottom;text-align:left;padding-top:.35rem}
th{text-align:left;vertical-align:bottom;border-bottom:1.5px solid #1c1e21;padding:.25rem .5rem}
td{vertical-align:top;border-bottom:1px solid #e3e5e8;padding:.22rem .5rem}
td small{display:block;color:#5b6068}th.n,td.n{text-align:right}td.n{white-space:nowrap}
th button{all:unset;cursor:pointer}th button:focus-visible{outline:2px solid #0a5fa5}
th[aria-sort=ascending] button::after{content:" \\25B2";font-size:.7em}
th[aria-sort=descending] button::after{content:" \\25BC";font-size:.7em}
.wide{overflow-x:auto;margin:.6rem 0}.problem{border-left:4px solid #d55e00;padding:.2rem .8rem;background:#fdf1e7}
figure{display:inline-block;vertical-align:top;margin:1.2rem 1.2rem .4rem 0;max-width:100%}
figure svg{display:block;max-width:100%;height:auto}figcaption{font-size:.86rem;width:0;min-width:100%}
pre{font-size:.78rem;background:#f6f7f8;padding:.7rem .9rem;white-space:pre-wrap;overflow-wrap:anywhere}
@media print{html{font-size:11px}body{margin:0;max-width:none}h2,h3{break-after:avoid}
figure,tr,pre{break-inside:avoid}.wide{overflow:visible}thead{display:table-header-group}*{print-color-adjust:exact}}
"""

# Column headers become sort buttons; numeric cells sort by data-v. Equal rows keep their order.
SCRIPT = """for (const table of document.querySelectorAll('table.sortable')) {
  const heads = [...table.tHead.rows[0].cells];
  heads.forEach((head, column) => {
    const button = document.createElement('button');
    button.append(...head.childNodes);
    head.append(button);
    button.onclick = () => {
      const sign = head.getAttribute('aria-sort') === 'ascending' ? -1 : 1;
      const value = row => row.cells[column].dataset.v ?? row.cells[column].textContent;
      const compare = (a, b) => {
        const x = value(a), y = value(b), difference = x - y;
        return Number.isNaN(difference) ? x.localeCompare(y) : difference;
      };
      const rows = [...table.tBodies[0].rows].sort((a, b) => sign * compare(a, b));
      heads.forEach(other => other.removeAttribute('aria-sort'));
      head.setAttribute('aria-sort', sign > 0 ? 'ascending' : 'descending');
      table.tBodies[0].append(...rows);
    };
  });
}
"""


def _plural(count: int, what: str) -> str:
    return f"{count} {what}{'' if count == 1 else 's'}"


# ---------------------------------------------------------------- verdicts


def _has_passed(check: Row) -> bool:
    return check.get("passed") == "1"


def _verdict(run: Run) -> str:
    checks = run.tables["checks"].rows
    failed_count = sum(not _has_passed(check) for check in checks)
    if failed_count:
        return f'<span class="bad">FAILED</span> {failed_count} of {len(checks)} checks'
    if run.facts.get("complete") is not True:
        return '<span class="open">incomplete</span>'
    return '<span class="ok">passed</span>' if checks else '<span class="open">no checks</span>'


def _verdict_of_all(runs: list[Run]) -> str:
    checks = [check for run in runs for check in run.tables["checks"].rows]
    failed_count = sum(not _has_passed(check) for check in checks)
    incomplete_count = sum(run.facts.get("complete") is not True for run in runs)
    if failed_count:
        text = f'<span class="bad">FAILED</span> {failed_count} of {len(checks)} checks failed'
    elif checks:
        mark = '<span class="open">incomplete</span>' if incomplete_count else '<span class="ok">passed</span>'
        text = f"{mark} {'the' if len(checks) == 1 else 'all'} {_plural(len(checks), 'check')} passed"
    else:
        text = '<span class="open">no checks</span> nothing was checked'
    if incomplete_count:
        verb = "is" if incomplete_count == 1 else "are"
        text += f"; {incomplete_count} of {len(runs)} experiments {verb} not complete"
    return f'<p class="all">{text}</p>'


# ---------------------------------------------------------------- tables


def _head(text: str, kind: str = "p", column: str = "") -> str:
    """`kind` is "n" for a numeric column."""
    return f'<th scope="col" class="{kind}" title="{escape(column)}">{escape(text)}</th>'


def _table(heads: list[str], rows: list[str], caption: str = "") -> str:
    body = "\n".join(f"<tr>{row}</tr>" for row in rows)
    return (f'<div class="wide"><table class="sortable"><caption>{caption}</caption>\n<thead><tr>{"".join(heads)}</tr>'
            f"</thead>\n<tbody>\n{body}\n</tbody></table></div>")  # fmt: skip


def _cell(text: str, number: float = math.nan) -> str:
    """A table's cell; one with a number is sorted by it."""
    return f"<td>{escape(text)}</td>" if math.isnan(number) else f'<td class="n" data-v="{number:.17g}">{text}</td>'


def _parameter(row: Row, column: str) -> str:
    return _cell(cell_text(column, row[column]), number_of(row[column]))


def _measured(rows: list[Row], column: str) -> str:
    """The median of repeats, and its bound."""
    sample, bounds = sample_of(rows, column), sample_of(rows, USUAL_COLUMNS.get(column, ""))
    if not sample:
        return '<td class="n">–</td>'
    kind, to_base, _ = quantity_of(column)
    interval = median_range(sample)
    low, middle, high = (value_text(kind, value * to_base) for value in interval)
    title = f' title="{low} to {high}"' if interval.high > interval.low else ""
    bound = f"<small>bound {value_text(kind, median_range(bounds).middle * to_base)}</small>" if bounds else ""
    mark = "~" if has_rough(rows, column) else ""
    return f'<td class="n" data-v="{interval.middle:.17g}"{title}>{mark}{middle}{bound}</td>'


def _measured_columns(run: Run) -> list[str]:
    points = run.points
    if "p50_us" in points.columns:
        found = [name for name in USUAL_COLUMNS if any(sample := sample_of(points.rows, name))
                 or sample and name in ANOMALIES]  # fmt: skip
    else:
        found = [name for name in points.columns
                 if name not in ("point", "repeat", *run.parameters) and sample_of(points.rows, name)]  # fmt: skip
    return found[:COLUMN_COUNT_MAX]


def _summary(run: Run) -> str:
    measured, groups = _measured_columns(run), repeats_of(run.points)
    heads = [_head(quantity_of(name).label, kind, name)
             for kind, names in (("p", run.varied), ("n", measured)) for name in names]  # fmt: skip
    rows = ["".join([_parameter(rows[0], name) for name in run.varied] + [_measured(rows, name) for name in measured])
            for rows in groups[:LINE_COUNT_MAX]]  # fmt: skip
    note = f" ~: {ROUGH}." if any(has_rough(run.points.rows, name) for name in measured) else ""
    text = _table(heads, rows, "Medians over the repeats of each point, and bounds where there are any; pointing at a "
                  "figure shows the smallest and the largest." + note)  # fmt: skip
    if len(groups) > LINE_COUNT_MAX:
        text += f'<p class="quiet">The first {LINE_COUNT_MAX} of {len(groups)} lines; points.csv has all.</p>'
    return text


def _limits(limits: Table) -> str:
    rows = ["".join(_parameter(row, name) for name in limits.columns) for row in limits.rows[:LINE_COUNT_MAX]]
    return _table([_head(quantity_of(name).label, "n", name) for name in limits.columns], rows,
                  "CPU time and memory on this machine; they vary from run to run.")  # fmt: skip


def _check(check: Row, labels: dict[str, str]) -> str:
    """A row of the table of checks; `labels` maps point numbers to descriptions."""
    verdict = '<span class="ok">passed</span>' if _has_passed(check) else '<span class="bad">FAILED</span>'
    point = check.get("point", "")
    cells = [f"<td>{verdict}</td>", _cell(check.get("check", "")),
             f'<td data-v="{escape(point)}">{escape(f"{point} {labels.get(point, str())}")}</td>']  # fmt: skip
    for text in (check.get("measured", ""), check.get("bound", "")):
        number = number_of(text)
        cells.append(_cell(text if math.isnan(number) else number_text(number, 5), number))
    return "".join([*cells, _cell(check.get("detail", ""))])


def _checks(run: Run) -> str:
    checks = sorted(run.tables["checks"].rows, key=lambda check: (_has_passed(check), check.get("check") != "target"))
    if not checks:
        return '<p class="quiet">This experiment checks nothing.</p>'
    passed_count = sum(map(_has_passed, checks))
    heads = [_head("verdict"), _head("check"), _head("point"), _head("measured", "n"), _head("bound", "n"),
             _head("detail")]  # fmt: skip
    labels = {row.get("point", ""): ", ".join(parameter_text(name, row[name]) for name in run.varied if name != "op")
              for row in run.points.rows}  # fmt: skip
    text = _table(heads, [_check(check, labels) for check in checks[:CHECK_COUNT_MAX]])
    if len(checks) > CHECK_COUNT_MAX:
        text += f'<p class="quiet">{CHECK_COUNT_MAX} of {len(checks)} checks; checks.csv has all.</p>'
    # The table is collapsed unless a check failed, or there are targets.
    has_targets = any(check.get("check") == "target" for check in checks)
    is_open = " open" if passed_count < len(checks) or has_targets else ""
    return f"<details{is_open}><summary>{passed_count} of {len(checks)} passed</summary>\n{text}</details>"


# ---------------------------------------------------------------- overview


def _key_figures(run: Run) -> str:
    """A few words for each operation: "read: median 0.41 to 2.1 ms, up to 12,300 a second"."""
    groups = repeats_of(run.points)
    lines = []
    for op in list(dict.fromkeys(rows[0].get("op", "") for rows in groups))[:4]:
        own = [rows for rows in groups if rows[0].get("op", "") == op]
        medians, rates = ([median_range(sample).middle for rows in own if (sample := sample_of(rows, column))]
                          for column in ("p50_us", "ops_per_s"))  # fmt: skip
        if not medians:
            continue
        text = "~" * any(has_rough(rows, "p50_us") for rows in own) + value_text("time", min(medians) * 1e-6)
        if max(medians) > min(medians):
            text += f" to {value_text('time', max(medians) * 1e-6)}"
        if rates and max(rates) > 0:
            text += f", up to {number_text(max(rates))} a second"
        lines.append(f"<div><b>{escape(op)}</b> median {text}</div>")
    return "".join(lines)


def _overview(runs: list[Run]) -> str:
    rows = []
    for number, run in enumerate(runs, 1):
        seconds = number_of(run.fact("seconds"))
        took = "–" if math.isnan(seconds) else f"{seconds / 60:.0f} min" if seconds >= 120 else f"{seconds:.0f} s"
        rows.append(f'<td>{_verdict(run)}</td><td><a href="#run-{number}">{escape(run.title)}</a></td>'
                    f"{_cell(run.fact('backend'))}<td>{_key_figures(run)}</td>"
                    f'<td class="n" data-v="{0 if math.isnan(seconds) else seconds}">{took}</td>')  # fmt: skip
    heads = [_head("verdict"), _head("experiment"), _head("backend"), _head("key figures"), _head("took", "n")]
    return _table(heads, rows)


# ---------------------------------------------------------------- one run


def _facts(run: Run) -> str:
    points = run.points
    counts = [_plural(int(max(sample_of(points.rows, name), default=-1)) + 1, name) for name in ("point", "repeat")]
    network = run.fact("network")
    facts = [(run.fact("backend") or "unknown backend") + (f", network: {network}" if network[:1] not in "n" else ""),
             ", ".join(counts + (["quick"] if run.facts.get("quick") is True else []))]  # fmt: skip
    facts += [f"{name} {run.fact(name)}" for name in ("seed", "revision", "begun") if run.fact(name)]
    common = [parameter_text(name, points.rows[0][name]) for name in run.parameters
              if points.rows and not points.varies(name) and name not in ("n", "k", "op", "backend")
              and points.rows[0][name] not in ("", "0", "none")]  # fmt: skip
    return "".join(f'<p class="quiet">{escape(" · ".join(texts))}</p>\n' for texts in (facts, common))


def _figure(drawn: Drawn, number: int, name: str) -> str:
    if drawn.problem:
        return f'<p class="problem">Plot {number} ({drawn.kind}) cannot be drawn: {escape(drawn.problem)}.</p>'
    return (f"<figure>\n{inline(drawn.files['svg'], name, drawn.title)}\n<figcaption><b>{escape(drawn.title)}.</b> "
            f"{escape(drawn.note)}</figcaption></figure>")  # fmt: skip


def _chapter(run: Run, plots: list[Drawn], number: int) -> str:
    tables = {"points": run.points, **run.tables}
    data = ", ".join(f"{name}.csv ({len(table.rows)} rows)" for name, table in tables.items() if table.columns)
    limits = run.tables["limits"]
    parts = [
        f'<section>\n<h2 id="run-{number}">{number}. {escape(run.title)}</h2>',
        f'<p>{_verdict(run)}</p>\n<p class="question">{escape(run.fact("question"))}</p>',
        _facts(run),
        *(f'<p class="problem">{escape(problem)}</p>' for problem in run.problems),
        *(_figure(drawn, index, f"p{number}-{index}") for index, drawn in enumerate(plots, 1)),
        f"<h3>Measured</h3>\n{_summary(run)}",
        f"<h3>Cost of the simulation</h3>\n{_limits(limits)}" if limits.rows else "",
        f"<h3>Checks</h3>\n{_checks(run)}",
        f'<p class="quiet">Data, in the directory of this run: {data}.</p>\n</section>',
    ]
    return "\n".join(parts)


def make_page(runs: list[Run], plots: list[list[Drawn]]) -> str:
    """One HTML document about all runs, with the plots of each."""
    is_single = len(runs) == 1
    title, heading = (escape(runs[0].title if is_single else text)
                      for text in ("areg: experiments", "Experiments with areg"))  # fmt: skip
    chapters = "\n".join(_chapter(run, own, number) for number, (run, own) in enumerate(zip(runs, plots), 1))
    manifests = "\n".join(f"<h3>{number}. {escape(run.name)}</h3>\n<pre>{escape(run.manifest) or 'There is none.'}"
                          "</pre>" for number, run in enumerate(runs, 1))  # fmt: skip
    return f"""<!DOCTYPE html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>{title}</title>
<style>
{STYLE}</style>
</head>
<body>
<header>
<h1>{heading}</h1>
{_verdict_of_all(runs)}
{_overview(runs)}
<p><a href="#manifests">Manifests</a></p>
</header>
<main>
{chapters}
<section>
<h2 id="manifests">Manifests</h2>
{manifests}
</section>
</main>
<script>
{SCRIPT}</script>
</body>
</html>
"""
