import { loginHints } from '../../base/agents/profiles.ts';
import type { Cause, DeclineGroup } from '../../protocol/causes.ts';
import type { TaskHistoryEvent } from '../../protocol/summary.ts';
import { formatUsd } from '../../protocol/values/money.ts';
import { formatSkew } from './clock-text.ts';

type Timestamp = string | number;
/** Formats a time: as ISO 8601 for scripts, or as local time for users. Pass null to leave times out of the text. */
type TimeFormatter = ((at: Timestamp) => string) | null;

export const toIsoTime = (at: Timestamp): string => new Date(at).toISOString();

/**
 * A group of PCs that declined a task for the same reason. `until` is a number inside the peer and an ISO string in
 * JSON.
 */
type DeclineGroupOrJson = Omit<DeclineGroup, keyof DeclineTimes> & DeclineTimes;
interface DeclineTimes {
  readonly until: Timestamp | null;
  readonly foundAt?: Timestamp;
}
/**
 * Why a task makes no progress: too many of its electors are unreachable, or every PC has declined it. `unreachable`
 * and `electors` are counts.
 */
export type StallInfo =
  | { readonly type: 'unreachable'; readonly unreachable: number; readonly electors: number }
  | { readonly type: 'declined'; readonly declined: readonly DeclineGroupOrJson[] };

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

/** Formats an event in a task's history: its detail, followed by the reasons why PCs declined. */
export function historyEventText(
  { detail, declined = [] }: Pick<TaskHistoryEvent, 'detail' | 'declined'>,
  formatTime: TimeFormatter,
): string {
  if (detail === '') return declinedText(declined, formatTime);
  return declined.length === 0 ? detail : `${detail}; ${declinedText(declined, formatTime)}`;
}

/**
 * Formats why one or several peers decline work, in full detail: `its API key was rejected (invalid x-api-key; set
 * ANTHROPIC_API_KEY there)`.
 */
export function causeText(
  cause: Cause,
  times: DeclineTimes | null,
  formatTime: TimeFormatter,
  isSingular = true,
): string {
  const subject = isSingular
    ? { name: 'it', possessive: 'its', isSingular }
    : { name: 'they', possessive: 'their', isSingular };
  const { summary, detail, fix } = describeCause(cause, subject, ' there');
  return summary + inParentheses(detail, ...adviceOn(cause, fix, times ?? { until: null }, formatTime));
}

/** Formats a cause for a user at the affected PC: `this PC's disk is full (0.1 GiB free): free some disk space`. */
export function localCauseText(cause: Cause): string {
  const { summary, detail, fix } = describeCause(
    cause,
    { name: 'this PC', possessive: "this PC's", isSingular: true },
    '',
  );
  return `${summary}${inParentheses(detail)}${fix ? `: ${fix}` : ''}`;
}

function declinedText(groups: readonly DeclineGroupOrJson[], formatTime: TimeFormatter): string {
  if (groups.length === 0) return 'no PC has answered';
  const texts = groups.map((group) => {
    const { summary, fix } = describeCause(group.why, subjectOf(group), ' there');
    return summary + inParentheses(...adviceOn(group.why, fix, group, formatTime));
  });
  return texts.join('; ');
}

/** A remembered cause may be gone by now, so it always comes with its time and the next try. */
function adviceOn(cause: Cause, fix: string | undefined, { until, foundAt }: DeclineTimes, formatTime: TimeFormatter) {
  const nextTry = nextTryText(cause, until, formatTime);
  return foundAt === undefined || formatTime === null
    ? [fix ?? nextTry]
    : [`as of ${formatTime(foundAt)}`, nextTry, fix];
}

function nextTryText(cause: Cause, until: Timestamp | null, formatTime: TimeFormatter): string | undefined {
  if (until === null || formatTime === null) return undefined;
  const { code } = cause;
  if (code === 'work-elsewhere') return `the task starts without that work at ${formatTime(until)}`;
  // After that time, the PC publishes moved work with its own result.
  const isEnd = code === 'work-moved' || code === 'off-hours' || (code === 'model-limit' && !cause.needsCredits);
  return `${isEnd ? 'until' : 'next try at'} ${formatTime(until)}`;
}

function inParentheses(...notes: readonly (string | undefined)[]): string {
  const presentNotes = notes.filter((note) => note !== undefined);
  return presentNotes.length === 0 ? '' : ` (${presentNotes.join('; ')})`;
}

/** The grammatical subject of a sentence: one PC or several. */
interface Subject {
  readonly name: string;
  readonly possessive: string;
  readonly isSingular: boolean;
}

function subjectOf({ count, names }: DeclineGroupOrJson): Subject {
  if (names.length === 0) return { name: `${count} PCs`, possessive: `${count} PCs'`, isSingular: false };
  const name = joinWords(names, 'and');
  return { name, possessive: `${name}'s`, isSingular: count === 1 };
}

