import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { formatVerdictSection, toCheckRows } from '../../src/agents/testing/verdict-text.ts';
import type { Context } from '../../src/cli/context.ts';
import { createTextPrinter } from '../../src/cli/follow/follow-printers.ts';
import { describeGroups } from '../../src/cli/output/describe-groups.ts';
import { describeTask } from '../../src/cli/output/describe-task.ts';
import { describeTasks } from '../../src/cli/output/describe-tasks.ts';
import { initialState, reduceScreen } from '../../src/cli/screen/model.ts';
import { plainText } from '../../src/cli/screen/terminal/text.ts';
import { renderScreen } from '../../src/cli/screen/view.ts';
import { newsOf } from '../../src/daemon/notify/notice.ts';
import { taskJson } from '../../src/peer/control/json.ts';
import { createVerdict } from '../../src/project/judge/verdict.ts';
import { groupWork } from '../../src/view/groups.ts';
import { reportOn } from '../../src/view/report/report.ts';
import type { PullJson, TaskJson } from '../../src/view/task-json.ts';
import { foldChecks } from '../../src/view/text/checks/check-text.ts';
import { piecesOfWork } from '../../src/view/work.ts';
import { describeHead } from '../../src/watch/report/head-text.ts';
import { firstTask, five, others, phaseAt, workerOf } from '../peer/core/support.ts';
import { endlessAgent } from '../sim/pc/script.ts';
import { World } from '../sim/world.ts';
import { morningStatus } from './morning.ts';
import { finishedWith, listMissingFacts, verdicts } from './results.ts';
import { at, commit, failed, followUp, pushed, step } from './steps.ts';

const nowMs = Date.parse(at(9));
const morning = morningStatus(nowMs);
const nameOf = () => 'pc';
const workOf = (task: TaskJson) => piecesOfWork([task])[0] ?? expect.unreachable();
const groupOf = (...tasks: TaskJson[]) => groupWork(piecesOfWork(tasks), nowMs)[0]?.name;

function screenOf(columns: number, rows: number, keys: readonly string[] = [], tasks = morning.tasks): string {
  const start = initialState({ ...morning, tasks }, { columns, rows }, nowMs);
  const state = keys.reduce((before, key) => reduceScreen(before, { type: 'key', key }), start);
  return renderScreen(state).map(plainText).join('\n');
}

test('every text shows the checks, the failing tests and the proof of the verdict', async () => {
  await fc.assert(
    fc.property(verdicts, (verdict) => {
      const task = finishedWith(verdict);
      const texts = {
        task: describeTask(task, nameOf, null, [task]),
        screen: screenOf(300, 200, ['enter'], [task]),
        pull: formatVerdictSection(verdict, commit(1), { type: 'github', owner: 'acme', name: 'shop' }) ?? '',
        pullByPoller: describeHead(workOf(task).head ?? expect.unreachable(), workOf(task).concerns),
      };
      for (const [place, text] of Object.entries(texts)) expect(listMissingFacts(verdict, text), place).toEqual([]);
      const lines: string[] = [];
      createTextPrinter({ columns: null, out: (line: string): void => void lines.push(line) } as Context)(task, nameOf);
      expect(listMissingFacts(verdict, lines.join(), foldChecks(toCheckRows(verdict)).shown)).toEqual([]);
    }),
    { numRuns: 20 },
  );
});

test('the evidence names a file that no test covers', () => {
  const work = workOf(finishedWith(createVerdict('not-run', { untestedPaths: ['count.rb'] })));
  expect(reportOn({ work }, nameOf, nowMs)).toContainEqual(
    expect.objectContaining({
      topic: 'evidence',
      text: '1111111111: partly tested: the tests pass, but none were found for `count.rb`',
    }),
  );
});

