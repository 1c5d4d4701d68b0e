"""Draws a bar chart as SVG. The same figures always give the same text, so a test can compare the charts with the tables."""

from html import escape

from .report import format_number

WIDTH = 720
BAR_LEFT = 230
BAR_WIDTH_MAX = 400
ROW_HEIGHT = 20
COLOURS = ("#8c959f", "#0969da", "#1a7f37")  # by position in a group


def draw_bars(title: str, groups: dict[str, dict[str, float]]) -> str:
    """A value of 0 stands for one that was not measured."""
    largest = max(value for bars in groups.values() for value in bars.values()) or 1
    shapes = [f'<text x="16" y="26" font-size="15" font-weight="bold">{escape(title)}</text>']
    top = 44
    for group, bars in groups.items():
        shapes.append(f'<text x="16" y="{top + 13}" font-weight="bold">{escape(group)}</text>')
        for (name, value), colour in zip(bars.items(), COLOURS, strict=True):
            width = round(BAR_WIDTH_MAX * value / largest)
            label = format_number(value) if value else "not measured"
            shapes.append(f'<text x="{BAR_LEFT - 8}" y="{top + 13}" text-anchor="end">{escape(name)}</text>'
                          f'<rect x="{BAR_LEFT}" y="{top}" width="{width}" height="{ROW_HEIGHT - 4}" fill="{colour}"/>'
                          f'<text x="{BAR_LEFT + width + 6}" y="{top + 13}">{label}</text>')
            top += ROW_HEIGHT
        top += ROW_HEIGHT // 2
    return "\n".join([f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{top}" viewBox="0 0 {WIDTH} {top}" '
                      'font-family="sans-serif" font-size="13" fill="#1f2328">',
                      '<rect width="100%" height="100%" fill="#fff"/>', *shapes, "</svg>\n"])
