// @module-tag slow

import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { Note } from '../../../../src/protocol/values/attempt/notes.ts';
import { type RunId, wallMs } from '../../../../src/protocol/values/ids.ts';
import { type Attempt, usePc, validMs } from '../../pc.ts';
import { jobFor, savedWork } from '../../support.ts';

const pc = usePc();
const at = wallMs(1_000);
const left: Note = { key: 'one', by: null, at, text: 'Take the left one.' };
const right: Note = { key: 'comment-7', by: 'ann', at, text: 'No, the right one.' };

const file = (name: string): string => join(pc.folder, name);
const allow = (name: string): void => writeFileSync(file(name), '');
const until = (name: string): string => `until test -e '${file(name)}'; do sleep 0.05; done`;
/** Keeps what each run is told, and works until it may end. `session` decides whether the next attempt can continue it. */
const listens = (session = ''): string =>
  [
    `n=$(ls '${pc.folder}' | grep -c '^heard'); cat > '${pc.folder}'/heard-$n`,
    `echo $n >> b.txt; ${session}`,
    `echo "run $n"; ${until('end')}`,
  ].join('\n');
const heard = (run: number): string => readFileSync(file(`heard-${run}`), 'utf8');
const promised = ({ reports }: Attempt) => reports.of('heard').map(({ keys }) => keys);

describe('what people say while a command works', () => {
  test('is the beginning of its next run, before anything is tested or published', async () => {
    const attempt = pc.start(listens(), jobFor(pc.task({ verify: 'echo tested >> "$PWD/../tested"' })));
    await attempt.said('run 0');
    attempt.agents.deliverNote(attempt.job.run, left);
    attempt.agents.deliverNote(attempt.job.run, right);
    expect((await attempt.reports.wait('heard', 2)).keys).toEqual(['one', 'comment-7']);
    allow('end');
    await attempt.published();
    expect(heard(0)).not.toContain('the left one');
    expect(heard(1)).toContain('The person who gave you this task says:\n\nTake the left one.');
    expect(heard(1)).toMatch(/ann says about this task:\n(.*\n)+<issue-text-\w+>\nNo, the right one.\n/);
    expect(heard(1)).toContain('REPLY 7');
    expect(existsSync(file('heard-2'))).toBe(false);
    expect(pc.fileOf(attempt.job.task, 'b.txt')).toBe('0\n1');
  });

  test('is heard even if it comes during the tests', async () => {
    const verify = `touch '${file('testing')}'; ${until('tested')}`;
    allow('end');
    const attempt = pc.start(listens(), jobFor(pc.task({ verify })));
    await attempt.said(`verifying: ${verify}`);
    attempt.agents.deliverNote(attempt.job.run, left);
    await attempt.reports.wait('heard');
    allow('tested');
    await attempt.published();
    expect(heard(1)).toContain('Take the left one.');
  });

  test('is not promised once the work is finished', async () => {
    allow('end');
    const attempt = pc.start(listens());
    await attempt.reports.wait('ready');
    attempt.agents.deliverNote(attempt.job.run, left);
    attempt.agents.deliverNote('another/1' as RunId, left);
    await attempt.published();
    expect(promised(attempt)).toEqual([]);
  });
});

describe('the next attempt', () => {
  const interrupted = async (session?: string) => {
    const first = pc.start(listens(session), { ...jobFor(pc.task()), notes: [left] });
    await first.said('run 0');
    expect(heard(0)).toContain('Take the left one.');
    const saved = savedWork(first.job.task, await first.handedOver());
    allow('end');
    const next = pc.start(listens(session), { ...jobFor(first.job.task, 2), saved, notes: [left, right] });
    await next.published();
    return next;
  };

  test('is told everything again if its agent has no session', async () => {
    await interrupted();
    expect(heard(1)).toContain('Take the left one.');
    expect(heard(1)).toContain('No, the right one.');
  });

  test.each([
    ['runs the agent of finished work again if somebody has said more', [left, right], ['heard-0', 'heard-1']],
    ['publishes finished work whose agent has heard everything', [left], ['heard-0']],
  ])('%s', async (_, notes, runs) => {
    allow('end');
    const first = pc.start(listens(), { ...jobFor(pc.task()), notes: [left] });
    await first.reports.wait('ready');
    const saved = savedWork(first.job.task, first.reports.lastCheckpoint);
    first.agents.stop(first.job.run, 'superseded');
    await first.reports.wait('stopped');
    await pc.start(listens(), { ...jobFor(first.job.task, 2), saved, notes }).published();
    expect(readdirSync(pc.folder).filter((name) => name.startsWith('heard'))).toEqual(runs);
  });

  test('is told only what its session does not contain', async () => {
    const next = await interrupted('echo x > "$PEER_SESSION_DIR/memory"');
    expect(promised(next)).toEqual([['one', 'comment-7']]);
    expect(heard(1).split('Take the left one.')).toHaveLength(2);
    expect(heard(1).indexOf('You were interrupted.')).toBeLessThan(heard(1).indexOf('No, the right one.'));
    expect(heard(1).indexOf('You were interrupted.')).toBeGreaterThan(heard(1).indexOf('Take the left one.'));
  });
});

test('the answer to a note is not pushed if the pull request of an earlier attempt has ended', async () => {
  pc.opensPullRequests();
  Object.assign(pc.forge, { findEndedPull: async () => 12 });
  const { agents, reports, job } = pc.start('echo b > b.txt', { ...jobFor(pc.task(), 2), notes: [left] });
  await reports.wait('ready');
  agents.publish(job.run, 'push', validMs);
  const reason = expect.stringMatching(/#12 is no longer open.*peer checkout/);
  expect(await reports.wait('failed')).toMatchObject({ final: true, reason });
  expect(pc.forge.pushes).toEqual([]);
});
