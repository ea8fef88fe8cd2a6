import { type Comparison, type ComparisonRow, captionOf, labelOf, legendOf, marksOf, ratioTextOf } from './comparison.js';

/*
  Draws the ratios of a comparison as an SVG bar chart. Lengths are pixels.

    title
    ■ 1 shard  ■ 3 shards
                            1.0
    load   ██████████████████│███ 1.20
           ▒▒▒▒▒▒▒▒▒▒▒ 0.60 ↓│               a pale bar has a mark, which the caption explains
    caption

  The chart has an opaque background, because an image cannot see whether the page around it is light or dark.
*/

const WIDTH = 760;
const MARGIN = 20;
const BARS_LEFT = 132;
/** Leaves room for the text after the longest bar. */
const BARS_WIDTH = 540;
const BAR_HEIGHT = 13;
const BAR_STEP = 15;
const ROW_GAP = 9;
const LINE_HEIGHT = 17;
/** A generous average at 12 pixels, since the reader's font is not known. */
const CHARACTER_WIDTH = 6.6;
const TICKS_MAX = 8;
const INK = '#1f2328';
const FAINT_INK = '#59636e';
const GRID = '#d1d9e0';
/** The palette of Okabe and Ito, whose colours remain distinct with colour blindness. */
const COLOURS: readonly string[] = ['#0072b2', '#e69f00', '#009e73', '#cc79a7', '#56b4e9', '#d55e00'];

/** A part of the chart, and the y at which the next part begins. */
interface Drawn {
  readonly elements: readonly string[];
  readonly bottom: number;
}

/** Loads with a fixed rate are left out, since their rates are equal by design. */
export function drawChart(comparison: Comparison): string {
  const rows = comparison.rows.filter(({ isPaced }) => !isPaced);
  const title = `Delivered messages per second, relative to ${comparison.peer.name}`;
  const key = drawKey(comparison, 46);
  const plot = drawPlot(rows, key.bottom + 24);
  const notes = [...legendOf(rows), ...captionOf(comparison)].flatMap(wrap);
  const notesTop = plot.bottom + 24;
  const height = notesTop + notes.length * LINE_HEIGHT;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${height}" viewBox="0 0 ${WIDTH} ${height}" role="img" font-family="Helvetica, Arial, sans-serif" font-size="12">`,
    `<title>${escapeXml(title)}</title>`,
    `<rect x="0.5" y="0.5" width="${WIDTH - 1}" height="${height - 1}" rx="6" fill="#ffffff" stroke="${GRID}"/>`,
    text(MARGIN, 30, title, INK, ' font-size="15" font-weight="bold"'),
    ...key.elements,
    ...plot.elements,
    ...notes.map((note, line) => text(MARGIN, notesTop + line * LINE_HEIGHT, note, FAINT_INK)),
    '</svg>',
  ].join('\n');
}

function drawKey({ ours }: Comparison, top: number): Drawn {
  const elements: string[] = [];
  let [x, y] = [MARGIN, top];
  for (const [at, broker] of ours.entries()) {
    const label = broker.shards === null ? broker.name : `RobustMQ, ${labelOf(broker)}`;
    const width = 34 + Math.round(label.length * CHARACTER_WIDTH);
    if (x + width > WIDTH) [x, y] = [MARGIN, y + LINE_HEIGHT];
    elements.push(`<rect x="${x}" y="${y}" width="12" height="12" fill="${colourOf(at)}"/>`, text(x + 18, y + 10, label, INK));
    x += width;
  }
  return { elements, bottom: y + LINE_HEIGHT };
}

function drawPlot(rows: readonly ComparisonRow[], top: number): Drawn {
  const ratioMax = Math.max(1, ...rows.flatMap(({ ours }) => ours.map(({ ratio }) => ratio ?? 0)));
  let tickStep = 0.25;
  while (ratioMax / tickStep > TICKS_MAX) tickStep *= 2;
  const ticks = Math.ceil(ratioMax / tickStep);
  const xOf = (ratio: number): number => BARS_LEFT + Math.round((ratio / (ticks * tickStep)) * BARS_WIDTH);
  const bars: string[] = [];
  const labels: string[] = [];
  let y = top + ROW_GAP / 3;
  for (const { load, peer, ours } of rows) {
    labels.push(text(BARS_LEFT - 10, y + (ours.length * BAR_STEP) / 2 + 3, load, INK, ' text-anchor="end" font-size="13"'));
    for (const [at, result] of ours.entries()) {
      const end = xOf(result.ratio ?? 0);
      const pale = marksOf(result, peer).length === 0 ? '' : ` fill-opacity="0.35" stroke="${colourOf(at)}"`;
      bars.push(`<rect x="${BARS_LEFT}" y="${y}" width="${end - BARS_LEFT}" height="${BAR_HEIGHT}" fill="${colourOf(at)}"${pale}/>`);
      // The white outline keeps a number readable where a line crosses it.
      labels.push(text(end + 5, y + 11, ratioTextOf(result, peer), INK, ' stroke="#ffffff" stroke-width="4" paint-order="stroke"'));
      y += BAR_STEP;
    }
    y += ROW_GAP;
  }
  const line = (ratio: number, colour: string): string => `<path d="M${xOf(ratio)} ${top}V${y}" stroke="${colour}"/>`;
  const grid = Array.from({ length: ticks + 1 }, (_, tick) => tick * tickStep)
    .filter((ratio) => ratio !== 1)
    .flatMap((ratio) => [line(ratio, GRID), text(xOf(ratio), top - 6, String(ratio), FAINT_INK, ' text-anchor="middle"')]);
  const parity = [line(1, INK), text(xOf(1), top - 6, '1.0', INK, ' text-anchor="middle" font-weight="bold"')];
  return { elements: [...grid, ...bars, ...parity, ...labels], bottom: y };
}

function colourOf(series: number): string {
  return COLOURS[series % COLOURS.length];
}

/** SVG does not break lines by itself. */
function wrap(sentence: string): string[] {
  const lengthMax = (WIDTH - 2 * MARGIN) / CHARACTER_WIDTH;
  const lines: string[] = [];
  for (const word of sentence.split(' ')) {
    const last = lines.length - 1;
    if (last >= 0 && lines[last].length + 1 + word.length <= lengthMax) lines[last] += ` ${word}`;
    else lines.push(word);
  }
  return lines;
}

function text(x: number, y: number, content: string, colour: string, attributes = ''): string {
  return `<text x="${x}" y="${y}" fill="${colour}"${attributes}>${escapeXml(content)}</text>`;
}

function escapeXml(content: string): string {
  return content.replace(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`);
}
