/** The events of a task's pull request: which workflows they start, and what expressions see of them. */
import { passesFilter } from '../../../base/text/workflow-filter.ts';
import { formatRepository } from '../../../protocol/task/repository.ts';
import type { RunnerValues } from '../../pipeline.ts';
import { isMapping, secret, Unknown, unknown, type Values } from './expression.ts';
import type { Trigger } from './syntax.ts';
import type { WorkflowSource } from './workflow.ts';

const taskBranch = 'peer/issue-1';

/** Returns the contexts of each run that a pull request starts. Its branch is pushed, so that can start a run too. */
export function findRuns(triggers: Readonly<Record<string, Trigger>>, source: WorkflowSource): readonly Values[] {
  const { pull_request: pullRequest, push } = triggers;
  const passes = (trigger: Trigger, branch: string): boolean =>
    passesFilter([branch], trigger.branches, trigger['branches-ignore']) !== false &&
    (source.changedPaths === null ||
      passesFilter(source.changedPaths, trigger.paths, trigger['paths-ignore']) !== false);
  const isOpened = pullRequest?.types?.some((type) => type === 'opened' || type === 'synchronize') ?? true;
  const isForTagsOnly = (push?.tags ?? push?.['tags-ignore']) && !(push?.branches ?? push?.['branches-ignore']);
  return [
    ...(pullRequest && isOpened && passes(pullRequest, source.baseBranch) ? [describePullRequest(source)] : []),
    ...(push && !isForTagsOnly && passes(push, taskBranch) ? [describePush()] : []),
  ].map((event) => createContexts(merge(event, describeRepository(source))));
}

const author = 'contributor';

/** A repository without a forge has no name, so a condition on it stays open. */
const fullNameOf = ({ repository }: Pick<WorkflowSource, 'repository'>) =>
  repository.type === 'github' ? formatRepository(repository) : unknown;

function describeRepository(source: WorkflowSource): Values {
  const fullName = fullNameOf(source);
  const [owner = unknown, name = unknown] = fullName instanceof Unknown ? [] : fullName.split('/');
  const repository = {
    full_name: fullName,
    name,
    default_branch: source.defaultBranch ?? source.baseBranch,
    '*': unknown,
  };
  return { repository: fullName, repository_owner: owner, event: { repository } };
}

const describePullRequest = ({ baseBranch, repository }: WorkflowSource): Values => ({
  event_name: 'pull_request',
  ref: 'refs/pull/1/merge',
  ref_name: '1/merge',
  base_ref: baseBranch,
  head_ref: taskBranch,
  event: {
    action: 'opened',
    number: unknown,
    pull_request: {
      draft: false,
      merged: false,
      labels: [],
      user: { login: author, '*': unknown },
      base: { ref: baseBranch, '*': unknown },
      head: {
        ref: taskBranch,
        repo: { fork: false, full_name: fullNameOf({ repository }), '*': unknown },
        '*': unknown,
      },
      '*': unknown,
    },
  },
});

const describePush = (): Values => ({
  event_name: 'push',
  ref: `refs/heads/${taskBranch}`,
  ref_name: taskBranch,
  base_ref: '',
  head_ref: '',
  event: {
    ref: `refs/heads/${taskBranch}`,
    before: unknown,
    after: unknown,
    head_commit: { message: '', '*': unknown },
  },
});

const createContexts = (event: Values): Values => ({
  ...toForgeContexts({ ...event, actor: author, ref_type: 'branch', token: secret, '*': unknown }),
  runner: { os: 'Linux', arch: process.arch.toUpperCase(), debug: '', '*': unknown },
  job: { status: 'success', '*': unknown },
  steps: {},
  needs: { '*': { result: 'success', outputs: unknown } },
  env: {},
  inputs: {},
  matrix: {},
  secrets: secret,
  vars: unknown,
  strategy: unknown,
});

const toForgeContexts = (github: Values): Values => ({ github, gitea: github, forgejo: github });

const merge = (values: unknown, more: Values): Values => ({
  ...(isMapping(values) && values),
  ...Object.fromEntries(
    Object.entries(more).map(([key, value]) => [
      key,
      isMapping(value) && isMapping(values) ? merge(values[key], value) : value,
    ]),
  ),
});

export const withForgeValues = (contexts: Values, more: Values): Values => ({
  ...contexts,
  ...toForgeContexts(merge(contexts.github, more)),
});

export function withRunner(contexts: Values, { workspace, temp, head, base }: RunnerValues): Values {
  const isPush = isMapping(contexts.github) && contexts.github.event_name === 'push';
  const event = isPush ? { before: base, after: head } : { pull_request: { head: { sha: head }, base: { sha: base } } };
  return {
    ...withForgeValues(contexts, { sha: head, workspace, event, event_path: `${temp}/event.json` }),
    runner: merge(contexts.runner, { temp }),
  };
}

export const withoutUnknowns = (values: Values): Values =>
  JSON.parse(JSON.stringify(values, (_, value) => (value instanceof Unknown ? undefined : value)));

export const formatEvent = (contexts: Values): string => JSON.stringify(merge(contexts.github, {}).event);

/** The runner mirrors each text of these two contexts in a variable: `github.base_ref` is `GITHUB_BASE_REF`. */
export const listRunnerVariables = (contexts: Values): Record<string, string> =>
  Object.fromEntries([
    ['GITHUB_ACTIONS', 'true'],
    ...['github', 'runner'].flatMap((name) =>
      Object.entries(merge(contexts[name], {}))
        .filter(([, value]) => typeof value === 'string')
        .map(([key, value]) => [`${name}_${key}`.toUpperCase(), value]),
    ),
  ]);