test('a verified result says what it leaves open, and nobody is told to merge before that is checked', () => {
  const tests = { name: 'npm test', folder: '', result: 'passed', passedCount: 3 } as const;
  const build = {
    name: 'npm run build',
    folder: '',
    result: 'not-run',
    cause: { code: 'download', subject: '' },
  } as const;
  const unbuilt = finishedWith(createVerdict('passed', { checks: [tests, build] }));
  expect(describeGroups([unbuilt], nameOf, nowMs, 120)).toContain('`npm run build` not run · verified');
  expect(describeTask(unbuilt, nameOf, null, [unbuilt])).toContain('its tests pass, but not every check has run');
  const unproven = finishedWith(createVerdict('passed', { checks: [tests], proof: 'passes-without' }));
  expect(describeTask(unproven, nameOf, null, [unproven])).toMatch(/^to do +No test shows.*^next +After that, merge/ms);
});

test('a `--verify` command that still fails is not called an old failure', () => {
  const problem = { code: 'fails-on-base', subject: 'make check' } as const;
  const checks = [{ name: 'make check', folder: '', result: 'fails-on-base' } as const];
  const task = finishedWith(createVerdict('failed', { problem, checks }));
  expect(describeTasks([task], nameOf, nowMs)).toContain('done, no new failures');
  expect(describeTasks([{ ...task, hasVerifyCommand: true }], nameOf, nowMs)).toContain('draft: not ready');
});

