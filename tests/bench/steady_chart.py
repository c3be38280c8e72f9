"""Draws the windows of steady.py as an SVG with one panel for each measure."""

from html import escape

COLOURS = ("#2f7fe0", "#d9730d", "#727b85", "#2a9d60", "#a05cd6")
TEXT_COLOUR = "#727b85"
PANELS = (("rps", "Requests per second"), ("p99", "p99, ms"), ("disk_mb", "Disk, MB"))
WIDTH, LEFT, RIGHT, PANEL_HEIGHT, GAP = 760, 70, 750, 110, 45

Runs = dict[str, list[dict[str, float]]]


def text(x: float, y: float, content: str, anchor: str = "start", colour: str = TEXT_COLOUR) -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" text-anchor="{anchor}" fill="{colour}">{escape(content)}</text>'


def panel(runs: Runs, measure: str, title: str, top: int, seconds: float) -> list[str]:
    most = max(1.0, *(window[measure] for windows in runs.values() for window in windows))
    bottom = top + PANEL_HEIGHT
    parts = [text(LEFT, top - 8, title), text(LEFT - 6, top + 10, f"{most:,.0f}", "end"),
             text(LEFT - 6, bottom, "0", "end"), text(RIGHT, bottom + 15, f"{seconds:.0f} s", "end"),
             f'<path d="M{LEFT} {top}V{bottom}H{RIGHT}" fill="none" stroke="{TEXT_COLOUR}"/>']
    for colour, windows in zip(COLOURS, runs.values(), strict=False):
        points = " ".join(f"{LEFT + window['at'] / seconds * (RIGHT - LEFT):.0f},"
                          f"{bottom - window[measure] / most * PANEL_HEIGHT:.0f}" for window in windows)
        parts.append(f'<polyline points="{points}" fill="none" stroke="{colour}" stroke-width="2"/>')
    return parts


def svg(runs: Runs) -> str:
    seconds = max(windows[-1]["at"] for windows in runs.values())
    parts = [text(LEFT + 230 * number, 16, name, colour=COLOURS[number]) for number, name in enumerate(runs)]
    for number, (measure, title) in enumerate(PANELS):
        parts += panel(runs, measure, title, 50 + number * (PANEL_HEIGHT + GAP), seconds)
    height = 30 + len(PANELS) * (PANEL_HEIGHT + GAP)
    return "\n".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" viewBox="0 0 {WIDTH} {height}" '
        'role="img" font-family="Helvetica, Arial, sans-serif" font-size="13">',
        "<title>Rate, p99 and disk use over time</title>", *parts, "</svg>", ""])
