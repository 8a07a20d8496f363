import { expect } from 'vitest';
import type { Environment } from '../../../src/base/process-context.ts';
import { toReportedTask } from '../../../src/daemon/progress-reporter.ts';
import { connectMesh } from '../../../src/daemon/watching/connect-mesh.ts';
import type { KnownPulls } from '../../../src/daemon/watching/known-pulls.ts';
import type { RepositoryName } from '../../../src/forge/names.ts';
import { openForge } from '../../../src/forge/open.ts';
import { baseDigits } from '../../../src/protocol/checks.ts';
import { assign, endAttempt, initialState, type TaskResult } from '../../../src/protocol/state.ts';
import { type CommitId, wallMs } from '../../../src/protocol/values/ids.ts';
import { issueKey } from '../../../src/protocol/values/task-key.ts';
import { type Watch, watchKeyOf } from '../../../src/protocol/watching/watch.ts';
import type { Tester } from '../../../src/view/concerns/answers.ts';
import { RepositoryWatcher } from '../../../src/watch/intake/poll/repository-watcher.ts';
import { readMergePreview } from '../../../src/watch/intake/preview-merge.ts';
import { ProgressComments } from '../../../src/watch/report/progress-comments.ts';
import { CliWorld } from '../../cli/world.ts';
import { name, Setup } from '../../forge/github/setup.ts';
import { pollingForge } from '../../forge/polling.ts';
import { alpha, makeView } from '../../peer/control/fake-service.ts';
import type { FakeIssue, FakeRepository } from '../../support/fake-github/given.ts';
import { git } from '../../support/git/repository.ts';
import { VirtualClock } from '../../watch/intake/virtual-clock.ts';
import { ScriptedMesh } from '../../watch/scripted-mesh.ts';

/** `true` is as an older version has set it. */
export type AutoMerge = boolean | 'any-branch';

/** Tasks count as recent by the real clock. The digests of pull requests depend on the time of day. */
export async function startClock(): Promise<VirtualClock> {
  const clock = new VirtualClock();
  const dayMs = 24 * 3_600_000;
  await clock.pass(Math.floor(Date.now() / dayMs) * dayMs - clock.now());
  return clock;
}

/** The real poller on the forge of `env`, and a mesh whose tasks a test ends by hand. */
export function pollingPc(
  env: Environment,
  name: RepositoryName,
  clock: VirtualClock,
  autoMerge: AutoMerge,
  base?: string,
) {
  const watch: Watch = {
    ...name,
    label: 'peer',
    since: clock.now(),
    bots: [],
    budgetUsd: null,
    autoMerge: autoMerge !== false,
    ...(autoMerge === 'any-branch' && { anyBranch: true }),
    ...(base && { base }),
  };
  const service = new ScriptedMesh(clock.now);
  service.watched = [{ key: watchKeyOf(watch), watch, poller: null, isOurs: true }];
  /** The members that take work or have a test command, by their names. */
  const testers = new Map<string, Tester>();

  /** The task of this issue ends with the pull request `number`. */
  const endIssue = (
    issue: number,
    number: number,
    findings: Pick<TaskResult, 'branch' | 'commit' | 'verified' | 'base'>,
  ): void => {
    const key = issueKey(name, issue);
    const source = { type: 'issue' as const, number: issue, url: 'u', author: 'anna', labels: [] };
    const made = makeView(`Issue ${issue}`, {}, { key, source, repository: { type: 'github', ...name } }, clock.now());
    const view = [...service.views.values()].find(({ task }) => task.body.key === key) ?? made;
    const result = { ...findings, pullRequest: { number, url: 'u', state: 'open' } } as const;
    const state = endAttempt(assign(initialState, alpha, clock.now()), { type: 'done', result }, clock.now());
    service.views.set(view.task.id, { ...view, state });
  };

  const connect = (knownPulls?: KnownPulls) => ({
    ...connectMesh(env, service, () => {}, { knownPulls }),
    listTesters: () => [...testers.values()],
  });

  /** What a peer tells Anna's `peer merge` about this pull request. */
  const previewOf = async (number: number) => {
    const forge = openForge(env, { now: clock.now }).repository(watch);
    const mesh = { ...connect(), listPullStatuses: () => service.pulls() };
    return (await readMergePreview(forge, watch, mesh, { number, login: 'anna' }, clock.now)) ?? expect.unreachable();
  };

  /** A peer that has just started on the PC of this name. Returns its poll, which takes 30 seconds. */
  const start = (pc: string, knownPulls?: KnownPulls) => {
    const watcher = new RepositoryWatcher(
      watch,
      pollingForge(env, clock.now).repository(watch),
      connect(knownPulls),
      clock.now,
      () => {},
    );
    const comments = new ProgressComments(
      openForge(env, { isUnattended: true, now: clock.now }),
      clock,
      wallMs(0),
      () => true,
    );
    return async (pauseMs = 30_000): Promise<void> => {
      await watcher.poll();
      await comments.report(
        watch,
        [...service.views.values()].map((view) => toReportedTask(view)),
        () => pc,
      );
      await clock.pass(pauseMs);
    };
  };
  const submitted = () =>
    service.commands.flatMap((command) => (command.type === 'submit' ? command.draft.source : []));
  return { watch, service, testers, clock, endIssue, previewOf, start, submitted };
}

/** A polling PC, and a repository on the fake GitHub. `anna` may write. */
export async function watchedMesh(
  issues: readonly FakeIssue[],
  base?: string,
  autoMerge: AutoMerge = false,
  rules: Partial<FakeRepository> = {},
) {
  const world = new CliWorld();
  const clock = await startClock();
  const setup = await Setup.start({ issues, people: { anna: 'write' }, ...rules }, undefined, clock.now);
  const { github, bare } = setup;
  const pc = pollingPc(world.context(setup.env()).env, name, clock, autoMerge, base);
  if (base !== undefined) git(bare, 'branch', base, 'main');
  const commit = git(bare, 'commit-tree', 'main^{tree}', '-p', 'main', '-m', 'work') as CommitId;
  const tip = (): string => git(bare, 'rev-parse', base ?? 'main').slice(0, baseDigits);

  /** The task of this issue ends with a pull request. Returns its number. */
  const publish = (issue: number, body = '', verified?: boolean): number => {
    const branch = `peer/issue-${issue}`;
    git(bare, 'update-ref', `refs/heads/${branch}`, commit);
    const number = github.openPull({ title: 'Work', body, head: branch, base: base ?? 'main', author: 'mesh-bot' });
    pc.endIssue(issue, number, { branch, commit, verified, base: tip() });
    return number;
  };

  const end = async (): Promise<void> => {
    world[Symbol.dispose]();
    await setup[Symbol.asyncDispose]();
  };
  return { ...pc, github, forge: setup.repository(), bare, commit, tip, publish, [Symbol.asyncDispose]: end };
}
