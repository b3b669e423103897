"""
Draws figures with matplotlib, ready for a paper: one column wide (two with several panels), in 8-point type, and
readable in black and white. The title is left to the caption.
"""

from __future__ import annotations

import io
import math
import textwrap
from typing import Any, NamedTuple
from xml.etree import ElementTree

import matplotlib
from matplotlib import ticker
from matplotlib.backends.backend_agg import FigureCanvasAgg
from matplotlib.backends.backend_pdf import FigureCanvasPdf
from matplotlib.backends.backend_svg import FigureCanvasSVG
from matplotlib.colors import to_rgb
from matplotlib.figure import Figure as Drawing
from matplotlib.lines import Line2D
from matplotlib.patches import Patch

from .figure import Figure, Point, make_figure
from .quantity import axis_label, number_text, operation_noun, quantity_of, unit_for, value_text
from .run import DataError, Run

COLUMN_INCHES = 3.35
PAGE_INCHES = 7.0
PANEL_INCHES = {1: 2.1, 2: 1.9, 3: 1.75}  # height, by the number of columns
CHARACTER_INCHES = 0.062  # mean width of a character in tick labels
TICK_COUNT_MAX = 9  # of a logarithmic axis that has a tick for each value
MARGIN = 0.05  # between the data and the frame, as a share of the axis

SVG = "{http://www.w3.org/2000/svg}"
COLOURS = ("#0a5fa5", "#d55e00", "#00845f", "#a03a80", "#1a1a1a", "#c08a00", "#4aa3df", "#7a7a7a")
MARKERS = ("o", "s", "^", "D", "v", "X", "p", "*")
LINES = ("-", (0, (5, 1.5)), (0, (3, 1, 1, 1)), (0, (1, 1)), (0, (7, 1, 1, 1, 1, 1)), (0, (2, 2)), (0, (9, 2)))
HATCHES = ("", "/////", "...", "xxxx", "\\\\\\\\\\", "-----", "++++", "oo")
INK = "#111111"
BOUND = {"color": INK, "linewidth": 0.9, "linestyle": (0, (4, 2))}
ROUGH_BAR = {"facecolor": "white", "linestyle": ":", "linewidth": 1.1}
FAILED = {"color": "#c00000", "linestyle": "none", "marker": "x", "markersize": 6.5, "markeredgewidth": 1.2}
PNG_DOTS_PER_INCH = 300

SETTINGS = {
    "font.size": 8, "axes.labelsize": 8, "axes.titlesize": 8, "legend.fontsize": 7.5, "xtick.labelsize": 7.5,
    "ytick.labelsize": 7.5, "text.parse_math": False, "axes.linewidth": 0.6, "axes.spines.top": False,
    "axes.spines.right": False, "axes.grid": True, "axes.axisbelow": True, "grid.color": "#e2e2e2",
    "grid.linewidth": 0.5, "lines.linewidth": 1.3, "lines.markersize": 4, "hatch.linewidth": 0.5,
    "errorbar.capsize": 2, "legend.frameon": False, "legend.handlelength": 2.8, "legend.columnspacing": 1.2,
    "legend.handletextpad": 0.5, "pdf.fonttype": 42, "svg.fonttype": "none", "svg.hashsalt": "areg",
}  # fmt: skip


