import { expect, it } from 'vitest';
import { parseSpecialist } from '../../../src/agents/specialists/parse.ts';
import { normalizeSharedFile } from '../../../src/agents/specialists/portable-file.ts';

const specialistOf = (file: string): unknown => Object(parseSpecialist(file, 'docs')).specialist;

it.each([
  'tools: Read, Bash(npm test:*)\ndisallowedTools: [WebFetch]\nmodel: opus\neffort: high',
  'tools: []',
  'tools:\n  write: false\n  bash: false',
  'description: Use it when: the user says "docs"\n  user: "Write it"\ntools: Read',
  'description: |\n  Two lines\n  --- 請求書 \\ #1',
])('a specialist travels without unused front matter, and means the same: %j', (fields) => {
  const file = `---\nname: docs\n${fields}\nmcpServers:\n  wiki:\n    env: {PASSWORD: hunter2}\n---\nWrite well.\n---\nMore.\n`;
  const portable = normalizeSharedFile({ name: 'docs', file });
  expect(portable).not.toContain('hunter2');
  expect(specialistOf(portable)).toEqual(specialistOf(file));
  expect(specialistOf(portable)).toMatchObject({ prompt: 'Write well.\n---\nMore.' });
  expect(normalizeSharedFile({ name: 'docs', file: portable })).toBe(portable);
});
