// @module-tag slow

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, test, vi } from 'vitest';
import type { Reviewer } from '../../../src/agents/executors/choose.ts';
import { CommandExecutor } from '../../../src/agents/executors/command.ts';
import type { Executor } from '../../../src/agents/executors/executor.ts';
import type { Job } from '../../../src/protocol/agent.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import { type Attempt, usePc } from '../pc.ts';
import { jobFor, savedWork } from '../support.ts';

const pc = usePc();
beforeEach(() => pc.opensPullRequests());

const file = (name: string): string => join(pc.folder, name);
const read = (name: string): string => (existsSync(file(name)) ? readFileSync(file(name), 'utf8') : '');
const body = (): string => pc.forge.pulls[0]?.body ?? '';

/** Writes `work 0`, then `work 1`, and so on, and keeps what it is told. */
const worker = (): string =>
  `n=$(ls '${pc.folder}' | grep -c '^told'); cat > '${pc.folder}'/told-$n; echo "work $n" > b.txt; echo "run $n"`;
/** Keeps what it is told and what it sees. */
const reviewer = (says: string): Reviewer =>
  new CommandExecutor(
    `cat > '${file('asked')}'; echo once >> '${file('reviews')}'; git diff HEAD~1 HEAD > '${file('diff')}'; ${says}`,
  );
const start = (by: Reviewer, changes: Partial<Job> = {}, agent: string | Executor = worker()): Attempt =>
  pc.start(agent, { ...jobFor(pc.task()), ...changes }, { reviewer: by });

const remarks = `printf 'I have read it.\\nREMARK: b.txt is too short,\\nand lacks a full stop\\nREMARK: no test fixes #45\\n'`;

