// @module-tag slow

import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { formatTaskEvent } from '../../../src/cli/follow/event-text.ts';
import { describeGroups } from '../../../src/cli/output/describe-groups.ts';
import { describeStatus } from '../../../src/cli/output/describe-status.ts';
import { describeTask } from '../../../src/cli/output/describe-task.ts';
import { initialState as initialScreen, reduceScreen } from '../../../src/cli/screen/model.ts';
import { plainText } from '../../../src/cli/screen/terminal/text.ts';
import { renderScreen } from '../../../src/cli/screen/view.ts';
import { taskJson, tasksJson } from '../../../src/peer/control/json.ts';
import { statusJson } from '../../../src/peer/control/status-json.ts';
import type { TaskView, UnfitView } from '../../../src/peer/core/step/io.ts';
import { assign } from '../../../src/protocol/state.ts';
import { createWorkMoved } from '../../../src/protocol/task/findings.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import type { TaskJson } from '../../../src/view/task-json.ts';
import { piecesOfWork } from '../../../src/view/work.ts';
import { formatProgress } from '../../../src/watch/report/progress-text.ts';
import { alpha, beta, endedAs, FakeService, makeView } from '../../peer/control/fake-service.ts';
import { whyNoSandbox } from '../../sandbox/support.ts';
import { makeBareRepository } from '../../support/git/repository.ts';
import { CliWorld } from '../world.ts';

const nameOf = (peer: string | null): string => (peer === alpha ? 'alpha' : 'beta');
const sentence = '`pytest` fails on alpha (cannot find libmagic), and passes on beta';

function serviceWith(changes: readonly Partial<UnfitView>[], ...views: readonly TaskView[]): FakeService {
  const service = new FakeService(...views);
  const fault = { check: 'pytest', error: 'cannot find libmagic', task: makeView('x').task.id, until: wallMs(9e12) };
  service.unfit = changes.map((change) => ({
    ...fault,
    peer: alpha,
    passesOn: beta,
    repository: 'acme/app',
    ...change,
  }));
  return service;
}

describe('a PC on which a check fails that passes elsewhere', () => {
  it('is named once for each repository in `peer status`, also on a PC without a peer', () => {
    const status = statusJson(serviceWith([{}, { check: 'mypy' }]));
    for (const peers of [status.peers, status.peers.map((peer) => ({ ...peer, self: false }))])
      expect(describeStatus({ ...status, peers }, 0).match(/^problem: .*/gm)).toEqual([
        `problem: ${sentence}, as does 1 more check. Work on acme/app is now tested on other PCs. Fix that on alpha, then run \`peer doctor --repo acme/app\` there`,
      ]);
    expect(status.peers.map(({ cannotTest }) => cannotTest?.length)).toEqual([2, undefined]);
  });

  it('says at 80×24 what it cannot test, and why in its details', () => {
    const screen = initialScreen(statusJson(serviceWith([{}])), { columns: 80, rows: 24 }, 0);
    const text = renderScreen(reduceScreen(screen, { type: 'key', key: 'tab' }))
      .map(plainText)
      .join('\n');
    expect(text).toMatch(/alpha \(here\) +0\/1 +general .* cannot test acme\/app/);
    expect(text).toContain(`problem  ${sentence}`);
  });

  it('is the cause of its unverified result, so `--fix` is not advised', () => {
    const testProblem = { code: 'fails-on-base', subject: 'pytest' };
    const result = { branch: 'peer/x', commit: null, pullRequest: null, testProblem };
    const view = makeView('Fix it', { state: endedAs({ type: 'done', result }) });
    const textWith = (unfit: readonly Partial<UnfitView>[]): string =>
      tasksJson(serviceWith(unfit, view))
        .map((task) => describeTask(task, nameOf))
        .join();
    const { repository } = taskJson(view);
    expect(textWith([{ repository }])).toContain('--fix');
    const text = textWith([{ repository, peer: beta, passesOn: alpha }]);
    expect([text.includes('--fix'), text.includes('the checks pass on another PC')]).toEqual([false, true]);
  });

  it('is a warning of the doctor', async () => {
    await using world = new CliWorld();
    await world.serve(serviceWith([{}]));
    await world.run(['doctor']);
    expect(world.stdout.join('\n')).toMatch(/^! +peer +`pytest` fails on alpha \(cannot find libmagic\), and passes/m);
  });

  async function runDoctor(recipe: string) {
    await using world = new CliWorld();
    const repository = makeBareRepository(join(world.folder, 'r.git'), { Makefile: `test:\n\t@${recipe}\n` });
    const service = serviceWith([{ repository, check: 'make test' }]);
    await world.serve(service);
    await world.run(['doctor', '--repo', repository], { PATH: process.env.PATH });
    return { stdout: world.stdout.join('\n'), commands: service.commands, repository };
  }

  it('is named by `peer doctor --repo`, which does not advise `--fix`', async ({ skip }) => {
    const noSandbox = await whyNoSandbox();
    skip(noSandbox !== null, noSandbox ?? '');
    const { stdout, commands } = await runDoctor('echo cannot find libmagic; false');
    expect(stdout).toMatch(/^BAD +this PC +`make test` fails on alpha .*, and passes on beta$/m);
    expect([stdout.includes('--fix'), commands]).toEqual([false, []]);
  });

  it('tells the mesh when `peer doctor --repo` passes', async () => {
    const { stdout, commands, repository } = await runDoctor('echo ok 1');
    expect(commands).toEqual([{ type: 'checks-passed', repository, notPassed: [] }]);
    expect(stdout).not.toContain('passes on beta');
  });
});

