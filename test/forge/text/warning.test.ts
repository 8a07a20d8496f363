import { expect, test } from 'vitest';
import { parseAgentSection } from '../../../src/agents/description/section.ts';
import { formatSection, type VerdictSection, withSection } from '../../../src/forge/text/description.ts';
import { formatWarning } from '../../../src/forge/text/warning.ts';
import type { CommitId } from '../../../src/protocol/values/ids.ts';

const section = (digit: string, ...warnings: string[]): VerdictSection => ({
  commit: digit.repeat(40) as CommitId,
  verdict: 'passed',
  text: `${formatWarning(warnings)}Verified.`,
});
const plain = `Closes #4.\n\nIt adds a discount.\n\n${formatSection(section('1'))}`;
const warned = withSection(plain, section('2', 'It edits `$&.js`.'));

test("a follow-up's warning stands once, above the agent's words, and is not part of them", () => {
  expect(warned).toMatch(/^Closes #4.\n\n<!--.*-->\n\n> \[!WARNING\]\n> It edits `\$&.js`.\n\n<!--.*-->\n\nIt adds/);
  expect(warned.match(/WARNING/g)).toHaveLength(1);
  expect(parseAgentSection({ title: '', body: warned }).text).toBe('It adds a discount.');
});

test('the next verdict replaces or removes it, also after a browser has saved the description', () => {
  const next = withSection(warned.replaceAll('\n', '\r\n'), section('3', 'Other.'));
  expect(next.match(/^> \w.*/gm)).toEqual(['> Other.']);
  expect(withSection(warned, section('1'))).toBe(plain);
});

test('it stays for a commit that is not checked yet', () => {
  expect(withSection(warned, { ...section('3'), verdict: 'unchecked' })).toContain('It edits');
});
