/** Says which lines of a Markdown text are code, and which are headings. */
import MarkdownIt from 'markdown-it';

/** HTML is off, so that a line such as `<details>` does not hide the code blocks below it. */
const parser = new MarkdownIt().disable('inline');

/** Line numbers start at 0, and `end` is exclusive. */
export interface Block {
  readonly type: 'fence' | 'indented-code' | 'heading';
  readonly start: number;
  readonly end: number;
}

/**
 * A fence that is still open at the end of the text is not a block. It usually comes from a nested fence or from a
 * truncated log, and the lines after it are meant as prose.
 */
export function findBlocks(lines: readonly string[]): readonly Block[] {
  return parser.parse(`${lines.join('\n')}\n`, {}).flatMap(({ type, map, content }): Block[] => {
    const [start = 0, end = 0] = map ?? [];
    if (type === 'heading_open') return [{ type: 'heading', start, end }];
    if (type === 'code_block') return [{ type: 'indented-code', start, end }];
    if (type !== 'fence') return [];
    const contentLineCount = content.split('\n').length - 1;
    const isClosed = end - start === contentLineCount + 2;
    return isClosed || end < lines.length ? [{ type: 'fence', start, end }] : [];
  });
}
