import { expect } from 'vitest';
import { formatSection } from '../../../src/forge/text/description.ts';
import type { TaskState } from '../../../src/protocol/state.ts';
import { assign, endAttempt, initialState, isTerminal, type TaskResult } from '../../../src/protocol/state.ts';
import { toTextEvents } from '../../../src/protocol/stored/texts.ts';
import type { CommitId } from '../../../src/protocol/values/ids.ts';
import { alpha } from '../../peer/control/fake-service.ts';
import type { FakeRepository } from '../../support/fake-github/given.ts';
import { git } from '../../support/git/repository.ts';
import { type AutoMerge, type pollingPc, watchedMesh } from './polling-pc.ts';

export const branch = 'peer/issue-7';

/** Issue 7 has a verified pull request. `main` requires the check `test`, but the mesh's token may bypass all rules. */
export async function startWithPull(rules: Partial<FakeRepository> = {}, autoMerge: AutoMerge = true) {
  const mesh = await watchedMesh([{ number: 7, title: 'Fix it' }], undefined, autoMerge, {
    requiredChecks: ['test'],
    mayBypass: true,
    ...rules,
  });
  const body = formatSection({ commit: mesh.commit, verdict: 'passed', text: 'Verified.' });
  return follow(mesh, mesh.publish(7, body, true), branch);
}

export const updateBranch = 'renovate/left-pad';

/** A bot has opened a pull request, which the mesh has never seen. `main` has no rules. */
export async function startWithOthersPull(
  autoMerge: AutoMerge = false,
  rules: Partial<FakeRepository> = {},
  author = 'renovate[bot]',
) {
  const mesh = await watchedMesh([], undefined, autoMerge, { requiredChecks: [], ...rules });
  git(mesh.bare, 'update-ref', `refs/heads/${updateBranch}`, mesh.commit);
  const pull = {
    title: 'Update left-pad',
    body: 'My text.',
    head: updateBranch,
    base: 'main',
    author,
  };
  return follow(mesh, mesh.github.openPull(pull), updateBranch);
}

async function follow(mesh: Awaited<ReturnType<typeof watchedMesh>>, number: number, branch: string) {
  const { github, bare, clock } = mesh;
  const head = () => git(bare, 'rev-parse', branch) as CommitId;
  const pull = () => github.pulls()[0] ?? expect.unreachable();
  return {
    ...mesh,
    ...(await startPolling(mesh, { number, branch, head, pull, tip: mesh.tip })),
    said: () => github.comments(number).map(({ body }) => body),
    push: (to: string) =>
      git(bare, 'update-ref', `refs/heads/${to}`, git(bare, 'commit-tree', 'main^{tree}', '-p', to, '-m', 'more')),
    passCi: () => github.discussion().check(head(), [{ name: 'test', step: 'Run', log: '', conclusion: 'success' }]),
    approve: (author = 'anna', commit = head()) =>
      github.discussion().review({ pull: number, author, state: 'APPROVED', body: '', commit }),
    /** Comments a second later, and returns the id. */
    async say(body: string, by = 'anna', place = number) {
      // The fake notices a push when it is asked.
      github.pulls();
      await clock.pass(1_000);
      return github.comment(place, by, body);
    },
    notices: () => github.comments(number).flatMap(({ author, body }) => (author === 'mesh-bot' ? body : [])),
  };
}

interface OpenPull<Pull> {
  readonly number: number;
  readonly branch: string;
  readonly head: () => CommitId;
  readonly pull: () => Pull;
  /** The tip of the base branch, as a result names it. */
  readonly tip: () => string;
}

/** Returns what a test does with the mesh, whichever forge has the pull request. */
export async function startPolling<Pull extends { readonly state: string }>(
  pc: ReturnType<typeof pollingPc>,
  { number, branch, head, pull, tip }: OpenPull<Pull>,
) {
  const { service, clock } = pc;
  const poll = pc.start('alpha');
  await clock.pass(1_000);
  const openTask = () => service.tasks().find(({ state }) => !isTerminal(state));
  const lastStatus = () =>
    service.commands
      .flatMap((command) => (command.type === 'pulls' ? command.pulls : []))
      .findLast((status) => status.number === number);
  return {
    number,
    head,
    pull,
    poll,
    lastStatus,
    preview: () => pc.previewOf(number),
    openStep: () => openTask()?.task.body,
    waitsFor: () => service.tasks()[0]?.pull?.waitsFor,
    /** Like `settle`, with the exact reason. */
    async reason() {
      if ((await this.settle()) === 'merged') return 'merged';
      return lastStatus()?.reason;
    },
    /** Polls, and returns `merged`, or the `wire` value of the reason in `mergeTable`. */
    async settle() {
      for (const _ of ['act', 'see']) await poll();
      return pull().state === 'merged' ? 'merged' : lastStatus()?.merge;
    },
    /** Ends the open task. By default, it has checked the head with the tip of main. `digest` is that of its test commands. */
    endStep(
      findings: Partial<TaskResult> = {},
      summary = '',
      notes?: TaskState['notes'],
      digest?: number,
      worker = alpha,
    ) {
      const pullRequest = { number, url: 'u', state: 'open' } as const;
      const result = { branch, commit: head(), pullRequest, verified: true, base: tip(), ...findings };
      const state = endAttempt(
        assign(initialState, worker, clock.now()),
        { type: 'done', result, digest },
        clock.now(),
      );
      const story = toTextEvents({ text: summary }, { at: clock.now(), by: worker, attempt: 1 });
      service.change({ ...(openTask() ?? expect.unreachable()), state: { ...state, ...(notes && { notes }) }, story });
    },
  };
}
