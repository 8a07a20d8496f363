// @module-tag slow

/** Three real cores live through three months, with the real rules for labels and the real ledger of costs. */
import { expect, test } from 'vitest';
import { emptyLedger, listCosts, updateLedger } from '../../../src/daemon/costs/ledger.ts';
import { connectMesh } from '../../../src/daemon/watching/connect-mesh.ts';
import type { IssueEvent } from '../../../src/forge/tracker.ts';
import type { View } from '../../../src/peer/core/view.ts';
import type { PeerService } from '../../../src/peer/service.ts';
import { isTerminal } from '../../../src/protocol/state.ts';
import type { Draft } from '../../../src/protocol/task/draft.ts';
import { type TaskKey, wallMs } from '../../../src/protocol/values/ids.ts';
import { isRecheck, issueKey, parseIssueKey, pullKey } from '../../../src/protocol/values/task-key.ts';
import { watchKeyOf } from '../../../src/protocol/watching/watch.ts';
import { dayText } from '../../../src/view/costs.ts';
import type { Command } from '../../../src/watch/commands/command.ts';
import { findHorizon } from '../../../src/watch/commands/horizon.ts';
import { roundsOf } from '../../../src/watch/mesh/mesh-tasks.ts';
import { type AgentScript, someCommit } from '../../sim/pc/script.ts';
import { World } from '../../sim/world.ts';
import { isLongRun, leftToLongRun } from '../../support/vitest/long-run.ts';
import { onIssue, person, watch } from '../intake/decide/desk.ts';

const dayMs = 24 * 3_600_000;
const [days, issuesPerDay, rechecksPerIssue] = [91, 100, 3];
const [issueUsd, followUpUsd] = [1, 0.25];
const repository = { type: 'github', owner: watch.owner, name: watch.name } as const;
const names = ['desktop', 'laptop', 'late'] as const;
type Name = (typeof names)[number];

/** The laptop misses a day, a weekend and a week, which the others remember. The third PC joins when they have forgotten much. */
const isOn = (name: Name, day: number): boolean =>
  ({ desktop: true, laptop: ![9, 20, 21, 22].includes(day) && (day < 50 || day > 56), late: day >= 80 })[name];

/** Of ten pull requests, seven are merged on the next day, two are closed then, and one stays open. */
const fateOf = (issue: number) => (issue % 10 < 7 ? 'merged' : issue % 10 < 9 ? 'closed' : 'open');
const pullOf = (issue: number): number => 100_000 + issue;

class Months {
  /** The number of agents that each issue got, and the true costs by day. */
  readonly agentsByIssue = new Map<number, number>();
  readonly usdByDay = new Map<string, number>();
  readonly #labels: IssueEvent[] = [];
  readonly #ledgers = new Map<Name, typeof emptyLedger>();

  readonly #agent: AgentScript = ({ task: { body } }) => {
    const issue = parseIssueKey(body.key)?.number;
    const costUsd = isRecheck(body) ? null : issue === undefined ? followUpUsd : issueUsd;
    const day = dayText(this.#now());
    if (issue !== undefined) this.agentsByIssue.set(issue, (this.agentsByIssue.get(issue) ?? 0) + 1);
    this.usdByDay.set(day, (this.usdByDay.get(day) ?? 0) + (costUsd ?? 0));
    const pullRequest = { number: pullOf(issue ?? 0), url: 'https://forge.test', state: 'open' } as const;
    const pushed = { branch: 'peer/x', commit: someCommit, pullRequest };
    const result = issue === undefined ? ({ ...pushed, pullRequest: null, nothingToDo: true } as const) : pushed;
    return [[100, { type: 'done', result, costUsd }]];
  };

  readonly #world: World = new World(
    names.map((name) => ({ name, capacity: 16, later: !isOn(name, 0) })),
    // A PC that is switched off is not waited for.
    { agent: this.#agent, recording: false, timing: { electorateRepairDelayMs: 1_000 } },
  );

  #now = () => this.#world.wallMs('desktop');

  #view = (name: Name): View => this.#world.view(name) as View;