class _Axis:
    """One axis: maps values in base units to positions, and provides its ticks and label."""

    def __init__(self, column: str, label: str, values: list[float], is_log: bool, is_share: bool = False) -> None:
        self.kind = quantity_of(column).kind
        self.values = sorted({value for value in values if math.isfinite(value) and (value > 0 or not is_log)})
        self.is_log = is_log and not is_share
        self.is_tail = is_log and is_share  # 90 %, 99 %, 99.9 % are equally far from each other
        unit = unit_for(self.kind, self.values[-1] if self.values else 0)
        # Ticks of a logarithmic axis have units of their own.
        self.unit = 1.0 if self.is_log else unit.in_base
        self.label = label
        if unit.name and not self.is_log:
            self.label += f" ({unit.name})"

    def place(self, value: float) -> float:
        return -math.log10(1 - value) if self.is_tail else value / self.unit

    def text(self, place: float, _: Any = None) -> str:
        if self.is_tail:
            return f"{number_text(100 - 100 * 10**-place, 8)} %"
        return value_text(self.kind, place) if self.is_log else number_text(place, 6)

    def settle(self, axis: Any, inches: float = 0) -> None:
        """Set the ticks. If its length `inches` is given, a logarithmic axis with few values gets ticks at them."""
        axis.set_major_formatter(ticker.FuncFormatter(self.text))
        if self.is_tail:
            axis.set_major_locator(ticker.MultipleLocator(1))
        elif inches and not self.is_log and len(self.values) > 1 and all(self.place(v) % 1 == 0 for v in self.values):
            axis.set_major_locator(ticker.MaxNLocator("auto", steps=[1, 2, 5, 10], integer=True))
        if not self.is_log:
            return
        ratio = self.values[-1] / self.values[0]
        if inches and len(self.values) <= TICK_COUNT_MAX:
            step = math.ceil(len(self.values) * 8 * CHARACTER_INCHES / inches)
            axis.set_major_locator(ticker.FixedLocator(self.values[::step]))
        elif ratio < 4:
            axis.set_major_locator(ticker.MaxNLocator(4, steps=[1, 2, 5, 10]))
        elif self.kind in ("bytes", "bandwidth"):
            axis.set_major_locator(ticker.LogLocator(base=4, numticks=8))
        else:
            axis.set_major_locator(ticker.LogLocator(subs=(1, 2, 5) if ratio < 100 else (1,), numticks=8))
        axis.set_minor_locator(ticker.NullLocator())


def _line_style(index: int) -> dict[str, Any]:
    """The style of a series: the same in all panels, and unique even without colours."""
    return {"color": COLOURS[index % 8], "linestyle": LINES[index % 7], "marker": MARKERS[index % 8]}


def _bar_style(index: int) -> dict[str, Any]:
    face = [1 - (1 - part) * (0.35 if index < 8 else 0.7) for part in to_rgb(COLOURS[index % 8])]
    return {"facecolor": face, "edgecolor": INK, "linewidth": 0.6, "hatch": HATCHES[index % 8]}


# ---------------------------------------------------------------- panels


