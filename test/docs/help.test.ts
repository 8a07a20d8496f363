import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { commandsPage } from '../../scripts/docs/commands.ts';
import { flagsOfCommands } from '../../scripts/docs/help.ts';
import { blocksOf, documents, proseOf, root } from './markdown.ts';

/** The words of each command in a piece of shell. */
const commandLines = (shell: string): readonly (readonly string[])[] =>
  shell
    .replaceAll('\\\n', ' ')
    .split(/\n|&&|\|\|?|;/)
    .map((line) => line.replace(/^\$ /, '').match(/'[^']*'|"[^"]*"|[^\s'"]+/g) ?? []);

/** The commands of this project that a document names, in blocks (also those that are not run) and in sentences. */
const mentions = documents().flatMap(({ path, text }) => {
  const blocks = blocksOf(text).filter(({ language }) => ['', 'sh', 'console'].includes(language));
  const inSentences = [...proseOf(text).matchAll(/`([^`]+)`/g)].map(([, code = '']) => code);
  return [...blocks.map((block) => block.text), ...inSentences].flatMap(commandLines).map((words) => ({ path, words }));
});

it('every `peer` command in a document exists, with its flags', async () => {
  const known = await flagsOfCommands();
  const wrong = mentions.flatMap(({ path, words: [program, name = '', ...rest] }) => {
    // `peer COMMAND`, or `peer` alone.
    if (program !== 'peer' || !/^[a-z]+$/.test(name)) return [];
    const below = `${name} ${rest[0]}`;
    // `list` is the default subcommand of `peer config`.
    const own = known.get(below) ?? known.get(name) ?? (rest.length === 0 ? known.get(`${name} list`) : undefined);
    if (own === undefined) return [`${path}: peer ${name}`];
    const flags = below === 'service install' ? [...own, ...(known.get('start') ?? [])] : own;
    const given = rest.slice(0, indexOr(rest, '#')).flatMap((word) => /^--[a-z][\w-]*/.exec(word) ?? []);
    return given
      .filter((flag) => flag !== '--help' && !flags.includes(flag))
      .map((flag) => `${path}: peer ${name} ${flag}`);
  });
  expect(wrong).toEqual([]);
});

it('the manual names every command', async () => {
  const inManual = mentions.filter(({ path }) => path === 'README.md' || path.startsWith('docs/'));
  const named = new Set(
    inManual.flatMap(({ words: [program, name, below] }) => (program === 'peer' ? [name, `${name} ${below}`] : [])),
  );
  expect([...(await flagsOfCommands()).keys()].filter((name) => !named.has(name))).toEqual([]);
});

it('docs/reference/commands.md is up to date: `npm run docs` writes it', async () => {
  expect(readFileSync(`${root}docs/reference/commands.md`, 'utf8')).toBe(await commandsPage());
});

it('the reference has every command, with its examples', async () => {
  const page = await commandsPage();
  for (const name of (await flagsOfCommands()).keys()) expect(page).toContain(`\nUsage: peer ${name} `);
  expect(page).toContain('Examples:\n  peer run 7 ');
});

it('the reference names every option, in the section of its command or among the shared ones', async () => {
  const sections = (await commandsPage()).split(/^#+ /m);
  const sectionOf = (heading: string): string => sections.find((text) => text.startsWith(`${heading}\n`)) ?? '';
  const missing = [...(await flagsOfCommands())].flatMap(([name, flags]) => {
    const text = sectionOf(`peer ${name}`) + sectionOf('Shared arguments and options');
    return flags.filter((flag) => !text.includes(flag)).map((flag) => `peer ${name} ${flag}`);
  });
  expect(missing).toEqual([]);
});

it('every npm script in a document exists', () => {
  const { scripts } = JSON.parse(readFileSync(`${root}package.json`, 'utf8')) as { scripts: Record<string, string> };
  // These pages show the scripts of the reader's application.
  const ofThisProject = mentions.filter(({ path }) => !/\/(?:tests|pull-requests|checks)\.md$/.test(path));
  const wrong = ofThisProject.flatMap(({ path, words }) => {
    const name = words[0] === 'npm' && words[1] === 'run' ? words[2] : undefined;
    return name === undefined || name in scripts ? [] : [`${path}: npm run ${name}`];
  });
  expect(wrong).toEqual([]);
});

/** Of a comment, nothing counts. */
const indexOr = (words: readonly string[], word: string): number =>
  words.includes(word) ? words.indexOf(word) : words.length;