describe('a morning of 15 results', () => {
  test.each([
    ['80×24 with one scroll', () => `${screenOf(80, 24)}\n${screenOf(80, 24, ['pagedown'])}`],
    ['160×50', () => screenOf(160, 50)],
    ['80 columns, printed', () => describeGroups(morning.tasks, nameOf, nowMs, 80)],
  ])('shows all, and the six special ones, at %s', (_, render) => {
    const text = render();
    expect(new Set(text.match(/PR #\d+/g)).size).toBe(15);
    expect(text).toMatch(/Needs you 1.*\n.*PR #106 · not ready/);
    expect(text).toMatch(/PR #110 · \+149 −1 · base moved(?!.*verified)/);
    expect(text).toContain('PR #103 · changes dependencies');
    expect(text).toMatch(
      /Merging 3.*\n.*#108 · next to merge.*\n.*#102 · number 2 in line.*\n.*#113 · number 3 in line/,
    );
    expect(text).not.toMatch(/PR #[^│\n]*…/);
  });

  test('has whole titles in a wide terminal', () => {
    const text = screenOf(160, 50);
    for (const { title } of morning.tasks) expect(text).toContain(title);
  });

  test('is filtered by what the rows say, and the details start with the report', () => {
    const details = screenOf(80, 24, [...'/dependencies', 'enter', 'enter']);
    const labels = details.match(/(?<=^ )\w+/gm);
    expect(labels?.slice(0, 5)).toEqual(['summary', 'head', 'changes', 'cost', 'next']);
    expect(details).toMatch(/dependencies, in `package.json`.*History/s);
  });
});

test.each<[Partial<PullJson>, Partial<TaskJson> | null, string]>([
  [{ placeInLine: 1 }, { state: 'assigned' }, 'merging'],
  [{ placeInLine: 1 }, failed, 'person'],
  [{ placeInLine: 1, unknownSince: at(2) }, null, 'waiting'],
  [{ placeInLine: 1 }, pushed(2, true), 'merging'],
  [{ placeInLine: 1, checks: 'failed' }, null, 'merging'],
  [{ merge: 'turn' }, null, 'merging'],
  [{ mergeReason: 'edited-tests' }, null, 'review'],
  [{ mergeReason: 'edited-tests', mergeApproved: true }, null, 'person'],
  [{ mergeReason: 'checks-running', mergeApproved: true, placeInLine: 1 }, null, 'merging'],
  [{ merge: 'person', review: 'approved' }, null, 'review'],
])('a pull request with %o and the repair %o is listed under %s', (pull, repair, group) => {
  const repairs = repair ? [followUp(`conflict:${commit(1)}`, 2, repair)] : [];
  expect(groupOf(step('Fix it', 1, pushed(1, true, pull)), ...repairs)).toBe(group);
});

test('the repair of approved work is no news', () => {
  const repair = followUp(`checks:${commit(1)}`, 2, pushed(2, true));
  const [work] = piecesOfWork([step('Fix it', 1, pushed(1, false, { placeInLine: 1 })), repair]);
  expect(newsOf(work ?? expect.unreachable())).toBeNull();
});

test('a row names a conflict once', () => {
  const pull = { base: 'another', merge: 'conflict', mergeReason: 'repair-waits' } as const;
  expect(describeGroups([step('Fix it', 1, pushed(1, true, pull))], nameOf, nowMs, null)).toMatch(
    /PR #2 · conflict waits in line$/m,
  );
});

describe('a result opens with', () => {
  const messagesOf = (...tasks: TaskJson[]) =>
    reportOn({ work: piecesOfWork(tasks)[0] ?? expect.unreachable() }, nameOf, nowMs).flatMap(({ topic, text }) =>
      topic === 'message' ? text : [],
    );
  const opening = step('Fix it', 1, { ...pushed(1, true), summary: 'Adds a cart.' });

  test('what the whole change does, also after a repair or a request', () => {
    const repair = followUp(`conflict:${commit(1)}`, 2, { ...pushed(2, true), summary: 'I merged main.' });
    const request = followUp('review:5', 3, { ...pushed(3, true), summary: 'Renamed it.' });
    const repairs = expect.stringContaining('I merged main.');
    expect(messagesOf(opening, repair)).toEqual(['Adds a cart.', repairs]);
    expect(messagesOf(opening, repair, request)).toEqual(['Adds a cart.', 'Renamed it.', repairs]);
  });

  test("the agent's last words if the checks still fail", () => {
    const task = finishedWith(createVerdict('failed', { lastWords: 'I give up.' }), { summary: 'All done!' });
    expect(messagesOf(task)).toEqual(['I give up.', 'All done!']);
  });

  test('its description, the last message, one line of checks and its files, and `peer task` leaves out the scheduling', () => {
    const checks = [{ name: 'npm test', folder: '', result: 'passed', passedCount: 212 } as const];
    const changedFiles = { paths: ['cart.js', 'cart.test.js'], count: 3 };
    const done = finishedWith(createVerdict('passed', { checks, proof: 'fails-without', changedFiles }), {
      summary: 'Done!',
    });
    const task = {
      ...done,
      result: done.result && { ...done.result, details: { ...done.result.details, description: 'Adds a cart.' } },
    };
    const text = describeTask(task, nameOf, null, [task], false);
    expect(text.split('\n').slice(3, 11)).toEqual([
      'What it does:',
      '| Adds a cart.',
      '',
      'The agent’s last message:',
      '| Done!',
      '',
      'head       1111111111: verified: its checks pass · 212 tests · new tests cover the change',
      'files      cart.js, cart.test.js, and 1 more',
    ]);
    expect(text).not.toMatch(/ATTEMPT|assigned|submitted|specialty/);
  });

  test('no log on the live screen, if it is verified', () => {
    const showsLog = (task: TaskJson): boolean => {
      const first = initialState({ ...morning, tasks: [task] }, { columns: 160, rows: 50 }, nowMs);
      const start = reduceScreen(first, { type: 'key', key: 'down' });
      const state = reduceScreen(start, {
        type: 'log',
        task: task.id,
        attempt: 1,
        text: 'AssertionError\n',
        isStart: true,
      });
      return renderScreen(state).map(plainText).join().includes('AssertionError');
    };
    expect((['passed', 'failed'] as const).map((type) => showsLog(finishedWith(createVerdict(type))))).toEqual([
      false,
      true,
    ]);
  });
});

test('a queued repair names its pull request, also in a pipe', () => {
  const repair = followUp(`conflict:${commit(1)}`, 2, { waiting: { type: 'declined', declined: [] } });
  expect(describeGroups([step('Fix it', 1, pushed(1, true)), repair], nameOf, nowMs, null)).toContain(
    'PR #2 · conflict waits for a PC',
  );
});

test('a failover between two PCs needs nobody, and is in the history', () => {
  const world = new World(five.slice(0, 2), { agent: endlessAgent });
  const id = firstTask(world);
  world.runFor(1_000);
  const worker = workerOf(world, id);
  const [survivor = ''] = others(world, worker);
  const read = () => taskJson(world.task(survivor, id) ?? expect.unreachable());
  world.kill(worker);
  const groups = new Set<string | undefined>();
  const hasResumed = (): boolean => {
    groups.add(groupOf(read()));
    return read().attempt === 2 && phaseAt(world, survivor, id) === 'assigned';
  };
  world.until('the second attempt', hasResumed, 60_000);
  expect([...groups].toSorted()).toEqual(['waiting', 'working']);
  // A PC that has restarted meanwhile lacks the events.
  for (const task of [read(), { ...read(), history: [] }])
    expect(describeTask(task, nameOf).match(/(?<=lost +)attempt 1|(?<=assigned +)attempt 2/g)).toEqual([
      'attempt 1',
      'attempt 2',
    ]);
});

test.each<Partial<TaskJson>>([failed, { ...failed, question: 'Which?' }, pushed(1, false), pushed(1, true)])(
  'every hint names the issue if that finds the task: %o',
  (end) => {
    const task = step('Fix it', 1, { ...end, reference: '1' });
    const texts = [
      describeTask(task, nameOf, null, [task]),
      describeGroups([task], nameOf, nowMs, 100),
      newsOf(workOf(task))?.detail,
    ].join('\n');
    expect(texts).toMatch(/`peer \w+ 1[ `]/);
    expect(texts).not.toMatch(/`peer \w+ [0-9a-f]{8}/);
  },
);

test('nothing waits for you while the mesh resolves a conflict that the last poll has reported', () => {
  const opened = step('Fix it', 1, pushed(1, true, { merge: 'conflict', mergeReason: 'conflict' }));
  const repair = followUp(`conflict:${commit(1)}`, 2, { state: 'assigned' });
  const show = (...tasks: TaskJson[]) =>
    describeTask(opened, nameOf, null, tasks) + describeTasks(tasks, nameOf, nowMs);
  expect(show(opened)).toContain('waits for you');
  expect(show(opened, repair)).toContain('resolving a conflict');
  expect(show(opened, repair)).not.toContain('waits for you');
});

test('`peer tasks` counts the rechecks and conflict repairs that are over, and lists those that run or have failed', () => {
  const history = [
    step('Fix it', 1, pushed(1, true)),
    followUp(`recheck:${commit(1)}-a`, 2, pushed(1, true)),
    followUp(`conflict:${commit(1)}`, 3, pushed(2, true)),
  ];
  const list = (...tasks: TaskJson[]) => describeTasks(tasks, nameOf, nowMs);
  expect(list(...history)).not.toMatch(/recheck 2|conflict 3/);
  expect(list(...history)).toContain('2 rechecks and conflict repairs are not shown.');
  for (const end of [failed, {}])
    expect(list(...history, followUp(`conflict:${commit(2)}`, 4, end))).toContain('conflict 4');
  // Somebody else's pull request may have had nothing else.
  expect(list(...history.slice(1, 2))).toContain('recheck 2');
});

test.each([false, true])(
  'a task that waits for a GPU says what to do if `allowDevices` is set (watch: %s)',
  (isByWatch) => {
    const why = { code: 'requires' as const, missing: ['gpu'], ...(isByWatch && { isByWatch }) };
    const declined = [{ why, until: null, count: 1, names: ['desktop'] }];
    const task = step('Fix it', 1, { requires: ['gpu'], waiting: { type: 'declined', declined } });
    expect(describeTask(task, nameOf)).toMatch(
      /If `allowDevices` is set already, `peer doctor`.* Otherwise, start a peer/,
    );
    if (!isByWatch) expect(describeTask(task, nameOf)).toContain('`peer start` (`peer restart` if it runs already)');
  },
);
