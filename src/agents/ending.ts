import { messageOf } from '../base/exit.ts';
import { oneLine } from '../base/lines.ts';
import { codeOf } from '../base/retry.ts';
import { WorkspaceError } from '../git/errors.ts';
import { GitError, type GitErrorCode } from '../git/git.ts';
import { ForgeError, type ForgeErrorCode } from '../github/api/errors.ts';
import type { AgentReport } from '../protocol/agent.ts';
import type { Cause } from '../protocol/causes.ts';
import { Limits } from '../protocol/values/limits.ts';
import { PcTrouble } from '../sandbox/pc-trouble.ts';
import { refusalText, remedyFor } from './forge/refusal.ts';

/** The reports that end a job. */
export type Ending = Extract<AgentReport, { type: 'done' | 'failed' | 'refused' | 'quota' | 'stopped' }>;

export type Failure = Extract<Ending, { type: 'failed' }>;

export const failed = (reason: string, costUsd: number | null, final = false): Failure => ({
  type: 'failed',
  reason: bounded(reason),
  final,
  costUsd,
});

/**
 * The agent changed nothing. If it said why, another attempt would cost as much and end the same way: somebody may have
 * fixed it already. So `asksPerson` lets a person decide.
 */
export function unchanged(summary: string | null, costUsd: number | null, asksPerson: boolean): Failure {
  if (summary === null) return failed('the agent changed nothing; it said nothing', costUsd);
  const ending = failed(`the agent changed nothing; it said: ${summary}`, costUsd, true);
  return asksPerson
    ? { ...ending, question: oneLine(`I found nothing to change. ${summary}`, Limits.question) }
    : ending;
}

/** The task is not at fault. Another PC may take it, or this one may later. */
export const refused = (why: Cause): Ending => ({ type: 'refused', why });

export const stopped = (costUsd: number | null): Ending =>
  costUsd === null ? { type: 'stopped' } : { type: 'stopped', costUsd };

/** This PC cannot run the test command. */
export const cannotTest = (command: string): Cause => ({
  code: 'cannot-test',
  command: oneLine(command, Limits.line - 1),
});

export const bounded = (reason: string): string => oneLine(reason, Limits.reason);

export function describeEnding(ending: Ending): string {
  switch (ending.type) {
    case 'done':
      return `published as ${ending.result.pullRequest?.url ?? ending.result.branch}`;
    case 'stopped':
      return 'stopped';
    case 'quota':
    case 'refused': {
      const { type, why } = ending;
      return `${type}: ${why.code}${'said' in why ? `, ${why.said}` : ''}`;
    }
    case 'failed':
      return ending.question === undefined ? `failed: ${ending.reason}` : ending.reason;
  }
}

/**
 * The ending of a job that failed with an error. A `PcTrouble` is never a failure of the attempt. `mayRepeat` is true
 * while a repeat would run no agent again: none has started yet, or its finished work is saved. If it is false, every
 * other error is a failure. The agent may have caused the error, for example by filling the disk, and would otherwise be
 * run and paid for on one peer after another.
 */
export function endingOf(error: unknown, costUsd: number | null, mayRepeat = true): Ending {
  const remedy = remedyFor(error);
  if (remedy !== null && remedy.by !== 'time')
    return failed(refusalText(error, remedy), costUsd, remedy.by !== 'agent');
  const why = error instanceof PcTrouble ? error.why : mayRepeat ? causeOf(error) : null;
  if (why !== null) return refused(why);
  const message = messageOf(error);
  return failed(message, costUsd, isFinal(error));
}

const gitHubCauses: Readonly<Partial<Record<ForgeErrorCode, Cause>>> = {
  unauthorized: { code: 'token-rejected' },
  forbidden: { code: 'token-rights' },
  'not-found': { code: 'no-repository' },
  'rate-limited': { code: 'rate-limit' },
  network: { code: 'unreachable' },
};

const gitCauses: Readonly<Partial<Record<GitErrorCode, Cause>>> = {
  auth: { code: 'git-login-rejected' },
  forbidden: { code: 'git-read-only' },
  'not-found': { code: 'no-repository' },
  certificate: { code: 'certificate' },
  network: { code: 'unreachable' },
  timeout: { code: 'unreachable' },
  'no-git': { code: 'no-git' },
  'no-ssh': { code: 'no-ssh' },
};

/** On GitHub, git logs in with the token, so a rejected git login is a problem with the token. */
export function causeOnGitHub(why: Cause): Cause {
  switch (why.code) {
    case 'git-login-rejected':
      return { code: 'token-rejected' };
    case 'git-read-only':
      return { code: 'token-rights' };
    default:
      return why;
  }
}

/** System errors that are a problem of this PC, not of the task. */
const systemErrors = new Set(['EROFS', 'EMFILE', 'ENFILE', 'EACCES', 'EPERM', 'EIO']);

/** Why this PC cannot do the task now, though another PC could, or this one later. Null if the task is at fault. */
export function causeOf(error: unknown): Cause | null {
  if (error instanceof ForgeError) return gitHubCauses[error.code] ?? null;
  if (error instanceof GitError) return gitCauses[error.code] ?? null;
  const code = codeOf(error) ?? '';
  const said = oneLine(messageOf(error), Limits.line - 1);
  switch (code) {
    case 'no-sandbox':
      return { code, said };
    case 'mirror-in-use':
      return { code };
    case 'no-space':
    case 'ENOSPC':
    case 'EDQUOT':
      return { code: 'disk-full', said };
    default:
      return systemErrors.has(code) ? { code: 'system-error', said } : null;
  }
}

/** Whether every further attempt would fail too. */
const isFinal = (error: unknown): boolean =>
  error instanceof WorkspaceError && !['bad-result', 'base-rewritten'].includes(error.code) && causeOf(error) === null;
