"""Draws the throughput ratios of a report as an SVG bar chart.

The background is transparent, and every colour has a contrast of at least 4 to 1 with both white and
GitHub's dark background.
"""

import math
from html import escape

from report import SECTIONS, Row, number, rows_of

TEXT_COLOUR, BAR_COLOUR = "#727b85", "#2f7fe0"
WIDTH, ROW_HEIGHT, BAR_HEIGHT = 760, 24, 14
BARS_LEFT, BARS_WIDTH = 200, 350
REFERENCE_RIGHT, PERDURE_RIGHT = 675, 750


def text(x: float, y: float, content: str, anchor: str = "start", *, bold: bool = False) -> str:
    weight = ' font-weight="bold"' if bold else ""
    return f'<text x="{x:.0f}" y="{y:.0f}" text-anchor="{anchor}"{weight}>{escape(content)}</text>'


def bar(row: Row, y: int, scale: float) -> list[str]:
    length = row.ratio() * scale
    return [
        text(BARS_LEFT - 10, y, row.label, "end"),
        f'<rect x="{BARS_LEFT}" y="{y - BAR_HEIGHT + 2}" width="{length:.1f}" height="{BAR_HEIGHT}" '
        f'fill="{BAR_COLOUR}"/>',
        text(BARS_LEFT + max(length, scale) + 6, y, f"{row.ratio():.1f}×", bold=True),
        text(REFERENCE_RIGHT, y, number(row.median("reference", "rps")), "end"),
        text(PERDURE_RIGHT, y, number(row.median("perdure", "rps")), "end"),
    ]


def svg(results: dict) -> str:
    groups = [
        [row for row in rows_of(section, results) if math.isfinite(row.ratio())]
        for section in SECTIONS
        if section.in_chart
    ]
    scale = BARS_WIDTH / max([1, *(row.ratio() for rows in groups for row in rows)])
    reference = "Restate " + results["versions"]["reference"].split()[-1]
    title = f"Perdure's requests per second, as a multiple of {reference}'s"
    parts = [
        text(10, 20, title, bold=True),
        text(PERDURE_RIGHT, 28, "Requests/s", "end"),
        text(REFERENCE_RIGHT, 46, "Restate", "end", bold=True),
        text(PERDURE_RIGHT, 46, "Perdure", "end", bold=True),
    ]
    y = 46
    for rows in filter(None, groups):
        for row in rows:
            y += ROW_HEIGHT
            parts += bar(row, y, scale)
        y += ROW_HEIGHT // 2
    parity = BARS_LEFT + scale
    parts += [
        f'<path d="M{parity:.1f} 52V{y}" stroke="{TEXT_COLOUR}" stroke-dasharray="3 3"/>',
        text(parity, 46, "1×", "middle"),
    ]
    height = y + 6
    return "\n".join(
        [
            f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" viewBox="0 0 {WIDTH} {height}" '
            f'role="img" font-family="Helvetica, Arial, sans-serif" font-size="13" fill="{TEXT_COLOUR}">',
            f"<title>{escape(title)}</title>",
            *parts,
            "</svg>",
            "",
        ]
    )
