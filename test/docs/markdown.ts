import { globSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

export const root = fileURLToPath(new URL('../..', import.meta.url));

export interface Document {
  /** From the repository's root: `docs/guides/agents.md`. */
  readonly path: string;
  readonly text: string;
}

export interface Block {
  /** Of its first fence, from 1. */
  readonly line: number;
  readonly language: string;
  /** What follows the language; GitHub does not show it. */
  readonly info: string;
  readonly text: string;
}

/** The Markdown files that people read. What agents read (`src/`) and test data are not among them. */
export const documents = (): readonly Document[] =>
  globSync(['*.md', 'docs/**/*.md', 'test/README.md'], { cwd: root })
    .sort()
    .map((path) => ({ path, text: readFileSync(`${root}${path}`, 'utf8') }));

/** Fenced blocks, in the order of the document. */
export function blocksOf(text: string): readonly Block[] {
  const blocks: Block[] = [];
  let open: { readonly line: number; readonly fence: string; readonly opening: string } | null = null;
  let content: string[] = [];
  for (const [index, line] of text.split('\n').entries()) {
    const [, fence = '', rest = ''] = /^\s*(`{3,})(.*)$/.exec(line) ?? [];
    if (open === null) {
      if (fence === '') continue;
      open = { line: index + 1, fence, opening: rest.trim() };
      content = [];
    } else if (fence.length >= open.fence.length && rest.trim() === '') {
      const [language = '', ...info] = open.opening.split(' ');
      blocks.push({ line: open.line, language, info: info.join(' '), text: content.join('\n') });
      open = null;
    } else {
      content.push(line);
    }
  }
  if (open !== null) throw new Error(`the block that begins on line ${open.line} is not closed`);
  return blocks;
}

/** The text without its fenced blocks, line by line as it was. */
export function proseOf(text: string): string {
  const lines = text.split('\n');
  for (const { line, text: content } of blocksOf(text)) {
    const length = content === '' ? 2 : content.split('\n').length + 2;
    lines.fill('', line - 1, line - 1 + length);
  }
  return lines.join('\n');
}