interface CausePhrases {
  readonly summary: string;
  /** Extra detail that applies to a single peer, so it is omitted for groups. */
  readonly detail?: string;
  /** How a user can fix the problem. */
  readonly fix?: string;
}

/**
 * Returns the phrases that describe a cause. `locationSuffix` says where to apply the fix: " there" for another PC, or
 * empty for the user's own PC.
 */
function describeCause(
  cause: Cause,
  { name, possessive, isSingular }: Subject,
  locationSuffix: ' there' | '',
): CausePhrases {
  const [is, has, does, was, pluralSuffix, their] = isSingular
    ? ['is', 'has', 'does', 'was', '', 'its']
    : ['are', 'have', 'do', 'were', 's', 'their'];
  const forge = serverOf(cause) === null ? 'GitHub' : 'Gitea';
  switch (cause.code) {
    case 'requires':
      return {
        summary: `${name} ${does} not offer ${joinWords(cause.missing, 'or')}${cause.isByWatch ? ", which the repository's watch requires" : ''}`,
      };
    case 'busy': {
      const hasFreeSlots = cause.running < cause.capacity;
      const detail = hasFreeSlots
        ? 'its free slots are offered to other tasks'
        : `${cause.running} of ${cause.capacity} slots`;
      return { summary: `${name} ${is} busy`, detail };
    }
    case 'claimed':
      return {
        summary: cause.by === undefined ? 'another attempt has claimed this work' : describeRemoteWork(cause.by),
      };
    case 'work-elsewhere':
      return {
        summary: describeAbsentWork(cause.holder ?? 'another PC'),
        ...(cause.isHandover && { fix: 'connect the PCs, or cancel the task and hand the work over again' }),
      };
    case 'awaits-author':
      return { summary: `only ${cause.author ?? 'another PC'} can run its own test command` };
    case 'no-capacity':
      return { summary: `${name} ${has} a capacity of 0` };
    case 'draining':
      return { summary: `${name} ${is} stopping` };
    case 'paused':
      return { summary: `${name} ${is} paused`, fix: `run \`peer resume\`${locationSuffix}` };
    case 'login-rejected': {
      const [login, fix] = describeLogin(cause.login, locationSuffix);
      return { summary: `${possessive} ${login}${pluralSuffix} ${was} rejected`, detail: cause.said, fix };
    }
    case 'no-credit':
      return {
        summary: `${possessive} API account${pluralSuffix} ${has} no credit left`,
        detail: cause.said,
        fix: 'add credit',
      };
    case 'usage-limit':
      return { summary: `${name} ${has} reached a usage limit`, detail: cause.said };
    case 'model-limit':
      if (cause.needsCredits)
        return { summary: `${name} ${has} no usage credits for ${cause.family}`, detail: cause.said };
      return { summary: `${name} ${has} reached ${their} ${cause.family} limit`, detail: cause.said };
    case 'no-model':
      return { summary: `${name} ${does} not offer the model ${cause.model}` };
    case 'off-hours':
      return { summary: `${name} ${is} outside ${their} working hours` };
    case 'api-down':
      return { summary: `the API of ${possessive} agent${pluralSuffix} is out of service`, detail: cause.said };
    case 'daily-budget':
      return { summary: `${name} ${has} spent the budget for today`, detail: formatUsd(cause.budgetUsd) };
    case 'mesh-budget':
      return { summary: 'the mesh has spent its budget for today', detail: formatUsd(cause.spentUsd, cause.budgetUsd) };
    case 'no-executor':
      return {
        summary: `${name} ${has} no agent to run`,
        ...(cause.fixes.length > 0 && { fix: cause.fixes.join(', or ') }),
      };
    case 'no-token':
      return {
        summary: `${name} ${has} no ${forge} token`,
        fix: formatEnvVariableHint(`a ${forge.toUpperCase()}_TOKEN`, locationSuffix),
      };
    case 'token-rejected':
      return {
        summary: `${possessive} ${forge} token${pluralSuffix} ${was} rejected`,
        fix: formatEnvVariableHint(`a valid ${forge.toUpperCase()}_TOKEN`, locationSuffix),
      };
    case 'token-rights': {
      const fix = 'use a token with write access to contents and pull requests (a fork is not enough)';
      return { summary: `${possessive} ${forge} token${pluralSuffix} ${has} no write access to the repository`, fix };
    }
    case 'rate-limit':
      return { summary: `${name} ${has} used up GitHub's rate limit` };
    case 'clock-skew':
      return {
        summary: `${possessive} clock${pluralSuffix} ${is} ${formatSkew(cause.aheadMs, forge)}`,
        fix: 'correct the wrong clock',
      };
    case 'other-forge':
      return {
        summary: `${name} ${is} set up for ${cause.server}, but the task's repository is on another server`,
        fix: 'set the same GITEA_SERVER_URL on every PC, or unset it on all of them',
      };
    case 'git-login-rejected': {
      const fix = `add an ssh key or a credential helper${locationSuffix}, so that \`git fetch\` does not prompt for a password`;
      return { summary: `the git server rejected ${possessive} credentials`, fix };
    }
    case 'git-read-only':
      return {
        summary: `${name} can read the repository, but cannot push to it`,
        fix: 'give its git account write access',
      };
    case 'certificate': {
      const fix = `set http.sslCAInfo${locationSuffix} with \`git config --global\``;
      return { summary: `${name} ${does} not trust the git server's certificate`, fix };
    }
    case 'no-repository': {
      const fix = 'check the name, and that the PC has read access';
      return { summary: `${name} cannot find the repository`, fix };
    }
    case 'unreachable':
      return { summary: `${name} cannot reach the repository` };
    case 'other-pc':
      return { summary: `${name} ${does} not have the repository, which is a folder of another PC` };
    case 'no-folder':
      return { summary: `${name} ${has} no folder ${cause.path}` };
    case 'cannot-test': {
      const fix = `install${locationSuffix} what \`${cause.command}\` needs`;
      return { summary: `${name} cannot run the repository's tests`, fix };
    }
    case 'work-moved': {
      const [check] = cause.checks;
      if (check === undefined) return { summary: `${name} ${is} leaving the tests to another PC` };
      const summary = `${name} could not judge \`${check.name}\`, so another PC tests the work`;
      return { summary, ...(check.error !== '' && { detail: check.error }) };
    }
    case 'no-git':
      return { summary: `${name} ${has} no git 2.32 or later`, fix: `install it${locationSuffix}` };
    case 'no-ssh':
      return {
        summary: `${name} ${has} no ssh, which git needs for the repository`,
        fix: `install it${locationSuffix}`,
      };
    case 'no-sandbox':
      return {
        summary: `${name} cannot run agents in a sandbox`,
        detail: cause.said,
        fix: `run \`peer doctor\`${locationSuffix}`,
      };
    case 'disk-full':
      return {
        summary: `${possessive} disk${pluralSuffix} ${is} full`,
        detail: cause.said,
        fix: `free some disk space${locationSuffix}`,
      };
    case 'memory-full':
      return { summary: `${possessive} memory is full`, fix: `close some programs${locationSuffix}` };
    case 'system-error':
      return { summary: `${name} cannot use ${their} own files`, detail: cause.said };
    case 'mirror-in-use':
      return { summary: `${name} ${is} repairing ${their} copy of the repository` };
    case 'agent-fails': {
      const remoteFix = 'run the agent there by hand, then `peer resume`';
      const fix = locationSuffix === '' ? 'run it by hand to see why' : remoteFix;
      return {
        summary: `${possessive} agent${pluralSuffix} ended within seconds for two tasks in a row`,
        detail: cause.said,
        fix,
      };
    }
    case 'outdated': {
      const summary = `${name} ${has} an older version of issue-mesh, which does not know this kind of task`;
      return { summary, fix: `update it${locationSuffix}` };
    }
    case 'other':
      return { summary: `${name} declined for other reasons` };
    case 'newer':
      return { summary: `${name} declined for a reason that only newer versions of issue-mesh know` };
  }
}

