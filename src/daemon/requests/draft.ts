import type { TargetCheckResult, TaskTarget } from '../../agents/intake/check-target.ts';
import { explicitRequirements, inferRequirements } from '../../agents/intake/classify/requirements.ts';
import { RepositoryError } from '../../agents/intake/errors.ts';
import { parseIssue, parseRepository, readOriginRepository } from '../../agents/intake/repository.ts';
import { settingFor } from '../../agents/settings/lookup.ts';
import { readNamesWithOrigin } from '../../agents/settings/origin-names.ts';
import { sanitizeLine } from '../../base/console-text.ts';
import { usageError } from '../../base/exit.ts';
import type { ProcessContext } from '../../base/process-context.ts';
import type { OptionText } from '../../base/text/option-text.ts';
import { parseReference } from '../../base/user-input/reference.ts';
import { forgeAddress, formatOtherForgeHint, withServer } from '../../forge/http/address.ts';
import { isSameRepository, slugOf } from '../../forge/names.ts';
import { ControlError } from '../../peer/control/errors.ts';
import { DecidingEvents } from '../../protocol/deciding-events.ts';
import type { Draft } from '../../protocol/task/draft.ts';
import { describeOffForge, type Repository } from '../../protocol/task/repository.ts';
import type { HostId } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import type { Priority } from '../../protocol/values/names.ts';
import { formatTaskKey } from '../../protocol/values/task-key.ts';
import { defaultLabel, hasPlanLabel } from '../../protocol/watching/labels.ts';
import type { RepositoryNames } from '../../protocol/watching/repository-names.ts';
import type { TaskJson } from '../../view/task-json.ts';
import { contentFromIssue, contentFromPrompt } from '../../watch/conversation/content.ts';
import type { IssueSnapshot } from '../../watch/conversation/read/read-issue.ts';
import type { DraftOptions, TaskContent } from '../../watch/mesh/mesh.ts';
import { formatLoneCommand } from '../../watch/replies/refusals.ts';
import { priorityOfLabels } from '../../watch/tasks/priority-labels.ts';
import { withSpecialist } from '../settings/with-specialist.ts';
import { loadConfigIfAny } from './own-config.ts';

/** The options that a user can set when submitting a task. */
export interface TaskOptions extends DraftOptions {
  readonly repo?: string;
  /** The command that tests the change. */
  readonly verify?: string;
  readonly allowWorkflows?: boolean;
  readonly writesChecks?: boolean;
  readonly model?: string;
  /** Whether to include issue comments by users without write access. */
  readonly allComments?: boolean;
  /** Labels for the pull request. */
  readonly label?: readonly string[];
  /** The repository subfolder to work in. */
  readonly path?: string;
  /** In milliseconds. */
  readonly timeout?: number;
  /** Whether to submit an issue even if it is closed or its task has ended. */
  readonly again?: boolean;
  /** Whether the command also takes the address of a pull request. */
  readonly allowsPull?: boolean;
}

/** The environment and working directory of a request. Relative paths resolve against `cwd`. */
type RequestContext = Pick<ProcessContext, 'env' | 'cwd'>;

/** The request's context, plus a callback for warnings. */
export interface SubmissionContext extends RequestContext {
  /** Shows the user a warning that does not block the submission. */
  readonly warn: (text: OptionText) => void;
  /** Returns the repository's current and former names. Without it, only the given name counts. */
  readonly namesOf?: (repository: Repository) => RepositoryNames | Promise<RepositoryNames>;
}

export const defaultTaskTimeoutMs = 60 * 60_000;
export const defaultIdleTimeoutMs = 10 * 60_000;
/** Maximum number of (branch, folder) pairs to try for one `…/tree/…` URL. Each pair costs two GitHub requests. */
const maxTargetCandidates = 5;

/** The work that a user requests: a prompt, or an issue that has not been fetched yet. */
export type SubmitRequest = (
  | { readonly type: 'prompt'; readonly prompt: string; readonly repository: Repository }
  | { readonly type: 'issue'; readonly number: number; readonly repository: HostedRepository }
) & {
  /**
   * The possible ways to split a `…/tree/…` URL into a branch and a folder. There can be several, because a branch name
   * can contain slashes.
   */
  readonly targetCandidates?: readonly Pick<TaskTarget, 'base' | 'path'>[];
};

