import type { Cause, DeclineGroup } from '../protocol/causes.ts';
import type { StoryEvent } from '../protocol/summary.ts';
import { formatUsd } from '../protocol/values/money.ts';

/** Formats the reasons why PCs decline tasks, for the API's text fields and for the CLI. */

type Timestamp = string | number;
/** Formats a time: ISO 8601 for scripts, local time for users. Null omits times. */
type TimeFormatter = ((at: Timestamp) => string) | null;

export const isoTime = (at: Timestamp): string => new Date(at).toISOString();

/** A decline group from the core (numeric time) or from JSON (ISO time). */
type AnyDeclineGroup = Omit<DeclineGroup, 'until'> & { readonly until: Timestamp | null };
export type StallInfo =
  | { readonly type: 'unreachable'; readonly unreachable: number; readonly electors: number }
  | { readonly type: 'declined'; readonly declined: readonly AnyDeclineGroup[] };

/**
 * Explains why a task is stalled, such as `desktop's API key was rejected (set ANTHROPIC_API_KEY there); laptop does
 * not offer backend`.
 */
export function stallText(stall: StallInfo, formatTime: TimeFormatter): string {
  if (stall.type === 'declined') return declinedText(stall.declined, formatTime);
  return stall.electors === 1
    ? 'the only PC that stores it is unreachable'
    : `${stall.unreachable} of the ${stall.electors} PCs that store it ${stall.unreachable === 1 ? 'is' : 'are'} unreachable`;
}

export function storyText(
  { detail, declined = [] }: Pick<StoryEvent, 'detail' | 'declined'>,
  formatTime: TimeFormatter,
): string {
  if (detail === '') return declinedText(declined, formatTime);
  return declined.length === 0 ? detail : `${detail}; ${declinedText(declined, formatTime)}`;
}

/**
 * Formats a cause in full detail, for one peer or several: `its API key was rejected (invalid x-api-key; set
 * ANTHROPIC_API_KEY there)`.
 */
export function causeText(cause: Cause, until: Timestamp | null, formatTime: TimeFormatter, isSingular = true): string {
  const subject = isSingular ? { name: 'it', owner: 'its', isSingular } : { name: 'they', owner: 'their', isSingular };
  const { what, detail, fix } = describeCause(cause, subject, ' there');
  return what + inParentheses(detail, fix ?? nextTryText(until, formatTime));
}

/** Formats a cause for a user at the affected PC: `this PC's disk is full (0.1 GiB free): free some disk space`. */
export function localCauseText(cause: Cause): string {
  const { what, detail, fix } = describeCause(cause, { name: 'this PC', owner: "this PC's", isSingular: true }, '');
  return `${what}${inParentheses(detail)}${fix ? `: ${fix}` : ''}`;
}

function declinedText(groups: readonly AnyDeclineGroup[], formatTime: TimeFormatter): string {
  if (groups.length === 0) return 'no PC has answered';
  const texts = groups.map((group) => {
    const { what, fix } = describeCause(group.why, subjectOf(group), ' there');
    return what + inParentheses(fix ?? nextTryText(group.until, formatTime));
  });
  return texts.join('; ');
}

const nextTryText = (until: Timestamp | null, formatTime: TimeFormatter): string | undefined =>
  until === null || formatTime === null ? undefined : `next try at ${formatTime(until)}`;

function inParentheses(...notes: readonly (string | undefined)[]): string {
  const presentNotes = notes.filter((note) => note !== undefined);
  return presentNotes.length === 0 ? '' : ` (${presentNotes.join('; ')})`;
}

interface Subject {
  readonly name: string;
  readonly owner: string;
  readonly isSingular: boolean;
}

function subjectOf({ count, names }: AnyDeclineGroup): Subject {
  if (names.length === 0) return { name: `${count} PCs`, owner: `${count} PCs'`, isSingular: false };
  const name = joinWords(names, 'and');
  return { name, owner: `${name}'s`, isSingular: count === 1 };
}

interface CausePhrases {
  readonly what: string;
  /** Extra detail that applies to a single peer, so it is omitted for groups. */
  readonly detail?: string;
  /** How a user can fix the problem. */
  readonly fix?: string;
}

/**
 * Returns the phrases that describe a cause. `there` is appended to the fix, and is empty for a user at the affected
 * PC.
 */
