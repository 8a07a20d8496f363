import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { normalizeRepositoryName, parseIssue } from '../../src/agents/intake/repository.ts';
import { parseSpecialist } from '../../src/agents/specialists/parse.ts';
import { stripInvisible } from '../../src/base/text/invisible.ts';
import { parseList } from '../../src/base/user-input/list.ts';
import { parseReference } from '../../src/base/user-input/reference.ts';
import { decodeText, TextError } from '../../src/base/user-input/text-file.ts';
import { normalizeEnv } from '../../src/base/user-input/variables.ts';
import { parseTaskReference } from '../../src/cli/option-parsers.ts';
import { splitIssueList } from '../../src/cli/submit-flags.ts';
import { toMultiaddr } from '../../src/peer/home/address.ts';
import { loadConfig } from '../../src/peer/home/config.ts';
import { locateHome } from '../../src/peer/home/home.ts';
import {
  parseDurationOption,
  parseExecutorList,
  parseSpecialties,
  parseUsdOption,
  parseWordList,
} from '../../src/peer/home/settings/flag-parsers.ts';
import { parsePeerCommand } from '../../src/watch/commands/syntax/grammar.ts';
import { contentFromPrompt } from '../../src/watch/conversation/content.ts';

/** What `inputs.txt` writes as `\n`, `\xE9` or `\u200B`. */
const meant = (written: string): string =>
  written.replaceAll(/\\(?:([nrt\\])|x([\dA-F]{2})|u([\dA-Fa-f]{4}))/g, (_, sign, byte, unit) =>
    sign === undefined
      ? String.fromCharCode(Number.parseInt(byte ?? unit, 16))
      : ({ n: '\n', r: '\r', t: '\t' }[sign as string] ?? '\\'),
  );

const folder = mkdtempSync(join(tmpdir(), 'typed-'));
afterAll(() => rmSync(folder, { recursive: true }));
const home = locateHome({ PEER_HOME: folder });
/** What `inputs.txt` calls these files, which have a token. */
const files: Readonly<Record<string, string | Buffer>> = {
  FILE: 'from-the-file\n',
  QUOTED: 'GITHUB_TOKEN="ghp_abc"\n',
  'UTF-16': Buffer.from('\uFEFFghp_abc\r\n', 'utf16le'),
};
for (const [name, content] of Object.entries(files)) writeFileSync(join(folder, name), content);

const issueIn = (text: string, env = {}): string => {
  const { number, repository } = parseIssue(text, env);
  return repository === null ? `${number}` : `${repository.owner}/${repository.name}#${number}`;
};
const joined = (items: readonly string[]): string => items.join(' | ');
const known = ['backend', 'testing'];

function textIn(bytes: string): string {
  try {
    return decodeText(Buffer.from(bytes, 'latin1'), { maxBytes: 1024 });
  } catch (error) {
    const line = error instanceof TextError && error.line !== null ? `line ${error.line}: ` : '';
    throw new Error(`${line}${String(error)}`.replace('TextError: ', ''));
  }
}

function variableIn(line: string): string {
  const [, name = '', value = ''] = /^(\w+)=(.*)$/s.exec(line) ?? [];
  const text = value.replace(/FILE|QUOTED|UTF-16/, (file) => join(folder, file));
  return normalizeEnv({ [name]: text })[name] ?? '';
}

function commandIn(comment: string): string {
  const line = parsePeerCommand(comment, (name) => known.includes(name));
  if (line === null) return 'nothing';
  return `${line.type}${line.isVague ? '?' : ''} ${line.specialties.join()}`.trim();
}

async function configIn(text: string): Promise<string> {
  writeFileSync(home.config, text);
  return JSON.stringify(await loadConfig(home));
}

function specialistIn(fields: string): string {
  const parsed = parseSpecialist(`---\nname: a\ndescription: b\n${fields}\n---\nText`, 'file');
  if (!('specialist' in parsed)) throw new Error('skipped' in parsed ? parsed.skipped.message : parsed.message);
  const { tools, disallowedTools, model } = parsed.specialist;
  const denied = disallowedTools.length === 0 ? '' : ` but ${disallowedTools.join()}`;
  const doubts = parsed.warnings.map(({ message }) => ` (${message})`);
  return `${tools?.join() ?? 'all'}${denied}${model === null ? '' : `, ${model}`}${doubts.join('')}`;
}

/** What becomes of each kind of input. */
const readers: Readonly<Record<string, (text: string) => string | Promise<string>>> = {
  issue: (text) => issueIn(text),
  'issue on an own GitHub': (text) => issueIn(text, { GITHUB_SERVER_URL: 'https://git.example.org:8443' }),
  task: parseTaskReference,
  repository: (text) => normalizeRepositoryName(text, {}),
  page: (text) => parseReference(text)?.tree ?? 'none',
  issues: (text) => joined(splitIssueList(text)),
  labels: (text) => joined(parseList(text)),
  specialties: (text) => joined(parseSpecialties(text)),
  agents: (text) => joined(parseExecutorList(text)),
  duration: (text) => `${parseDurationOption(text) / 1_000}`,
  money: (text) => `${parseUsdOption(text)}`,
  addresses: (text) => joined(parseWordList(text)),
  address: toMultiaddr,
  variable: variableIn,
  text: textIn,
  title: (prompt) => contentFromPrompt({ prompt, repository: { type: 'github', owner: 'a', name: 'b' } }).title,
  comment: commandIn,
  'text of an issue': stripInvisible,
  'config.json': configIn,
  specialist: specialistIn,
};

const [, ...sections] = readFileSync(join(import.meta.dirname, 'inputs.txt'), 'utf8').split(/^== /m);

describe.each(sections.map((section) => section.split('\n')))('%s', (heading, ...lines) => {
  const read = readers[heading.replace(/:.*/, '')];
  const rows = lines.filter((line) => line !== '').map((line) => line.split(' → ', 2) as [string, string]);

  it.each(rows)('%s → %s', async (typed, becomes) => {
    if (read === undefined) throw new Error(`nothing reads ${heading}`);
    const result = (async () => read(meant(typed)))();
    if (becomes.startsWith('✗ ')) await expect(result).rejects.toThrow(meant(becomes.slice(2)));
    else expect(await result).toBe(meant(becomes));
  });
});