describe('a reviewer', () => {
  test('reads the change, and its remarks go back to the agent once', async () => {
    const { job, published } = start(reviewer(remarks));
    const { commit, incomplete } = await published();
    expect(read('diff')).toContain('+work 0');
    expect(read('asked')).toContain('Please add b.txt.');
    expect(read('told-1')).toContain('- b.txt is too short,\nand lacks a full stop\n- no test fixes #45');
    expect([read('reviews'), pc.fileOf(job.task, 'b.txt')]).toEqual(['once\n', 'work 1']);
    expect(existsSync(file('told-2'))).toBe(false);
    expect(body()).toContain(
      'Reviewed by command: 2 remarks, which the agent has answered:\n\n```text\n- b.txt is too short',
    );
    expect(body()).not.toContain('#45');
    expect(incomplete).toBeUndefined();
    expect(commit).toBe(pc.onBranch(job.task, 'rev-parse'));
    expect(pc.trailerOf(job.task, 'Mesh-Review')).toBe('command 2');
  });

  test("gets the agent's description of the change", async () => {
    const describes = `printf '# Add b\\n\\nIt also cures hiccups.' > "$PEER_OUTPUT_DIR/pull-request.md"; ${worker()}`;
    await start(reviewer('echo NO REMARKS'), {}, describes).published();
    expect(read('asked')).toMatch(/The author's description.*Add b\n\nIt also cures hiccups/s);
  });

  test('cannot change the work', async () => {
    const spoils = `echo spoiled > b.txt; git commit -qam Spoiled
      git push -q origin HEAD:main && touch '${file('pushed')}'; echo NO REMARKS`;
    const { job, published } = start(reviewer(spoils));
    await published();
    expect(pc.fileOf(job.task, 'b.txt')).toBe('work 0');
    expect(pc.onBranch(job.task, 'log', '--format=%s')).not.toContain('Spoiled');
    // Its clone comes from the copy of the repository that all tasks of this PC use.
    expect(existsSync(file('pushed'))).toBe(false);
    expect(body()).toContain('Reviewed by command, which found nothing to correct.');
  });
});

test('what people say during the review reaches the agent, with the remarks', async () => {
  const waits = `echo reading; until test -e '${file('said')}'; do sleep 0.05; done; ${remarks}`;
  const { agents, job, published, said, reports } = start(reviewer(waits));
  await said('command reviews the change: reading');
  agents.deliverNote(job.run, { key: 'one', by: null, at: wallMs(1_000), text: 'Take the left one.' });
  await reports.wait('heard');
  writeFileSync(file('said'), '');
  await published();
  expect(read('told-1')).toContain('Take the left one.');
  expect(read('told-1')).toContain('no test fixes');
});

/** An agent that costs a dollar each time. */
const dear = (name: string, summary: string): Executor => ({
  name,
  sessionFormat: null,
  checkUsability: async () => ({ isUsable: true }),
  run: async ({ cwd }, onEvent) => {
    writeFileSync(join(cwd, 'b.txt'), name);
    onEvent({ type: 'usage', inputTokens: 1, outputTokens: 1, costUsd: 1 });
    return { type: 'finished', summary };
  },
});

describe('the pull request opens and says that nobody has reviewed it', () => {
  const missing = { name: 'codex', reason: 'no `codex` on the PATH' };
  test.each<[string, () => Reviewer, string]>([
    ['fails', () => reviewer('echo "@ann, I broke"; exit 3'), 'command failed: '],
    ['says nothing clear', () => reviewer('echo fine'), 'command did not say what it found'],
    [
      'is not there',
      () => missing,
      'codex failed: no free PC has it, and the one that did the work cannot run it: no `codex` on the PATH',
    ],
    [
      'has reached its limit',
      () => ({
        ...dear('codex', ''),
        run: async () => ({ type: 'quota', until: null, why: { code: 'usage-limit', said: 'wait' } }),
      }),
      'codex has reached its usage limit, or cannot log in',
    ],
    [
      'breaks',
      () => ({ ...dear('codex', ''), run: () => Promise.reject(new Error('no space')) }),
      'codex failed: no space',
    ],
  ])('if the reviewer %s', async (_, by, why) => {
    const { job, published } = start(by());
    await published();
    expect(body()).toContain(`**Nobody has reviewed this change yet:** ${why}`);
    expect(body()).not.toContain('@ann');
    expect(pc.fileOf(job.task, 'b.txt')).toBe('work 0');
  });

  test('if the budget is used up', async () => {
    const { reports, published } = start(dear('two', 'NO REMARKS'), { spendableUsd: 1 }, dear('one', 'done'));
    await published();
    expect(reports.of('done')[0]?.costUsd).toBe(1);
    expect(body()).toContain('yet:** two did not start, because the daily budget is spent.');
  });

  test("if a billed reviewer has nothing left of today's budget, beside an agent with a subscription", async () => {
    const agent = { ...dear('one', 'done'), isPrepaid: true };
    const run = vi.fn<Executor['run']>();
    await start({ ...dear('two', ''), run }, { spendableUsd: 10, leftTodayUsd: 0 }, agent).published();
    expect(run).not.toHaveBeenCalled();
    expect(body()).toContain('yet:** two did not start, because the daily budget is spent.');
  });
});

test('a billed reviewer on another PC does not start if that PC has spent its daily budget', async () => {
  const [task, run] = [pc.task(), vi.fn<Executor['run']>()];
  const other = pc.runner({ ...dear('two', ''), run }, { home: file('other-home') });
  await pc
    .start(worker(), jobFor(task), {
      reviewer: { name: 'two', reason: 'this PC lacks it' },
      askForReview: async (request, onUpdate, signal) =>
        other.review(task, { ...request, leftTodayUsd: 0 }, task.body.submitter, onUpdate, signal),
    })
    .published();
  expect(run).not.toHaveBeenCalled();
  expect(body()).toContain('yet:** two failed: on the reviewing PC, the daily budget is spent.');
});

test('a reviewer with a subscription needs no daily budget', async () => {
  const prepaid = (name: string): Executor => ({ ...dear(name, 'NO REMARKS'), isPrepaid: true });
  await start(prepaid('two'), { spendableUsd: 10, leftTodayUsd: 0 }, prepaid('one')).published();
  expect(body()).toContain('Reviewed by two, which found nothing');
});

test('remarks that the agent has had no turn to answer make the work incomplete', async () => {
  const unanswered = start(dear('two', 'REMARK: no'), { spendableUsd: 2 }, dear('one', 'done'));
  expect(await unanswered.published()).toMatchObject({ incomplete: true });
  expect(body()).toContain('> The agent did not answer the remarks of the review by `two`.');
});

test('a review costs what its agent costs', async () => {
  const { reports, published } = start(dear('two', 'REMARK: no'), { spendableUsd: 2 }, dear('one', 'done'));
  await published();
  expect(reports.of('done')[0]?.costUsd).toBe(2);
  expect(body()).toContain('Reviewed by two: 1 remark, which the agent has **not** answered:');
});

describe('if the PC dies', () => {
  const next = (first: Attempt): Partial<Job> => ({
    ...jobFor(first.job.task, 2),
    saved: savedWork(first.job.task, first.reports.lastCheckpoint),
  });

  test('during the review, the work is saved, and the next attempt has it reviewed', async () => {
    const first = start(reviewer('echo reading; exec sleep 600'));
    await first.said('command reviews the change: reading');
    const job = next(first);
    expect(job.saved).not.toBeNull();
    await first.handedOver();
    const second = start(reviewer('echo NO REMARKS'), job, 'exit 1');
    await second.published();
    expect([read('reviews'), pc.fileOf(first.job.task, 'b.txt')]).toEqual(['once\nonce\n', 'work 0']);
    expect(body()).toContain('Reviewed by command, which found nothing');
  });

  test('after the review, nobody reviews it again, and the pull request still names it', async () => {
    const first = start(reviewer(remarks));
    await first.reports.wait('ready');
    const job = next(first);
    await first.handedOver();
    await start(reviewer('echo NO REMARKS'), job).published();
    expect(read('reviews')).toBe('once\n');
    expect(body()).toContain('Reviewed by command: 2 remarks, which the agent has answered:');
  });
});