function describeCause(cause: Cause, { name, owner, isSingular }: Subject, there: ' there' | ''): CausePhrases {
  const [is, has, does, was, plural, their] = isSingular
    ? ['is', 'has', 'does', 'was', '', 'its']
    : ['are', 'have', 'do', 'were', 's', 'their'];
  switch (cause.code) {
    case 'requires':
      return { what: `${name} ${does} not offer ${joinWords(cause.missing, 'or')}` };
    case 'busy': {
      const isOffered = cause.running < cause.capacity;
      const fact = isOffered
        ? 'its free slots are offered to other tasks'
        : `${cause.running} of ${cause.capacity} slots`;
      return { what: `${name} ${is} busy`, detail: fact };
    }
    case 'no-capacity':
      return { what: `${name} ${has} a capacity of 0` };
    case 'draining':
      return { what: `${name} ${is} stopping` };
    case 'paused':
      return { what: `${name} ${is} paused`, fix: `run \`peer resume\`${there}` };
    case 'login-rejected': {
      const [login, fix] = describeLogin(cause.login, there);
      return { what: `${owner} ${login}${plural} ${was} rejected`, detail: cause.said, fix };
    }
    case 'no-credit':
      return { what: `${owner} API account${plural} ${has} no credit left`, detail: cause.said, fix: 'add credit' };
    case 'usage-limit':
      return { what: `${name} ${has} reached a usage limit`, detail: cause.said };
    case 'api-down':
      return { what: `the API of ${owner} agent${plural} is out of service`, detail: cause.said };
    case 'daily-budget':
      return { what: `${name} ${has} spent the budget for today`, detail: formatUsd(cause.budgetUsd) };
    case 'mesh-budget':
      return { what: 'the mesh has spent its budget for today', detail: formatUsd(cause.spentUsd, cause.budgetUsd) };
    case 'no-executor':
      return {
        what: `${name} ${has} no agent to run`,
        ...(cause.fixes.length > 0 && { fix: cause.fixes.join(', or ') }),
      };
    case 'no-token':
      return { what: `${name} ${has} no GitHub token`, fix: setVariableHint('a GITHUB_TOKEN', there) };
    case 'token-rejected':
      return {
        what: `${owner} GitHub token${plural} ${was} rejected`,
        fix: setVariableHint('a valid GITHUB_TOKEN', there),
      };
    case 'token-rights': {
      const fix = 'let the token write contents and pull requests';
      return { what: `${owner} GitHub token${plural} ${has} too few rights for the repository`, fix };
    }
    case 'rate-limit':
      return { what: `${name} ${has} used up GitHub's rate limit` };
    case 'git-login-rejected': {
      const fix = `add an ssh key or a credential helper${there}, so that \`git fetch\` asks for nothing`;
      return { what: `the git server rejects ${owner} login${plural}`, fix };
    }
    case 'git-read-only':
      return { what: `${name} may read the repository, but not push to it`, fix: 'give its login the right to push' };
    case 'certificate': {
      const fix = `set http.sslCAInfo${there} with \`git config --global\``;
      return { what: `${name} ${does} not trust the git server's certificate`, fix };
    }
    case 'no-repository': {
      const fix = 'check its name, and that the PC may read it';
      return { what: `${name} cannot find the repository`, fix };
    }
    case 'unreachable':
      return { what: `${name} cannot reach the repository` };
    case 'other-pc':
      return { what: `${name} ${does} not have the repository, which is a folder of another PC` };
    case 'no-folder':
      return { what: `${name} ${has} no folder ${cause.path}` };
    case 'cannot-test': {
      const fix = `install${there} what \`${cause.command}\` needs`;
      return { what: `${name} cannot run the repository's tests`, fix };
    }
    case 'no-git':
      return { what: `${name} ${has} no git 2.31 or later`, fix: `install it${there}` };
    case 'no-ssh':
      return { what: `${name} ${has} no ssh, which git needs for the repository`, fix: `install it${there}` };
    case 'no-sandbox':
      return { what: `${name} cannot confine agents`, detail: cause.said, fix: `run \`peer doctor\`${there}` };
    case 'disk-full':
      return { what: `${owner} disk${plural} ${is} full`, detail: cause.said, fix: `free some disk space${there}` };
    case 'memory-full':
      return { what: `${owner} memory is full`, fix: `close some programs${there}` };
    case 'system-error':
      return { what: `${name} cannot use ${their} own files`, detail: cause.said };
    case 'mirror-in-use':
      return { what: `${name} ${is} repairing ${their} copy of the repository` };
    case 'agent-fails': {
      const remoteFix = 'run the agent there by hand, then `peer resume`';
      const fix = there === '' ? 'run it by hand to see why' : remoteFix;
      return { what: `${owner} agent${plural} ended within seconds for two tasks in a row`, detail: cause.said, fix };
    }
    case 'outdated': {
      const what = `${name} ${has} an older version of issue-mesh, which does not know this kind of task`;
      return { what, fix: `update it${there}` };
    }
    case 'other':
      return { what: `${name} declined for other reasons` };
    case 'newer':
      return { what: `${name} declined for a reason that only newer versions of issue-mesh know` };
  }
}

/**
 * Tells the user to set a variable. A remote peer must be restarted, because a running process does not see new
 * variables.
 */
const setVariableHint = (variable: string, there: ' there' | ''): string =>
  there === '' ? `set ${variable}` : `start the peer there with ${variable}`;

/** Returns a login's display name and how to replace the login. */
function describeLogin(
  login: Extract<Cause, { code: 'login-rejected' }>['login'],
  there: ' there' | '',
): readonly [name: string, fix: string] {
  switch (login) {
    case 'api-key':
      return ['API key', setVariableHint('a valid ANTHROPIC_API_KEY', there)];
    case 'auth-token':
      return ['API token', setVariableHint('a valid ANTHROPIC_AUTH_TOKEN', there)];
    case 'oauth-token':
      return ['Claude Code token', setVariableHint('a new CLAUDE_CODE_OAUTH_TOKEN from `claude setup-token`', there)];
    case 'plan':
      return ['Claude Code login', `run \`claude\`${there} and /login`];
    case 'openai-key':
      return ['OpenAI key', setVariableHint('a valid CODEX_API_KEY', there)];
    case 'codex-login':
      return ['Codex login', `run \`codex login\`${there}`];
    default:
      return ['login', `log in again${there}`];
  }
}

/** Joins words as `a, b and c`. */
export const joinWords = (words: readonly string[], conjunction: 'and' | 'or'): string =>
  words.length < 2 ? words.join('') : `${words.slice(0, -1).join(', ')} ${conjunction} ${words.at(-1)}`;