class _Panel:
    """Draws one panel. Its elements get ids in the SVG file, such as "panel-0-line-2"."""

    def __init__(self, axes: Any, figure: Figure, index: int, x: _Axis, y: _Axis) -> None:
        self.axes, self.figure, self.panel, self.x, self.y = axes, figure, figure.panels[index], x, y
        self.name = f"panel-{index}"

    def places(self, points: list[Point]) -> tuple[list[float], list[float]]:
        return [self.x.place(point.x) for point in points], [self.y.place(point.y) for point in points]

    def errors(self, points: list[Point]) -> list[list[float]]:
        """Lengths of whiskers; NAN: none."""
        spans = [(point.y - point.low, point.high - point.y) if point.low < point.high else (math.nan, math.nan)
                 for point in points]  # fmt: skip
        return [[max(span[side], 0) / self.y.unit for span in spans] for side in range(2)]

    def draw_failures(self, index: int, points: list[Point]) -> None:
        if failed := [point for point in points if point.has_failed]:
            self.axes.plot(*self.places(failed), gid=f"{self.name}-failed-{index}", clip_on=False, zorder=3, **FAILED)

    def draw_lines(self) -> None:
        for index, points in self.panel.series.items():
            xs, ys = self.places(points)
            # With many points, mark only some, and stagger the markers between series.
            step = max(len(points) // 8, 1)
            style = {**_line_style(index), "markevery": (index * step // 3 % step, step)}
            band = {"color": COLOURS[index % 8], "alpha": 0.2, "linewidth": 0}
            across = self.x if self.figure.kind == "cdf" else self.y
            lows = [across.place(point.low) for point in points]
            highs = [across.place(point.high) for point in points]
            if self.figure.kind == "lines":
                self.axes.errorbar(xs, ys, yerr=self.errors(points), fmt="none", ecolor=COLOURS[index % 8],
                                   elinewidth=0.8)  # fmt: skip
            elif self.figure.kind == "cdf":
                self.axes.fill_betweenx(ys, lows, highs, **band)
            else:
                self.axes.fill_between(xs, lows, highs, **band)
            self.axes.plot(xs, ys, gid=f"{self.name}-line-{index}", **style)
            if rough := [point for point in points if point.is_rough]:
                hollow = {**_line_style(index), "linestyle": "none", "markerfacecolor": "white", "markeredgewidth": 0.7}
                self.axes.plot(*self.places(rough), gid=f"{self.name}-rough-{index}", **hollow)
            # In a CDF, the failures belong to the whole line.
            self.draw_failures(index, points[-1:] if self.figure.kind == "cdf" else points)
        bounds, is_common = list(self.panel.bounds.items()), self.panel.has_common_bound
        for index, points in bounds[:1] if is_common else bounds:
            # A bound ends with the marker of its series.
            whose = {} if is_common else {"marker": MARKERS[index % 8], "markevery": [-1], "markerfacecolor": "white"}
            self.axes.plot(*self.places(points), gid=f"{self.name}-bound-{index}", **BOUND, **whose)

    def draw_bars(self, inches: float) -> None:
        series = self.panel.series
        width = min(0.8 / max(len(series), 1), 0.4)
        for place, (index, points) in enumerate(series.items()):
            shift = (place - (len(series) - 1) / 2) * width
            xs, ys = [point.x + shift for point in points], [self.y.place(point.y) for point in points]
            for number, bar in enumerate(self.axes.bar(xs, ys, width, **_bar_style(index))):
                bar.set_gid(f"{self.name}-bar-{index}-{number}")
                if points[number].is_rough:
                    bar.set(**ROUGH_BAR, edgecolor=COLOURS[index % 8])
            errors = self.errors(points)
            self.axes.errorbar(xs, ys, yerr=errors, fmt="none", ecolor=INK, elinewidth=0.8)
            self.draw_failures(index, [point._replace(x=x) for point, x in zip(points, xs)])
            self.axes.grid(False, axis="x")
            texts = ["~" * point.is_rough + number_text(value) for point, value in zip(points, ys)]
            if max(map(len, texts)) * CHARACTER_INCHES * 0.75 < width * inches / len(self.figure.names):
                for x, y, error, text in zip(xs, ys, errors[1], texts):
                    top = y + (0 if math.isnan(error) else error)
                    self.axes.annotate(text, (x, top), (0, 1.5), textcoords="offset points", ha="center", fontsize=6)
            for point in self.panel.bounds.get(index, []):
                ends = [point.x + shift - width / 2, point.x + shift + width / 2]
                self.axes.plot(ends, [self.y.place(point.y)] * 2, **BOUND)

    def draw_marks(self) -> None:
        """Shade the duration of each event and label it above. Labels that would overlap are moved apart."""
        left, right = self.axes.get_xlim()
        free, gap = 0.0, min(0.03, 1 / max(len(self.panel.marks), 1))
        for number, mark in enumerate(self.panel.marks):
            begin, end = self.x.place(mark.begin), self.x.place(mark.end)
            self.axes.axvspan(begin, end, color="#000000", alpha=0.07, linewidth=0, gid=f"{self.name}-event-{number}")
            self.axes.axvline(begin, color="#666666", linewidth=0.6)
            at = min(max((begin - left) / (right - left), free), 1 - gap * (len(self.panel.marks) - 1 - number))
            free = at + gap
            self.axes.annotate(
                mark.label[:40], (begin, 1), (at, 1.05), xycoords=self.axes.get_xaxis_transform(),
                textcoords="axes fraction", rotation=35, rotation_mode="anchor", fontsize=6.5,
                arrowprops={"arrowstyle": "-", "color": "#666666", "linewidth": 0.6, "shrinkA": 0, "shrinkB": 0},
            )  # fmt: skip
        self.axes.set_xlim(left, right)


# ---------------------------------------------------------------- figures


def _legend_of(figure: Figure) -> list[Any]:
    is_bars = figure.kind == "bars"
    shown = sorted({index for panel in figure.panels for index in panel.series if figure.labels[index]})
    handles: list[Any] = []
    for index in shown:
        label = textwrap.fill(figure.labels[index], 60)
        handles.append(Patch(label=label, **_bar_style(index)) if is_bars
                       else Line2D([], [], label=label, **_line_style(index)))  # fmt: skip
    if any(panel.bounds for panel in figure.panels):
        handles.append(Line2D([], [], label="bound", **BOUND))
    if figure.has_rough:
        label = "too few samples"
        handles.append(Patch(label=label, edgecolor=INK, **ROUGH_BAR) if is_bars else
                       Line2D([], [], label=label, color=INK, linestyle="none", marker="o", markerfacecolor="white"))
    if figure.has_failed:
        handles.append(Line2D([], [], label="failed operations", **FAILED))
    return handles


def _add_legend(drawing: Any, handles: list[Any]) -> None:
    """Put the legend above the panels, in as many columns as fit, and make the drawing taller for it."""
    renderer = FigureCanvasAgg(drawing).get_renderer()
    for columns in range(len(handles), 0, -1):
        legend = drawing.legend(handles=handles, loc="upper center", ncol=columns, borderaxespad=0.2)
        extent = legend.get_window_extent(renderer)
        if extent.width <= drawing.bbox.width or columns == 1:
            break
        legend.remove()
    width, height = drawing.get_size_inches()
    whole = height + extent.height / drawing.dpi
    drawing.set_size_inches(width, whole)
    drawing.get_layout_engine().set(rect=(0, 0, 1, height / whole))


def _set_names(axes: Any, names: list[str], inches: float) -> None:
    """Label the x axis with names, wrapped to fit, or rotated if a word is too long."""
    room = max(int(inches / len(names) / CHARACTER_INCHES), 1)
    lines = [textwrap.fill(name, room, break_long_words=False) for name in names]
    is_turned = max(len(word) for line in lines for word in line.split("\n")) > room
    turn = {"rotation": 30, "ha": "right", "rotation_mode": "anchor"} if is_turned else {}
    axes.set_xticks(range(len(names)), [name[:40] for name in names] if is_turned else lines, **turn)


def _linear_limits(kind: str, panels: list[_Panel]) -> tuple[float, float]:
    """The ends of the y axis. It includes zero, where bars stand on the frame; the frame would hide a line."""
    low = min(0, *(panel.axes.dataLim.y0 for panel in panels))
    high = max(1 if kind == "cdf" else 0, *(panel.axes.dataLim.y1 for panel in panels))
    if high == low:
        high = 1
    margin = MARGIN * (high - low)
    return 0 if kind == "bars" and low == 0 else low - margin, high + margin


def _draw(figure: Figure) -> Any:
    count = len(figure.panels)
    columns = 1 if figure.kind == "timeline" or count == 1 else 2 if count in (2, 4) else 3
    rows = math.ceil(count / columns)
    width = COLUMN_INCHES if count == 1 and figure.kind != "timeline" else PAGE_INCHES
    inches = width / columns - 0.5  # of a panel's x axis
    drawing = Drawing(figsize=(width, rows * PANEL_INCHES[columns]), layout="constrained")
    grid = drawing.subplots(rows, columns, sharex=True, sharey=True, squeeze=False)
    points = [point for panel in figure.panels for series in (panel.series, panel.bounds)
              for some in series.values() for point in some]  # fmt: skip
    is_cdf = figure.kind == "cdf"
    x_label = figure.x_label or axis_label(figure.x, figure.op)
    y_label = f"share of {operation_noun(figure.op)}s" if is_cdf else axis_label(figure.y, figure.op)
    x = _Axis(figure.x, x_label, [point.x for point in points], figure.log_x and not figure.names)
    y = _Axis(figure.y, y_label, [point.y for point in points], figure.log_y, is_share=is_cdf)
    panels = [_Panel(axes, figure, index, x, y) for index, axes in enumerate(grid.flat[:count])]
    first = panels[0].axes
    first.set_xscale("log" if x.is_log else "linear")
    first.set_yscale("log" if y.is_log else "linear")
    for panel in panels:
        panel.draw_bars(inches) if figure.kind == "bars" else panel.draw_lines()
        if figure.kind == "timeline":  # event labels occupy the space above
            panel.axes.text(1.01, 0.5, panel.panel.title, rotation=270, va="center", transform=panel.axes.transAxes)
        else:
            panel.axes.set_title(textwrap.fill(panel.panel.title, int(inches / CHARACTER_INCHES)), loc="left", y=1)
    if not y.is_log:
        first.set_ylim(_linear_limits(figure.kind, panels))
    if figure.names:
        _set_names(first, figure.names, inches)
        first.set_xlim(-0.5, len(figure.names) - 0.5)
    else:
        x.settle(first.xaxis, inches if figure.kind == "lines" else 0)
    y.settle(first.yaxis)
    for panel in panels:
        panel.draw_marks()
    for index, axes in enumerate(grid.flat):
        axes.set_visible(index < count)
        axes.tick_params(labelbottom=index + columns >= count)
    label_x, label_y = ((first.set_xlabel, first.set_ylabel) if count == 1 else
                        (drawing.supxlabel, drawing.supylabel))  # fmt: skip
    label_x(x_label if figure.names else x.label, fontsize=8)
    label_y(textwrap.fill(y.label, int((rows * PANEL_INCHES[columns] - 0.2) / CHARACTER_INCHES)), fontsize=8)
    if handles := _legend_of(figure):
        _add_legend(drawing, handles)
    drawing.draw_without_rendering()  # layout is slow, so do it once for all formats
    drawing.set_layout_engine("none")
    return drawing


class Drawn(NamedTuple):
    """A drawn figure: its file contents by format ("svg", "pdf", "png"), or the problem that prevented drawing."""

    kind: str
    title: str
    note: str
    files: dict[str, bytes]
    problem: str = ""


def draw(run: Run, plot: dict[str, Any], formats: list[str]) -> Drawn:
    """Draw one plot. Equal tables give byte-identical files."""
    kind, files = plot["kind"], {}
    try:
        figure = make_figure(run, plot)
        with matplotlib.rc_context():
            matplotlib.rcdefaults()  # ignore the user's matplotlibrc
            matplotlib.rcParams.update(SETTINGS)
            drawing = _draw(figure)
            for name in formats:
                file = io.BytesIO()
                if name == "pdf":
                    FigureCanvasPdf(drawing).print_pdf(file, metadata={"Title": figure.title, "CreationDate": None})
                elif name == "png":
                    FigureCanvasAgg(drawing).print_figure(file, format="png", dpi=PNG_DOTS_PER_INCH)
                else:
                    FigureCanvasSVG(drawing).print_svg(file, metadata={"Title": figure.title, "Date": None})
                files[name] = file.getvalue()
    except (DataError, ArithmeticError, ValueError) as error:
        return Drawn(kind, "", "", {}, str(error))
    return Drawn(kind, figure.title, figure.note, files)


def inline(svg: bytes, name: str, title: str) -> str:
    """Prepare an SVG file for embedding in HTML: drop its metadata, and prefix all ids with `name`."""
    root = ElementTree.fromstring(svg)
    for child in root.findall(f"{SVG}metadata"):
        root.remove(child)
    for element in root.iter():
        element.tag = element.tag.removeprefix(SVG)
        for key, value in list(element.attrib.items()):
            if key == "id":
                element.set(key, f"{name}-{value}")
            elif key.endswith("}href"):
                del element.attrib[key]
                element.set("href", f"#{name}-{value[1:]}")
            else:
                element.set(key, value.replace("url(#", f"url(#{name}-"))
    root.attrib.update({"role": "img", "aria-label": title})
    return ElementTree.tostring(root, encoding="unicode")