type HostedRepository = Extract<Repository, { type: 'github' }>;

export async function createPromptRequest(
  context: RequestContext,
  prompt: string,
  flags: TaskOptions,
): Promise<SubmitRequest> {
  checkPrompt(prompt);
  await refuseLoneCommand(prompt);
  const repository = await resolveRepository(context, flags, {
    'not-a-repository': (formatOption) =>
      `a prompt needs a repository: go to your clone, or add ${formatOption('repo')} OWNER/NAME`,
    'no-origin': (formatOption) =>
      `this repository has no remote named origin: add ${formatOption('repo')} . to use the repository on this PC, or ${formatOption('repo')} OWNER/NAME`,
  });
  return { type: 'prompt', prompt, repository, ...parseTargetCandidates(flags) };
}

/** A caller with many issues passes a `resolve` that inspects the clone only once. */
export async function createIssueRequest(
  context: RequestContext,
  text: string,
  flags: TaskOptions,
  resolve = resolveRepository,
): Promise<SubmitRequest> {
  const { number, repository: issueRepository } = parseIssue(text, context.env, flags.allowsPull);
  if (issueRepository !== null && flags.repo === undefined)
    return { type: 'issue', number, repository: issueRepository };
  const { url: serverUrl, name: forgeName } = forgeAddress(context.env);
  const problemText = `issue ${number} needs a repository on ${serverUrl}`;
  // Only a command in a terminal can omit `repo`: the HTTP API requires it.
  const promptHint =
    flags.repo === undefined ? `. To work without ${forgeName}, run \`peer run --prompt "…" --repo .\`` : '';
  const repository = await resolve(context, flags, {
    'not-a-repository': (formatOption) => `${problemText}: go to your clone, or add ${formatOption('repo')} OWNER/NAME`,
    'no-origin': (formatOption) =>
      `${problemText}, but this repository has no remote named origin. If the issue is on ${forgeName}, add ${formatOption('repo')} OWNER/NAME${promptHint}`,
  });
  if (repository.type !== 'github')
    throw new RepositoryError(
      'not-an-issue',
      (formatOption) =>
        `${problemText}, and ${describeOffForge(repository)}: give ${formatOption('repo')} OWNER/NAME, or ${formatOption('prompt')} instead of the issue${formatOtherForgeHint(context.env)}${promptHint}`,
    );
  if (issueRepository !== null && !isSameRepository(issueRepository, repository)) {
    const mismatch = `the issue is in ${slugOf(issueRepository)}`;
    throw new RepositoryError(
      'not-an-issue',
      (formatOption) =>
        `${mismatch}, but ${formatOption('repo')} is ${slugOf(repository)}: omit ${formatOption('repo')}`,
    );
  }
  return { type: 'issue', number, repository, ...parseTargetCandidates(flags) };
}

/**
 * Lists the possible (branch, folder) pairs in the `repo` URL. For example, `…/tree/develop/web` can mean the branch
 * `develop` and the folder `web`, or the branch `develop/web`. Returns no candidates if `base` or `path` is set.
 */
function parseTargetCandidates({ repo = '', base, path }: TaskOptions): Pick<SubmitRequest, 'targetCandidates'> {
  const segments = base === undefined && path === undefined ? (parseReference(repo)?.tree?.split('/') ?? []) : [];
  if (segments.length === 0) return {};
  const candidates = segments.map((_, index) => ({
    base: segments.slice(0, index + 1).join('/'),
    path: segments.slice(index + 1).join('/') || null,
  }));
  return { targetCandidates: candidates.slice(0, maxTargetCandidates) };
}

/** The GitHub and task queries that validate a submission. The CLI delegates them to the running peer. */
export interface SubmissionLookups {
  fetchIssue(repository: IssueSnapshot['repository'], number: number, allComments: boolean): Promise<IssueSnapshot>;
  checkTarget(target: TaskTarget): Promise<TargetCheckResult>;
  /** Returns the latest task of the issue, given as `acme/widgets#7`, even if that task has been pruned. */
  findTaskFor(issue: string): Promise<TaskJson | null>;
  /**
   * Whether this is the only known peer. Any other peer might have a token or key for a repository that this peer
   * cannot reach.
   */
  isOnlyPeer(): Promise<boolean>;
}