  async live(day: number): Promise<void> {
    const world = this.#world;
    // Every five days, the poller restarts, and reads all labels of the last two weeks again.
    const restarts = day % 5 === 4;
    if (restarts) world.exit('desktop');
    for (const name of names) {
      if (isOn(name, day) && !world.isUp(name)) world.start(name);
      if (!isOn(name, day) && world.isUp(name)) world.exit(name);
    }
    world.runFor(6_000);
    const issues = Array.from({ length: issuesPerDay }, (_, index) => day * issuesPerDay + index + 1);
    if (day > 0) this.#endPulls(issues.map((issue) => issue - issuesPerDay));
    const label = { type: 'labeled', label: watch.label, by: person('anna'), at: this.#now() } as const;
    this.#labels.push(...issues.map((issue) => ({ ...label, id: `${issue}`, issue })));
    await this.#poll(restarts ? this.#labels : this.#labels.slice(-issuesPerDay));
    this.#work(issues.map((issue) => pullKey(repository, issue, { kind: 'review', id: '1' })));
    for (let id = 0; id < rechecksPerIssue; id += 1)
      this.#work(issues.map((issue) => pullKey(repository, issue, { kind: 'recheck', id: `${id}` })));
    world.leap(dayMs - (this.#now() % dayMs) + 9 * 3_600_000);
    world.runFor(5_000);
    for (const name of names.filter((one) => world.isUp(one)))
      this.#ledgers.set(name, updateLedger(this.#ledgers.get(name) ?? emptyLedger, this.#view(name), this.#now()));
  }

  costsOf = (name: Name) => listCosts(this.#ledgers.get(name) ?? emptyLedger, this.#view(name), this.#now());

  async #poll(events: readonly IssueEvent[]): Promise<void> {
    const service = { view: () => this.#view('desktop') } as PeerService;
    const mesh = connectMesh({}, service, () => {});
    const now = this.#now();
    const horizon = findHorizon({ since: wallMs(0) }, now, mesh.view().forgottenUntil());
    const started: Command[] = [];
    for (const event of events) {
      const facts = { number: event.issue, now, horizon, rounds: roundsOf(mesh, issueKey(repository, event.issue)) };
      for (const action of (await onIssue([event], facts)).actions)
        if (action.type === 'start') started.push(action.command);
    }
    const toDraft = ({ issue, at }: Command): Partial<Draft> => {
      const trigger = { event: 'label', by: 'owner', at } as const;
      const source = { type: 'issue', number: issue, url: 'https://forge.test', author: 'ann', labels: [] } as const;
      return { key: issueKey(repository, issue), repository, source: { ...source, labels: [], trigger } };
    };
    this.#run(started.map(toDraft));
  }

  #endPulls(issues: readonly number[]): void {
    const common = { repository: watchKeyOf(watch), checks: null, review: null, isStopped: false, at: this.#now() };
    const pulls = issues.map((issue) => ({ ...common, number: pullOf(issue), state: fateOf(issue) }) as const);
    this.#world.command('desktop', { type: 'pulls', pulls });
  }

  #work(keys: readonly TaskKey[]): void {
    this.#run(keys.map((key) => ({ key })));
  }

  #run(drafts: readonly Partial<Draft>[]): void {
    for (const draft of drafts) {
      this.#world.submit('desktop', draft);
      this.#world.runFor(20);
    }
    const isBusy = () => this.#world.tasks('desktop').some(({ state }) => !isTerminal(state));
    do this.#world.runFor(1_000);
    while (isBusy());
  }
}

test('in three months no finished issue starts again, and the costs and outcomes of each PC are right', {
  timeout: 1_800_000,
}, async ({ skip }) => {
  skip(!isLongRun, leftToLongRun);
  const months = new Months();
  for (let day = 0; day < days; day += 1) await months.live(day);

  expect(months.agentsByIssue.size).toBe(days * issuesPerDay);
  expect([...months.agentsByIssue].filter(([, agents]) => agents !== 1)).toEqual([]);
  for (const name of names) {
    const { costs, knownFrom = '', outcomes = [], outcomesFrom = '' } = months.costsOf(name);
    const knownDays = [...months.usdByDay].filter(([day]) => day >= knownFrom);
    // The mesh remembers about eleven days.
    if (name === 'late') expect(knownDays.length).toBeGreaterThanOrEqual(20);
    else expect(knownFrom, name).toBe('');
    expect(outcomesFrom, name).toBe(knownFrom);
    for (const [day, usd] of knownDays) {
      const rows = costs.filter((row) => row.day === day);
      const sumOf = (field: 'costUsd' | 'runs'): number => rows.reduce((sum, row) => sum + (row[field] ?? 0), 0);
      expect([sumOf('costUsd'), sumOf('runs')], `${name} on ${day}`).toEqual([usd, 2 * issuesPerDay]);
      const countOf = (state: 'merged' | 'closed' | 'open' | 'unknown'): number =>
        outcomes.reduce((sum, row) => sum + (row.day === day ? row[state] : 0), 0);
      const counts = [countOf('merged'), countOf('closed'), countOf('open') + countOf('unknown')];
      expect(counts, `${name} on ${day}`).toEqual(day === knownDays.at(-1)?.[0] ? [0, 0, 100] : [70, 20, 10]);
    }
  }
});
