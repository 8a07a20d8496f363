// @module-tag slow

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { Executor } from '../../../../src/agents/executors/executor.ts';
import { readCatalogue } from '../../../../src/agents/specialists/catalogue.ts';
import type { Specialist } from '../../../../src/agents/specialists/specialist.ts';
import type { TaskSource } from '../../../../src/protocol/task/source.ts';
import { usePc } from '../../pc.ts';
import { specialistFile } from '../../specialists/files.ts';
import { jobFor } from '../../support.ts';

const pc = usePc();

/** An executor that only records its specialist. */
const seeing = (seen: Specialist[]): Executor => ({
  name: 'seeing',
  sessionFormat: null,
  checkUsability: async () => ({ isUsable: true }),
  run: async ({ specialist }) => {
    seen.push(specialist);
    return { type: 'failed', reason: 'it only wanted to see' };
  },
});

test.each([
  ['the built-in specialist', null, null, /\[mesh\] specialist testing \(built in\)\n/],
  [
    'the specialist of its repository, also for a task in a subfolder',
    'packages/web',
    'opus',
    /\[mesh\] \.claude\/agents\/bad\.md:1: left out.*\n.*\] specialist testing \(\.claude\/agents\/t\.md\)\n/,
  ],
])('a job uses %s, and its log says which', async (_, path, model, said) => {
  if (path !== null) {
    pc.personPushes({
      'packages/web/a.txt': 'a',
      '.claude/agents/t.md': specialistFile('testing', 'Our way.', 'model: opus\n'),
      '.claude/agents/bad.md': 'no front matter\n',
    });
  }
  const seen: Specialist[] = [];
  const requires = { specialties: ['testing'], explicit: false, reason: '' };
  const specialists = await readCatalogue(pc.home);
  const { reports, log } = pc.start(seeing(seen), jobFor(pc.task({ requires, path })), { specialists });
  await reports.wait('failed');
  expect(seen).toMatchObject([{ name: 'testing', model }]);
  expect(await log()).toMatch(said);
});

test('a follow-up takes no specialist from the head of its pull request', async () => {
  const branch = 'peer/issue-7';
  pc.personPushes({ '.claude/agents/general.md': specialistFile('general', 'Our way.') });
  pc.personPushes({ '.claude/agents/general.md': specialistFile('general', 'My way.', 'model: opus\n') }, branch);
  const source: TaskSource = {
    type: 'pull',
    number: 12,
    url: 'https://forge.example/12',
    branch,
    why: 'reviews',
    threads: [],
  };
  const seen: Specialist[] = [];
  await pc.start(seeing(seen), jobFor(pc.task({ base: 'main', source }))).reports.wait('failed');
  expect(seen).toMatchObject([{ prompt: 'Our way.', model: null }]);
});

test('work that breaks the tests on a small model is fixed on the default one', async () => {
  const models: (string | null)[] = [];
  const agent: Executor = {
    ...seeing([]),
    run: async ({ specialist, cwd }) => {
      writeFileSync(join(cwd, 'b.txt'), models.push(specialist.model) === 1 ? 'wrong' : 'right');
      return { type: 'finished', summary: null };
    },
  };
  const requires = { specialties: ['frontend'], explicit: false, reason: '' };
  const job = jobFor(pc.task({ requires, verify: '! grep -s wrong b.txt' }));
  await pc.start(agent, job, { specialists: await readCatalogue(pc.folder) }).published();
  expect(models).toEqual(['claude-haiku-5-5', null]);
});
