import { messageOf } from '../base/exit.ts';
import { clip, oneLine } from '../base/lines.ts';
import { codeOf } from '../base/retry.ts';
import { createPathShortener } from '../base/text/local-paths.ts';
import { ForgeError, type ForgeErrorCode } from '../forge/errors.ts';
import { formatRefusal, remedyFor } from '../forge/git/refusal.ts';
import { GrantError } from '../forge/other-repositories.ts';
import { LongLivedBranchError } from '../forge/pulls/long-lived.ts';
import { WorkspaceError } from '../git/errors.ts';
import { GitError, type GitErrorCode } from '../git/git.ts';
import type { AgentReport } from '../protocol/agent.ts';
import type { Cause } from '../protocol/causes.ts';
import { Limits } from '../protocol/values/limits.ts';
import { HostFaultError } from '../sandbox/host-fault-error.ts';
import { toPlainText, toShownMessage } from './prompt/last-message.ts';

export type AttemptResult = Extract<AgentReport, { type: 'done' | 'failed' | 'refused' | 'quota' | 'stopped' }>;

export type AttemptFailure = Extract<AttemptResult, { type: 'failed' }>;

/** Builds a failure result. If `isFinal` is true, the task is not retried. */
export const failedResult = (reason: string, costUsd: number | null, isFinal = false): AttemptFailure => ({
  type: 'failed',
  reason: truncateReason(reason),
  final: isFinal,
  costUsd,
});

/**
 * Builds the result for an agent that changed nothing. If the agent gave a reason (for example, the bug is already
 * fixed), the failure is final, because a retry would end the same way. `shouldAskUser` turns the reason into a
 * question for the user.
 */
export function unchangedResult(
  summary: string | null,
  costUsd: number | null,
  shouldAskUser: boolean,
): AttemptFailure {
  if (summary === null) return failedResult('the agent changed nothing; it said nothing', costUsd);
  const result = failedResult(`the agent changed nothing; it said: ${toPlainText(summary)}`, costUsd, true);
  return shouldAskUser
    ? {
        ...result,
        question: oneLine(`The agent changed no file. It said: ${toPlainText(summary)}`, Limits.question),
        summary: toShownMessage(summary),
      }
    : result;
}

/** Builds the result for an agent that needs a person's answer. `message` also has all that leads to the question. */
export function askedResult(
  { question, message }: { readonly question: string; readonly message: string },
  costUsd: number | null,
): AttemptFailure {
  const summary = toShownMessage(message);
  const saysMore = summary !== question || question.length > Limits.question;
  return { ...failedResult(`the agent asks: ${question}`, costUsd, true), question, ...(saysMore && { summary }) };
}

/**
 * Builds the result for a problem that is not the task's fault. The task can still run on another PC, or later on this
 * PC.
 */
export const refusedResult = (cause: Cause): AttemptResult => ({ type: 'refused', why: cause });

/** Adds the agent's last message to finished work. */
export const withSummary = <Result extends { readonly type: string }>(
  result: Result,
  summary: string | null,
): Result => (result.type === 'done' && summary !== null ? { ...result, summary: toShownMessage(summary) } : result);

/** Repeats the warnings about the agent's setup if the attempt has failed or changed nothing. They may be the cause. */
export function withWarnings(result: AttemptResult, warnings: ReadonlySet<string>): AttemptResult {
  if (warnings.size === 0) return result;
  const suffix = ` (Warning: ${[...warnings].join('; ')}.)`;
  const append = (text: string, maxLength: number): string => clip(text, maxLength - suffix.length - 1) + suffix;
  if (result.type === 'done' && result.result.commit === null)
    return { ...result, summary: append(result.summary ?? '', Limits.plan).trim() };
  if (result.type !== 'failed' || result.plan !== undefined) return result;
  const { reason, question } = result;
  // A question of several lines ends with its options.
  const hasRoom = question !== undefined && !question.includes('\n');
  return {
    ...result,
    reason: append(reason, Limits.reason),
    ...(hasRoom && { question: append(question, Limits.question) }),
  };
}

export const stoppedResult = (costUsd: number | null): AttemptResult =>
  costUsd === null ? { type: 'stopped' } : { type: 'stopped', costUsd };

export const cannotTestCause = (command: string): Cause => ({
  code: 'cannot-test',
  command: oneLine(command, Limits.line - 1),
});

