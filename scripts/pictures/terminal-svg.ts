import type { IBufferCell, Terminal } from '@xterm/headless';

/** GitHub's own colours for terminals, on a dark page, where the frame is the only visible edge. */
const [textColour, background, frame] = ['#e6edf3', '#0d1117', '#3d444d'];
/** Programs choose from these 16 by number. */
const palette = [
  ...['#484f58', '#ff7b72', '#3fb950', '#d29922', '#58a6ff', '#bc8cff', '#39c5cf', '#b1bac4'],
  ...['#6e7681', '#ffa198', '#56d364', '#e3b341', '#79c0ff', '#d2a8ff', '#56d4dd', '#ffffff'],
];

const [columnPx, linePx, marginPx, fontPx] = [8.4, 19, 16, 14];

/** What the terminal shows now in its first `rows`, as a picture. */
export function terminalSvg(terminal: Terminal, title: string, rows = terminal.rows): string {
  const [width, height] = [terminal.cols * columnPx + 2 * marginPx, rows * linePx + 2 * marginPx];
  const { active } = terminal.buffer;
  const parts = Array.from({ length: rows }, (_, row) => {
    const line = active.getLine(active.viewportY + row);
    const cells = Array.from({ length: terminal.cols }, (_, column) => line?.getCell(column));
    return runsOf(cells.map((cell) => (cell === undefined ? { text: ' ', style: '' } : looksOf(cell)))).map((run) =>
      runSvg(run, row),
    );
  });
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${px(width)} ${px(height)}" width="${px(width)}" height="${px(height)}">
<title>${escaped(title)}</title>
<rect x="0.5" y="0.5" width="${px(width - 1)}" height="${px(height - 1)}" rx="8" fill="${background}" stroke="${frame}"/>
<g font-family="ui-monospace, SFMono-Regular, Menlo, Consolas, 'DejaVu Sans Mono', monospace" font-size="${fontPx}" fill="${textColour}" xml:space="preserve">
${parts.flat().filter(Boolean).join('\n')}
</g>
</svg>
`;
}

interface Looks {
  readonly text: string;
  /** Attributes of the text's element. */
  readonly style: string;
  readonly background?: string | undefined;
}

interface Run extends Looks {
  readonly column: number;
  readonly columns: number;
}

function looksOf(cell: IBufferCell): Looks {
  const own = cell.isFgPalette() ? (palette[cell.getFgColor()] ?? textColour) : textColour;
  const behind = cell.isBgPalette() ? palette[cell.getBgColor()] : undefined;
  const isInverse = cell.isInverse() !== 0;
  const colour = isInverse ? (behind ?? background) : own;
  const style = [
    ...(colour === textColour ? [] : [`fill="${colour}"`]),
    ...(cell.isBold() ? ['font-weight="bold"'] : []),
    ...(cell.isDim() ? ['opacity="0.6"'] : []),
  ].join(' ');
  // The second half of a wide character is empty.
  return { text: cell.getWidth() === 0 ? '' : cell.getChars() || ' ', style, background: isInverse ? own : behind };
}

/**
 * Joins neighbouring cells that look the same into one piece of text. Starts a new piece after a gap, to align columns.
 */
function runsOf(cells: readonly Looks[]): readonly Run[] {
  const runs: Run[] = [];
  for (const [column, cell] of cells.entries()) {
    const last = runs.at(-1);
    const isAfterGap = last?.text.endsWith('  ') && cell.text !== ' ';
    if (last === undefined || isAfterGap || last.style !== cell.style || last.background !== cell.background)
      runs.push({ ...cell, column, columns: 1 });
    else runs.splice(-1, 1, { ...last, text: last.text + cell.text, columns: last.columns + 1 });
  }
  return runs;
}

function runSvg({ text, style, background, column, columns }: Run, row: number): string {
  const x = marginPx + column * columnPx;
  const y = marginPx + row * linePx;
  const width = px(columns * columnPx);
  const box =
    background === undefined
      ? ''
      : `<rect x="${px(x)}" y="${px(y)}" width="${width}" height="${linePx}" fill="${background}" shape-rendering="crispEdges"/>`;
  if (text.trim() === '') return box;
  const start = text.length - text.trimStart().length;
  // `textLength` stretches any font to the width of the terminal's columns.
  const shown = text.trim();
  const length = px((columns - (text.length - shown.length)) * columnPx);
  return `${box}<text x="${px(x + start * columnPx)}" y="${px(y + 0.75 * linePx)}" textLength="${length}"${style && ` ${style}`}>${escaped(shown)}</text>`;
}

const px = (value: number): string => String(Math.round(value * 10) / 10);

const escaped = (text: string): string => text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
