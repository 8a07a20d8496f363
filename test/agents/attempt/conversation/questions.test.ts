// @module-tag slow

import { describe, expect, test } from 'vitest';
import { usePc } from '../../pc.ts';
import { jobFor, savedWork } from '../../support.ts';

const pc = usePc();

describe('a question', () => {
  test.each([
    'echo half > b.txt; echo Which client?; exit 10',
    'echo half > b.txt; echo "QUESTION: Which client?"',
    'echo half > b.txt; echo "QUESTION: Which client?"; exit 10',
    'echo half > b.txt; echo "**QUESTION:** Which client?"',
  ])('ends the attempt, whose work is saved: %s', async (command) => {
    const task = pc.task();
    const { reports } = pc.start(command, jobFor(task));
    const ended = await reports.wait('failed');
    expect(ended).toMatchObject({ question: 'Which client?', final: true, reason: 'the agent asks: Which client?' });

    const answers = [{ question: 'Which client?', answer: 'The new one.' }];
    const saved = savedWork(task, reports.lastCheckpoint);
    const job = { ...jobFor(pc.task({ answers, round: 2 })), saved };
    const next = pc.start('test -f b.txt && cat > b.txt; echo answered', job);
    await next.published();
    expect(pc.fileOf(job.task, 'b.txt')).toMatch(/You asked: Which client\?\nThe answer is: The new one\./);
  });

  test("before any change goes on from today's base branch, and the agent learns what has changed", async () => {
    const task = pc.task();
    const { reports } = pc.start('touch "$PEER_SESSION_DIR/id"; echo Which client?; exit 10', jobFor(task));
    await reports.wait('failed');
    const tip = pc.personPushes({ 'client.txt': 'new\n' });

    const answers = [{ question: 'Which client?', answer: 'The new one.' }];
    const job = { ...jobFor(pc.task({ answers, round: 2 })), saved: savedWork(task, reports.lastCheckpoint) };
    await pc.start('test -f "$PEER_SESSION_DIR/id" && cat > b.txt', job).published();
    expect(pc.onBranch(job.task, 'log', '-1', '--format=%P')).toBe(tip);
    expect(pc.fileOf(job.task, 'b.txt')).toContain('Changed since your last work on it: `client.txt`.');
  });
});

describe('a long last message arrives whole', () => {
  const options = Array.from({ length: 400 }, (_, index) => `- Option ${index + 1}`).join('\n');
  const list = "seq -f '- Option %g' 400";

  test.each([
    [`${list}; echo 'QUESTION: Which one?'`, 'failed', `${options}\nWhich one?`],
    [`${list}; echo 'Which one?'; exit 10`, 'failed', `${options}\nWhich one?`],
    [`echo 'NOTHING TO DO: We could:'; ${list}`, 'done', `We could:\n${options}`],
  ] as const)('%s', async (command, type, summary) => {
    expect((await pc.start(command).reports.wait(type)).summary).toBe(summary);
  });
});

describe('a plan', () => {
  const planOf = (command: string) =>
    pc.start(command, jobFor(pc.task({ source: { type: 'prompt', plan: 'wanted' } }))).reports.wait('failed');

  test('of a command keeps its blank lines, its indentation and its first lines', async () => {
    const { plan } = await planOf(String.raw`echo thinking >&2; printf '# Plan\n\n- a\n  - b\n'; seq 1200`);
    const numbers = Array.from({ length: 1_200 }, (_, index) => index + 1);
    expect(plan).toBe(`# Plan\n\n- a\n  - b\n${numbers.join('\n')}`);
  });

  test('that is too long is refused, and not cut', async () => {
    expect(await planOf('seq 20000')).toMatchObject({ reason: 'the plan has over 16000 characters' });
  });

  test('is stored without invisible characters', async () => {
    expect(await planOf('echo "Rename it.\u{E0064}\u200B"')).toMatchObject({ plan: 'Rename it.' });
  });
});

describe('an agent that finds the work called off', () => {
  const answer = 'NOTHING TO DO: You will fix this yourself.';

  test.each([undefined, 'wanted'] as const)('ends with its answer, and publishes nothing (plan: %s)', async (plan) => {
    const command = `grep -q 'may call the work off' || exit 1; echo half > b.txt; echo '${answer}'`;
    const task = pc.task({ prompt: 'I will fix this myself', source: { type: 'prompt', ...(plan && { plan }) } });
    const { reports } = pc.start(command, jobFor(task));
    expect(await reports.wait('done')).toMatchObject({
      summary: 'You will fix this yourself.',
      result: { commit: null, nothingToDo: true },
    });
    expect(reports.of('ready')).toEqual([]);
  });
});