export const truncateReason = (reason: string): string => oneLine(reason, Limits.reason);

export function describeAttemptResult(result: AttemptResult): string {
  switch (result.type) {
    case 'done':
      return `published as ${result.result.pullRequest?.url ?? result.result.branch}`;
    case 'stopped':
      return 'stopped';
    case 'quota':
    case 'refused': {
      const { type, why } = result;
      return `${type}: ${why.code}${'said' in why ? `, ${why.said}` : ''}`;
    }
    case 'failed':
      return result.question === undefined ? `failed: ${result.reason}` : result.reason;
  }
}

/**
 * Converts an error into the attempt's result. A `HostFaultError` always becomes a refusal, which does not count
 * against the task.
 *
 * Other PC-specific or transient errors become refusals only if `canRetryAtNoCost` is true: no agent has started yet,
 * or the finished work is saved. Otherwise the error is a failure, because the agent may have caused it, for example by
 * filling the disk. A refusal would rerun and bill that agent on one peer after another.
 */
export function errorToAttemptResult(error: unknown, costUsd: number | null, canRetryAtNoCost = true): AttemptResult {
  // The saved work stays, and a retry resumes it once the repository can be read again.
  if (error instanceof GrantError) return failedResult(error.message, costUsd, true);
  if (error instanceof LongLivedBranchError) return failedResult(error.message, costUsd, true);
  const remedy = remedyFor(error);
  if (remedy !== null && remedy.by !== 'time')
    return failedResult(formatRefusal(error, remedy), costUsd, remedy.by !== 'agent');
  const cause = error instanceof HostFaultError ? error.faultCause : canRetryAtNoCost ? refusalCauseOf(error) : null;
  if (cause !== null) return refusedResult(cause);
  const message = createPathShortener([])(messageOf(error));
  return failedResult(message, costUsd, isPermanentError(error));
}

const causeByForgeError: Readonly<Partial<Record<ForgeErrorCode, Cause>>> = {
  unauthorized: { code: 'token-rejected' },
  forbidden: { code: 'token-rights' },
  'not-found': { code: 'no-repository' },
  'rate-limited': { code: 'rate-limit' },
  network: { code: 'unreachable' },
  unconfirmed: { code: 'unreachable' },
};

const causeByGitError: Readonly<Partial<Record<GitErrorCode, Cause>>> = {
  auth: { code: 'git-login-rejected' },
  forbidden: { code: 'git-read-only' },
  'not-found': { code: 'no-repository' },
  certificate: { code: 'certificate' },
  network: { code: 'unreachable' },
  timeout: { code: 'unreachable' },
  'no-git': { code: 'no-git' },
  'no-ssh': { code: 'no-ssh' },
};

/** Maps git authentication failures to token failures, because git authenticates to GitHub with the GitHub token. */
export function toForgeCause(cause: Cause, server?: string): Cause {
  switch (cause.code) {
    case 'git-login-rejected':
    case 'token-rejected':
      return { code: 'token-rejected', ...(server && { server }) };
    case 'git-read-only':
    case 'token-rights':
      return { code: 'token-rights', ...(server && { server }) };
    default:
      return cause;
  }
}

/** System errors that are a problem of this PC, not of the task. */
const hostFaultErrorCodes = new Set(['EROFS', 'EMFILE', 'ENFILE', 'EACCES', 'EPERM', 'EIO']);

/** Returns the cause if the error is specific to this PC or temporary. Returns null if the task is at fault. */
export function refusalCauseOf(error: unknown): Cause | null {
  if (error instanceof ForgeError) return causeByForgeError[error.code] ?? null;
  if (error instanceof GitError) return causeByGitError[error.code] ?? null;
  const code = codeOf(error) ?? '';
  const message = oneLine(messageOf(error), Limits.line - 1);
  switch (code) {
    case 'no-sandbox':
      return { code, said: message };
    case 'mirror-in-use':
      return { code };
    case 'no-space':
    case 'ENOSPC':
    case 'EDQUOT':
      return { code: 'disk-full', said: message };
    default:
      return hostFaultErrorCodes.has(code) ? { code: 'system-error', said: message } : null;
  }
}

/** Whether every further attempt would fail too. */
const isPermanentError = (error: unknown): boolean =>
  error instanceof WorkspaceError &&
  !['bad-result', 'base-rewritten', 'grant-ended'].includes(error.code) &&
  refusalCauseOf(error) === null;
