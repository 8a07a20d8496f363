/** The events of a task's pull request: which workflows they start, and what expressions see of them. */
import { secret, unknown, type Values } from './expression.ts';
import type { Trigger } from './syntax.ts';
import type { WorkflowSource } from './workflow.ts';

const taskBranch = 'peer/issue-1';

/** Returns the contexts of each run that a pull request starts. Its branch is pushed, so that can start a run too. */
export function findRuns(triggers: Readonly<Record<string, Trigger>>, source: WorkflowSource): readonly Values[] {
  const { pull_request: pullRequest, push } = triggers;
  const passes = (trigger: Trigger, branch: string): boolean =>
    passesFilter([branch], trigger.branches, trigger['branches-ignore']) &&
    (source.changedPaths === null || passesFilter(source.changedPaths, trigger.paths, trigger['paths-ignore']));
  const isOpened = pullRequest?.types?.some((type) => type === 'opened' || type === 'synchronize') ?? true;
  const isForTagsOnly = (push?.tags ?? push?.['tags-ignore']) && !(push?.branches ?? push?.['branches-ignore']);
  return [
    ...(pullRequest && isOpened && passes(pullRequest, source.baseBranch) ? [describePullRequest(source)] : []),
    ...(push && !isForTagsOnly && passes(push, taskBranch) ? [describePush(source)] : []),
  ].map((github) => createContexts(github, source));
}

function passesFilter(names: readonly string[], only?: readonly string[], ignored?: readonly string[]): boolean {
  // More wildcards could backtrack for minutes. No real filter has so many.
  if ((only ?? ignored)?.some((pattern) => pattern.split(/\*+|\+/).length > 6)) return true;
  if (only !== undefined) return names.some(createMatcher(only));
  return ignored === undefined || !names.every(createMatcher(ignored));
}

/** Filters are not globs: `?` and `+` repeat the character before them, and the last pattern that matches decides. */
function createMatcher(patterns: readonly string[]): (name: string) => boolean {
  const wildcards: Record<string, string> = { '**/': '(?:.*/)?', '**': '.*', '*': '[^/]*' };
  const rules = patterns.map((pattern) => {
    const source = pattern
      .replace(/^!/, '')
      .replace(/\*\*\/|\*\*?|\\.|[.(){}|^$]/g, (token) => wildcards[token] ?? `\\${token.at(-1)}`);
    return { isNegated: pattern.startsWith('!'), regExp: new RegExp(`^${source}$`, 's') };
  });
  return (name) => rules.findLast(({ regExp }) => regExp.test(name))?.isNegated === false;
}

const author = 'contributor';

const describePullRequest = ({ baseBranch }: WorkflowSource): Values => ({
  event_name: 'pull_request',
  ref: 'refs/pull/1/merge',
  ref_name: '1/merge',
  base_ref: baseBranch,
  head_ref: taskBranch,
  event: {
    action: 'opened',
    number: unknown,
    repository: unknown,
    pull_request: {
      draft: false,
      merged: false,
      labels: [],
      user: { login: author, '*': unknown },
      base: { ref: baseBranch, '*': unknown },
      head: { ref: taskBranch, repo: { fork: false, '*': unknown }, '*': unknown },
      '*': unknown,
    },
  },
});

const describePush = ({ baseBranch }: WorkflowSource): Values => ({
  event_name: 'push',
  ref: `refs/heads/${taskBranch}`,
  ref_name: taskBranch,
  base_ref: '',
  head_ref: '',
  event: {
    ref: `refs/heads/${taskBranch}`,
    before: unknown,
    after: unknown,
    repository: { default_branch: baseBranch, '*': unknown },
    head_commit: { message: '', '*': unknown },
  },
});

function createContexts(event: Values, { workspaceDir }: WorkflowSource): Values {
  const github = { ...event, workspace: workspaceDir, actor: author, ref_type: 'branch', token: secret, '*': unknown };
  return {
    github,
    gitea: github,
    forgejo: github,
    runner: { os: 'Linux', temp: '/tmp', debug: '', '*': unknown },
    job: { status: 'success', '*': unknown },
    steps: { '*': { outcome: 'success', conclusion: 'success', outputs: unknown } },
    needs: { '*': { result: 'success', outputs: unknown } },
    // An earlier step may set any variable.
    env: { '*': unknown },
    inputs: {},
    matrix: {},
    secrets: secret,
    vars: unknown,
    strategy: unknown,
  };
}