/**
 * Returns a hint to set an environment variable. The hint for another PC says to restart its peer, because a running
 * process does not see new variables.
 */
const formatEnvVariableHint = (variablePhrase: string, locationSuffix: ' there' | ''): string =>
  locationSuffix === '' ? `set ${variablePhrase}` : `start the peer there with ${variablePhrase}`;

/** Returns a login's display name and how to replace the login. */
function describeLogin(
  login: Extract<Cause, { code: 'login-rejected' }>['login'],
  locationSuffix: ' there' | '',
): readonly [name: string, fix: string] {
  const hint = loginHints.get(login);
  if (hint === undefined) return ['login', `log in again${locationSuffix}`];
  if ('set' in hint) return [hint.label, formatEnvVariableHint(hint.set, locationSuffix)];
  return [hint.label, `run \`${hint.run}\`${locationSuffix}${hint.andType ? ` and ${hint.andType}` : ''}`];
}

/** Joins words as `a, b and c`. */
export const joinWords = (words: readonly string[], conjunction: 'and' | 'or'): string =>
  words.length < 2 ? words.join('') : `${words.slice(0, -1).join(', ')} ${conjunction} ${words.at(-1)}`;

/** Returns the address of the forge that a cause is about, or null for GitHub. */
export const serverOf = (cause: Cause): string | null =>
  'server' in cause && typeof cause.server === 'string' ? cause.server : null;

export const describeRemoteWork = (pc: string): string =>
  `${pc} has claimed this work, and cannot be reached from here`;

export const describeAbsentWork = (holder: string): string =>
  `the saved work is on ${holder}, which cannot be reached from here`;