describe('work that has moved to another PC', () => {
  const why = createWorkMoved({ base: 'a' }, [{ name: 'pytest', error: 'cannot find libmagic in /home/ann' }]);
  const moved = endedAs({ type: 'refused', why });
  const progress = { at: wallMs(1_500), text: 'not verified', costUsd: null };
  const waiting = taskJson(makeView('Moved', { state: moved, progress }));
  const testing = taskJson(makeView('Moved', { state: assign(moved, alpha, wallMs(3_000)), progress }));
  const commentOn = (task: TaskJson, names: typeof nameOf | null): string =>
    formatProgress(piecesOfWork([task])[0] ?? expect.unreachable(), names);

  it('is listed ahead of older tasks of its priority, and says what it waits for', () => {
    const other = (title: string, number: number, priority: TaskJson['priority']): TaskJson => ({
      ...taskJson(makeView(title)),
      key: `github:acme/widgets#${number}`,
      createdAt: '1970-01-01T00:00:00.000Z',
      priority,
    });
    const tasks = [
      other('Older', 2, 'normal'),
      { ...waiting, createdAt: '2026-01-01T00:00:00.000Z' },
      other('Urgent', 3, 'high'),
    ];
    expect(describeGroups(tasks, nameOf, 0, 100)).toMatch(
      /Urgent .*\n.*Moved .*waits for another PC to test it\n.*Older/,
    );
  });

  it('is not called a second attempt in its row', () => {
    expect(describeGroups([testing], nameOf, 4_000, 100)).toMatch(/alpha · 1 s · tests the work of beta$/m);
  });

  it('names its author, and not the last PC that has tested it', () => {
    const [move = expect.unreachable(), running = expect.unreachable()] = testing.attempts;
    const attempts = [move, { ...move, number: 2, worker: running.worker }, { ...running, number: 3 }];
    expect(describeGroups([{ ...testing, attempt: 3, attempts }], nameOf, 4_000, 100)).toMatch(/the work of beta$/m);
  });

  it('has its cause in `peer task` and in `--follow`, without the last words of the first PC', () => {
    const text = describeTask(testing, nameOf);
    expect(text).toMatch(
      /^1 +beta +moved its work +it could not judge `pytest`.*cannot find libmagic.*\n2 +alpha +running/m,
    );
    expect(text).not.toContain('not verified');
    const entry = { at: '', by: alpha, event: 'ended', detail: '', attempt: 1 };
    expect(formatTaskEvent(entry, testing, nameOf)).toMatch(/^attempt 1 on beta moved its work after 1 s: .*libmagic/);
  });

  it('is explained on the issue, without the error, and without the names of PCs in a public repository', () => {
    expect(commentOn(waiting, null)).toContain(
      'is waiting for another PC to test the change. `pytest` does not pass on the previous PC, even without the change.',
    );
    expect(commentOn(testing, nameOf)).toContain('is testing the change on alpha. `pytest` does not pass on beta,');
    expect(commentOn(testing, nameOf)).not.toMatch(/attempts|libmagic/);
  });
});
