// @module-tag e2e

import { describe, expect, it } from 'vitest';
import { type Block, blocksOf, documents } from './markdown.ts';
import { Reader } from './reader.ts';

/**
 * Runs the commands of README.md and docs/, each document from top to bottom on PCs of its own (see Reader).
 *
 *   ```sh                      runs as it is written, and must succeed
 *   ```console                 the same for each line after `$ `; what it prints must fit the lines below it, where `…`
 *                              stands for anything, and alone on a line for any number of lines
 *   ```sh on laptop            runs on another PC, which is called so
 *   ```sh not run: REASON      is not run; help.test.ts still checks its flags
 */
const languages = ['sh', 'console'];
const notRun = /^not run: \S/;
const onPc = /^on (\w+)$/;

const read = documents().filter(({ path }) => path === 'README.md' || path.startsWith('docs/'));
const commandsIn = (text: string): readonly Block[] =>
  blocksOf(text).filter(({ language }) => languages.includes(language));

describe.concurrent('the commands in', () => {
  const withCommands = read.filter(({ text }) => commandsIn(text).some(({ info }) => !notRun.test(info)));

  it.each(withCommands)('$path run', async ({ path, text }) => {
    await using reader = await Reader.arrive();
    for (const block of commandsIn(text).filter(({ info }) => !notRun.test(info))) {
      const pc = onPc.exec(block.info)?.[1] ?? 'desktop';
      for (const { command, shown } of stepsOf(block)) {
        const { code, output } = await reader.type(command, pc);
        const where = `${path}, line ${block.line}: ${command}\n${output}`;
        expect(code, where).toBe(0);
        if (shown !== null) expect(fits(output, shown), `${where}\ndoes not fit\n${shown}`).toBe(true);
      }
    }
  });
});

it('every block says what it is, so that no command escapes', () => {
  const odd = read.flatMap(({ path, text }) =>
    blocksOf(text)
      .filter(({ language, info }) => !isKnown(language, info))
      .map(({ line, language, info }) => `${path}, line ${line}: \`\`\`${language} ${info}`),
  );
  expect(odd).toEqual([]);
});

it('compares what a document shows with what is printed', () => {
  const printed = 'submitted 1\nassigned\nended\ndone: 2\n';
  expect(fits(printed, 'submitted …\n…\ndone: 2')).toBe(true);
  expect(fits(printed, 'submitted …\ndone: 2')).toBe(false);
  expect(fits(printed, '…\ndone: 3')).toBe(false);
});

const isKnown = (language: string, info: string): boolean =>
  languages.includes(language)
    ? info === '' || notRun.test(info) || onPc.test(info)
    : ['text', 'json', 'yaml', 'markdown', 'ts'].includes(language);

interface Step {
  readonly command: string;
  /** Null where the document shows no output. */
  readonly shown: string | null;
}

function stepsOf({ language, text }: Block): readonly Step[] {
  if (language === 'sh') return [{ command: text, shown: null }];
  return text
    .split(/^\$ /m)
    .slice(1)
    .map((step) => {
      const [command = '', ...shown] = step.trimEnd().split('\n');
      return { command, shown: shown.join('\n') };
    });
}

function fits(output: string, shown: string): boolean {
  const lines = shown.split('\n').map((line) => {
    if (line.trim() === '…') return '(?:.*\\n)*?';
    return `${line.trimEnd().split('…').map(escaped).join('.*')}[ \\t]*\\n`;
  });
  return new RegExp(`^${lines.join('')}$`).test(`${output.trimEnd()}\n`);
}

const escaped = (text: string): string => text.replaceAll(/[\\^$.*+?()[\]{}|]/g, '\\$&');
