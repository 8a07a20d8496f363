// @module-tag slow

/** What an agent reads in real attempts. `npm run test:slow -- golden-prompts --update` rewrites the files. */
import { beforeEach, expect, test } from 'vitest';
import type { Executor } from '../../../src/agents/executors/executor.ts';
import type { SavedWork } from '../../../src/protocol/checkpoint.ts';
import type { TaskBody } from '../../../src/protocol/record.ts';
import { planQuestion } from '../../../src/protocol/stored/ends.ts';
import type { TaskSource } from '../../../src/protocol/task/source.ts';
import { noSandbox } from '../../../src/sandbox/sandbox.ts';
import { asModel, usePc } from '../pc.ts';
import { jobFor, savedWork } from '../support.ts';

const pc = usePc();
beforeEach(() => pc.opensPullRequests());

const issue = {
  type: 'issue',
  number: 7,
  url: 'https://forge.example/7',
  author: 'ann',
  labels: [],
} satisfies TaskSource;
const pull = { number: 1, url: 'https://forge.example/1' };
const branch = 'peer/issue-7';
/** Counts as a sandbox in which no browser runs, so that the prompts are the same on every PC. */
const sandboxes = { name: 'plain', isInPlace: true, open: () => ({ ...noSandbox, name: 'plain' }) };

/** Runs an attempt, and compares the prompt of each run of its agent with the file of that name. */
async function expectPrompts(names: readonly string[], command: string, body: Partial<TaskBody>, saved?: SavedWork) {
  const model = asModel(`touch "$PEER_SESSION_DIR/id"; ${command}`);
  const prompts: string[] = [];
  const run: Executor['run'] = (context, onEvent) => {
    const text = context.followUp ?? context.prompt;
    prompts.push(text.replaceAll(context.outputDir ?? '', '/attempt/output').replaceAll(/\b[\da-f]{7,40}\b/g, 'ID'));
    return model.run(context, onEvent);
  };
  const task = pc.task({ source: issue, base: 'main', verify: 'test ! -f bad || ! cat bad', ...body });
  const attempt = pc.start({ ...model, run }, { ...jobFor(task), saved: saved ?? null }, { sandboxes });
  await (command.includes('exit 10') ? attempt.reports.wait('failed') : attempt.answered());
  expect(prompts).toHaveLength(names.length);
  for (const [index, name] of names.entries()) await expect(prompts[index]).toMatchFileSnapshot(`prompts/${name}.txt`);
  return savedWork(task, attempt.reports.lastCheckpoint) ?? undefined;
}

test('the prompts of a pull request', async () => {
  const work = `if test -f repro; then rm repro; elif test -f bad; then rm bad
    else echo 'Expected 3, got 4.' > bad; echo ours > a.txt; git add .; git commit -qm Change; touch repro; fi`;
  const savedSession = await expectPrompts(['first-run', 'uncommitted-files', 'fix-round'], work, {});
  const declines = 'echo NOTHING TO DO: It is fine.';
  const followUp = (why: 'reviews' | 'checks' | 'conflict', prompt: string): Partial<TaskBody> => ({
    savedSession,
    prompt,
    source: { type: 'pull', ...pull, branch, why, threads: [] },
  });
  await expectPrompts(['review'], declines, followUp('reviews', 'Comment 5 on the whole pull request:\nann: Why?'));
  await expectPrompts(['failed-ci'], declines, followUp('checks', 'The check `lint` failed.'));
  const answers = [{ question: '', answer: 'Add c.txt too.' }];
  await expectPrompts(['continuation'], declines, {
    savedSession,
    answers,
    round: 2,
    source: { ...issue, continues: { branch, pull } },
  });
  pc.personPushes({ 'a.txt': 'theirs\n' });
  await expectPrompts(
    ['conflict'],
    'echo both > a.txt; git add a.txt; git commit -qm Merge',
    followUp('conflict', `The branch \`${branch}\` conflicts with \`main\`.`),
  );
});

test('the prompts of a plan, and of work that goes on', async () => {
  const asks = 'echo Which one?; exit 10';
  const saved = await expectPrompts(['plan'], asks, { source: { ...issue, plan: 'wanted' } });
  const approval = { question: planQuestion, answer: 'Yes.', plan: 'Write b.txt.' };
  await expectPrompts(['approved-plan'], asks, { source: { ...issue, plan: 'approved' }, answers: [approval] }, saved);
  const reply = { question: 'Which one?', message: 'A is fast, B is exact. Which one?', answer: 'B.' };
  await expectPrompts(['answered-question'], asks, { answers: [reply] }, saved);
  await expectPrompts(['retry'], asks, { round: 2 }, saved);
});