/**
 * Builds the task draft for a request, and checks that its repository, branch and folder exist.
 * @throws CliError, RepositoryError or ForgeError
 */
export async function buildCheckedDraft(
  context: SubmissionContext,
  flags: TaskOptions,
  request: SubmitRequest,
  lookups: SubmissionLookups,
): Promise<Draft> {
  const content =
    request.type === 'prompt'
      ? contentFromPrompt(request)
      : contentWithWarnings(context, await fetchSubmittableIssue(context, flags, request, lookups));
  const issueName = flags.again === true ? formatTaskKey(content.key) : null;
  const inheritedPriority = issueName === null ? undefined : changedPriorityOf(await lookups.findTaskFor(issueName));
  const draft = await buildDraft(context, { ...flags, inheritedPriority }, content);
  const [firstDraft = draft, ...fallbacks] = (request.targetCandidates ?? []).map((target) => ({
    ...draft,
    ...target,
  }));
  return findDraftWithExistingTarget(context, firstDraft, fallbacks, lookups);
}

const changedPriorityOf = (task: TaskJson | null): Priority | undefined =>
  task?.history.some(({ event }) => event === DecidingEvents.priority) && task.priority !== 'newer'
    ? task.priority
    : undefined;

/**
 * Whether the error says that the repository, branch or folder does not exist. The control API reports that case with
 * the code `forge`.
 */
const isTargetMissingError = (error: unknown): boolean =>
  (error instanceof RepositoryError && error.code === 'not-there') ||
  (error instanceof ControlError && error.code === 'forge');

/**
 * Returns the first draft whose branch and folder exist.
 * @throws the first draft's error if none exists.
 */
async function findDraftWithExistingTarget(
  context: SubmissionContext,
  draft: Draft,
  fallbacks: readonly Draft[],
  lookups: SubmissionLookups,
): Promise<Draft> {
  try {
    await checkDraftTarget(context, draft, lookups);
    return draft;
  } catch (error) {
    const [next, ...rest] = fallbacks;
    if (next === undefined || !isTargetMissingError(error)) throw error;
    return findDraftWithExistingTarget(context, next, rest, lookups).catch(() => Promise.reject(error));
  }
}

/**
 * Fetches the issue, and throws if it is closed. A closed issue is accepted in two cases: the `again` option is set, or
 * the issue already has a task whose outcome the submission can report.
 */
async function fetchSubmittableIssue(
  { warn }: SubmissionContext,
  { again, allComments }: TaskOptions,
  { repository, number }: Extract<SubmitRequest, { type: 'issue' }>,
  lookups: SubmissionLookups,
): Promise<IssueSnapshot> {
  const issue = await lookups.fetchIssue(repository, number, allComments === true);
  const name = `${slugOf(issue.repository)}#${number}`;
  if (issue.state === 'open' || again === true || (await lookups.findTaskFor(name)) !== null) {
    const { blockedBy = [], solvedBy = [] } = issue;
    if (blockedBy.length > 0)
      warn(() => `issue #${number} is blocked by ${blockedBy.join(', ')}, but the work starts anyway`);
    // Skip the warning if the issue already has a task: the pull request may be the mesh's own, and the submit reply
    // mentions it.
    if (solvedBy.length > 0 && !(await lookups.findTaskFor(name)))
      warn(() => `${solvedBy.join(', ')} would close issue #${number} already, but the work starts anyway`);
    return issue;
  }
  throw new RepositoryError(
    'closed-issue',
    (formatOption) => `${name} is closed: add ${formatOption('again')} to work on it anyway`,
  );
}

/**
 * Fails early on a missing repository, branch or folder, which would fail every attempt. If the check is inconclusive,
 * warns and lets the submission continue.
 */
async function checkDraftTarget({ warn }: SubmissionContext, draft: Draft, lookups: SubmissionLookups): Promise<void> {
  const result = await lookups.checkTarget(draft);
  if (result.type === 'there') {
    const { note } = result;
    return note === undefined ? undefined : warn(() => sanitizeLine(note));
  }
  const reason = sanitizeLine(result.reason);
  if (result.type === 'unasked') return warn(() => `could not check the repository: ${reason}`);
  if (await lookups.isOnlyPeer()) throw usageError(reason);
  warn(() => `${reason}; submitting it anyway, because another peer may have access`);
}

