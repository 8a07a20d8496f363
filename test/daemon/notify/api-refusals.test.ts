import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { createTempFolder } from '../../../src/base/files/temp-folder.ts';
import type { Notice } from '../../../src/daemon/notify/notice.ts';
import { startNotifier } from '../../../src/daemon/notify/notifier.ts';
import { tasksJson } from '../../../src/peer/control/json.ts';
import type { TaskView } from '../../../src/peer/core/step/io.ts';
import { assign, endAttempt, type Outcome } from '../../../src/protocol/state.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import { rowsOf } from '../../../src/view/groups.ts';
import { explainWait } from '../../../src/view/text/placement/wait-reason.ts';
import { rowLabel } from '../../../src/view/text/status-label.ts';
import { piecesOfWork } from '../../../src/view/work.ts';
import { alpha, FakeService, makeView } from '../../peer/control/fake-service.ts';
import { waitFor } from '../../support/wait.ts';

const minute = 60_000;
const refusal: Outcome = { type: 'quota', until: null, why: { code: 'api-down', said: 'Request too large' } };

const endOf = ({ state }: TaskView): number => state.attempts.at(-1)?.endedAt ?? 1_000;
const running = (view: TaskView): TaskView => ({ ...view, state: assign(view.state, alpha, wallMs(endOf(view))) });

function withAttempts(view: TaskView, count: number, minutesEach: number, outcome = refusal): TaskView {
  if (count === 0) return view;
  const state = endAttempt(running(view).state, outcome, wallMs(endOf(view) + minutesEach * minute));
  return withAttempts({ ...view, state }, count - 1, minutesEach, outcome);
}

const refused = (count: number, minutesEach: number, title = 'one') =>
  withAttempts(makeView(title), count, minutesEach);

const rowOf = (view: TaskView) => piecesOfWork(tasksJson(new FakeService(view))).flatMap((work) => rowsOf(work, 0))[0];

describe('a task that the API refuses', () => {
  const interrupted = (outcome: Outcome) => withAttempts(withAttempts(refused(7, 15), 1, 1, outcome), 1, 15);

  test.each([
    ['8 times in two hours', refused(8, 15), 'person'],
    ['7 times in three hours', refused(7, 26), 'waiting'],
    ['17 times in under two hours', refused(17, 7), 'waiting'],
    ['more often than it keeps attempts', refused(60, 2), 'person'],
    ['and that tries again', running(refused(8, 15)), 'person'],
    ['around a shutdown', interrupted({ type: 'drained', reason: '' }), 'person'],
    ['around a busy PC', interrupted({ type: 'refused', why: { code: 'busy', running: 1, capacity: 1 } }), 'person'],
    ['around an attempt that got answers', interrupted({ type: 'failed', reason: '', final: false }), 'waiting'],
  ])('%s', (_, view, group) => {
    expect(rowOf(view)?.group).toBe(group);
  });

  test('shows the API’s message, until an attempt has got answers', () => {
    const view = running(refused(8, 15));
    const row = rowOf(view);
    expect(row && rowLabel(row, String, 0).text).toContain('Request too large');
    expect(row && explainWait(row.work.current)).toMatch(/Request too large.*keeps trying/);
    const progress = { text: 'Edit', costUsd: 0.1, at: wallMs(0) };
    expect(rowOf({ ...view, progress })?.group).toBe('working');
  });
});

test('each outage causes one notification, however many tasks and attempts it hits', async () => {
  await using folder = await createTempFolder('notify-');
  const service = new FakeService(refused(8, 15), refused(8, 15, 'two'));
  const notices: Notice[] = [];
  const custom = async (notice: Notice) => {
    notices.push(notice);
    return null;
  };
  const peer = { self: service.self, view: () => service, subscribe: service.subscribe.bind(service) };
  const options = {
    path: join(folder.path, 'told.json'),
    channels: [{ setting: 'notify', deliver: custom } as const],
    log: () => {},
  };
  using _ = { [Symbol.dispose]: await startNotifier(peer, options) };
  const listOutages = () => notices.filter(({ event }) => event === 'waiting');
  /** The notification about a failed task shows that the notifier has seen the changes before it. */
  const change = async (marker: string, ...views: readonly TaskView[]) => {
    const failure = { type: 'failed', reason: marker, final: true } as const;
    const failed = withAttempts(makeView(marker, {}, {}, Date.now() + 1_000), 1, 0, failure);
    for (const view of [...views, failed]) service.change(view);
    await waitFor(marker, () => notices.some(({ text }) => text.includes(marker)));
  };
  await change('during', refused(9, 15), running(refused(9, 15, 'two')));
  expect(listOutages()).toMatchObject([{ text: expect.stringContaining('Request too large') }]);
  const answered = { type: 'failed', reason: '', final: false } as const;
  const recovered = ['one', 'two'].map((title) => withAttempts(refused(10, 15, title), 1, 1, answered));
  await change('after', ...recovered);
  await change('again', ...recovered.map((view) => withAttempts(view, 8, 15)));
  expect(listOutages()).toHaveLength(2);
});