/** Combines the task's content with the flags and config.json into a draft. */
export async function buildDraft(
  { env, warn, namesOf = (repository) => [repository] }: SubmissionContext,
  flags: TaskOptions,
  { labels, conversation, ...content }: TaskContent,
): Promise<Draft> {
  const config = await loadConfigIfAny(env);
  const requires =
    flags.requires === undefined
      ? inferRequirements({ title: content.title, text: content.prompt, labels })
      : explicitRequirements(flags.requires);
  const pullRequestLabels = flags.label ?? config.labels ?? [];
  const needsPlan = flags.plan || hasPlanLabel(labels, defaultLabel);
  // The schemas in these two modules are slow to load, and most prompts need neither.
  const sources = needsPlan ? await import('../../protocol/task/source.ts') : null;
  const conversations = conversation && (await import('../../protocol/stored/requires.ts'));
  const draft: Draft = {
    ...withServer(content, env),
    ...(sources && { source: sources.withPlan(content.source, 'wanted') }),
    ...(pullRequestLabels.length > 0 && { labels: [...pullRequestLabels] }),
    ...(flags.model !== undefined && { model: flags.model }),
    ...(flags.writesChecks && { writesChecks: true }),
    base: flags.base ?? null,
    path: flags.path ?? null,
    verify: flags.verify ?? null,
    allowWorkflows:
      flags.allowWorkflows ??
      (config.allowWorkflows &&
        settingFor(
          await readNamesWithOrigin(withServer(content, env).repository, env, namesOf),
          config.allowWorkflows,
        )) ??
      flags.inheritedAllowWorkflows ??
      false,
    requires: await withSpecialist(requires, env, (text) => warn(() => text)),
    priority: flags.priority ?? priorityOfLabels(labels) ?? flags.inheritedPriority ?? 'normal',
    limits: {
      wallMs: flags.timeout ?? defaultTaskTimeoutMs,
      idleMs: defaultIdleTimeoutMs,
      budgetUsd: flags.budgetUsd ?? null,
    },
  };
  return conversations ? conversations.withConversation(draft, conversation) : draft;
}

function contentWithWarnings({ warn }: SubmissionContext, issue: IssueSnapshot): TaskContent {
  if (issue.truncated) warn(() => `issue #${issue.number} is too long, so a part of it is omitted`);
  if (issue.strangers > 0) warn(omittedCommentsWarning(issue));
  return contentFromIssue(issue);
}

const omittedCommentsWarning =
  ({ number, strangers }: IssueSnapshot): OptionText =>
  (formatOption) =>
    `issue #${number}: ${strangers === 1 ? '1 comment is' : `${strangers} comments are`} left out, by people without write access: add ${formatOption('allComments')} to include them`;

/** Placeholder host id. The peer that receives the draft replaces it with its own id. */
const unassignedHost = 'unassigned' as HostId;

/**
 * Resolves the repository from `repo`, or else from the `origin` remote of the clone in `cwd`. `errorTexts` maps error
 * codes to the messages to use if that remote cannot be read.
 */
export async function resolveRepository(
  { cwd, env }: RequestContext,
  { repo }: { readonly repo?: string | undefined },
  errorTexts: Partial<Record<RepositoryError['code'], OptionText>>,
): Promise<Repository> {
  const parseContext = { cwd, env, host: unassignedHost };
  if (repo !== undefined) return parseRepository(repo, parseContext);
  try {
    return await readOriginRepository(cwd, parseContext);
  } catch (error) {
    const text = error instanceof RepositoryError ? errorTexts[error.code] : undefined;
    throw error instanceof RepositoryError && text !== undefined ? new RepositoryError(error.code, text) : error;
  }
}

/** The grammar needs a Markdown parser, which is slow to load. */
async function refuseLoneCommand(prompt: string): Promise<void> {
  if (!/^\s*`?\/peer/i.test(prompt)) return;
  const { parseLoneCommand } = await import('../../watch/commands/syntax/grammar.ts');
  const command = parseLoneCommand(prompt);
  if (command !== null) throw usageError(formatLoneCommand(command));
}

function checkPrompt(prompt: string): void {
  if (prompt.trim() === '') throw usageError('the prompt is empty: say what to do');
  if (Buffer.byteLength(prompt) > Limits.prompt) {
    throw usageError(`the prompt is longer than ${Limits.prompt / 1_024} KiB: shorten it`);
  }
}
