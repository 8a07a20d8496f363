import type { Cause, DeclineGroup } from '../protocol/causes.ts';
import type { StoryEvent } from '../protocol/summary.ts';
import { usdText } from '../protocol/values/money.ts';

/** The texts for causes, used in the API's readable fields and by the command line. */

type At = string | number;
/** Programs get ISO 8601, people local time. Null leaves times out. */
type TimeText = ((at: At) => string) | null;

export const isoTime = (at: At): string => new Date(at).toISOString();

/** A group from the core or from JSON. */
type Group = Omit<DeclineGroup, 'until'> & { readonly until: At | null };
export type StallFacts =
  | { readonly type: 'unreachable'; readonly unreachable: number; readonly electors: number }
  | { readonly type: 'declined'; readonly declined: readonly Group[] };

/** `desktop's API key was rejected (set ANTHROPIC_API_KEY there); laptop does not offer backend` */
export function stallText(stall: StallFacts, time: TimeText): string {
  if (stall.type === 'declined') return declinedText(stall.declined, time);
  return stall.electors === 1
    ? 'the only PC that stores it is unreachable'
    : `${stall.unreachable} of the ${stall.electors} PCs that store it ${stall.unreachable === 1 ? 'is' : 'are'} unreachable`;
}

export function storyText({ detail, declined = [] }: Pick<StoryEvent, 'detail' | 'declined'>, time: TimeText): string {
  if (detail === '') return declinedText(declined, time);
  return declined.length === 0 ? detail : `${detail}; ${declinedText(declined, time)}`;
}

/** With all facts, for one peer or several: `its API key was rejected (invalid x-api-key; set ANTHROPIC_API_KEY there)`. */
export function causeText(why: Cause, until: At | null, time: TimeText, isOne = true): string {
  const subject = isOne ? { name: 'it', owner: 'its', isOne } : { name: 'they', owner: 'their', isOne };
  const { what, fact, fix } = wordsFor(why, subject, ' there');
  return what + inBrackets(fact, fix ?? nextTry(until, time));
}

/** For a person at the PC itself: `this PC's disk is full (0.1 GiB free): free some disk space`. */
export function causeHere(why: Cause): string {
  const { what, fact, fix } = wordsFor(why, { name: 'this PC', owner: "this PC's", isOne: true }, '');
  return `${what}${inBrackets(fact)}${fix ? `: ${fix}` : ''}`;
}

function declinedText(groups: readonly Group[], time: TimeText): string {
  if (groups.length === 0) return 'no PC has answered';
  const texts = groups.map((group) => {
    const { what, fix } = wordsFor(group.why, subjectOf(group), ' there');
    return what + inBrackets(fix ?? nextTry(group.until, time));
  });
  return texts.join('; ');
}

const nextTry = (until: At | null, time: TimeText): string | undefined =>
  until === null || time === null ? undefined : `next try at ${time(until)}`;

function inBrackets(...notes: readonly (string | undefined)[]): string {
  const told = notes.filter((note) => note !== undefined);
  return told.length === 0 ? '' : ` (${told.join('; ')})`;
}

interface Subject {
  readonly name: string;
  readonly owner: string;
  readonly isOne: boolean;
}

function subjectOf({ count, names }: Group): Subject {
  if (names.length === 0) return { name: `${count} PCs`, owner: `${count} PCs'`, isOne: false };
  const name = listed(names, 'and');
  return { name, owner: `${name}'s`, isOne: count === 1 };
}

interface Words {
  readonly what: string;
  /** Applies to one peer only. */
  readonly fact?: string;
  /** What a person can do about it. */
  readonly fix?: string;
}

/** `there` says where to do it, with a space before it; it is empty for a person at that PC. */
function wordsFor(why: Cause, { name, owner, isOne }: Subject, there: ' there' | ''): Words {
  const [is, has, does, was, s, their] = isOne
    ? ['is', 'has', 'does', 'was', '', 'its']
    : ['are', 'have', 'do', 'were', 's', 'their'];
  switch (why.code) {
    case 'requires':
      return { what: `${name} ${does} not offer ${listed(why.missing, 'or')}` };
    case 'busy': {
      const isOffered = why.running < why.capacity;
      const fact = isOffered ? 'its free slots are offered to other tasks' : `${why.running} of ${why.capacity} slots`;
      return { what: `${name} ${is} busy`, fact };
    }
    case 'no-capacity':
      return { what: `${name} ${has} a capacity of 0` };
    case 'draining':
      return { what: `${name} ${is} stopping` };
    case 'paused':
      return { what: `${name} ${is} paused`, fix: `run \`peer resume\`${there}` };
    case 'login-rejected': {
      const [login, fix] = loginWords(why.login, there);
      return { what: `${owner} ${login}${s} ${was} rejected`, fact: why.said, fix };
    }
    case 'no-credit':
      return { what: `${owner} API account${s} ${has} no credit left`, fact: why.said, fix: 'add credit' };
    case 'usage-limit':
      return { what: `${name} ${has} reached a usage limit`, fact: why.said };
    case 'api-down':
      return { what: `the API of ${owner} agent${s} is out of service`, fact: why.said };
    case 'daily-budget':
      return { what: `${name} ${has} spent the budget for today`, fact: usdText(why.budgetUsd) };
    case 'mesh-budget':
      return { what: 'the mesh has spent its budget for today', fact: usdText(why.spentUsd, why.budgetUsd) };
    case 'no-executor':
      return { what: `${name} ${has} no agent to run`, ...(why.fixes.length > 0 && { fix: why.fixes.join(', or ') }) };
    case 'no-token':
      return { what: `${name} ${has} no GitHub token`, fix: setting('a GITHUB_TOKEN', there) };
    case 'token-rejected':
      return { what: `${owner} GitHub token${s} ${was} rejected`, fix: setting('a valid GITHUB_TOKEN', there) };
    case 'token-rights': {
      const fix = 'let the token write contents and pull requests';
      return { what: `${owner} GitHub token${s} ${has} too few rights for the repository`, fix };
    }
    case 'rate-limit':
      return { what: `${name} ${has} used up GitHub's rate limit` };
    case 'git-login-rejected': {
      const fix = `add an ssh key or a credential helper${there}, so that \`git fetch\` asks for nothing`;
      return { what: `the git server rejects ${owner} login${s}`, fix };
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
      return { what: `${name} ${has} no folder ${why.path}` };
    case 'cannot-test': {
      const fix = `install${there} what \`${why.command}\` needs`;
      return { what: `${name} cannot run the repository's tests`, fix };
    }
    case 'no-git':
      return { what: `${name} ${has} no git 2.31 or later`, fix: `install it${there}` };
    case 'no-ssh':
      return { what: `${name} ${has} no ssh, which git needs for the repository`, fix: `install it${there}` };
    case 'no-sandbox':
      return { what: `${name} cannot confine agents`, fact: why.said, fix: `run \`peer doctor\`${there}` };
    case 'disk-full':
      return { what: `${owner} disk${s} ${is} full`, fact: why.said, fix: `free some disk space${there}` };
    case 'memory-full':
      return { what: `${owner} memory is full`, fix: `close some programs${there}` };
    case 'system-error':
      return { what: `${name} cannot use ${their} own files`, fact: why.said };
    case 'mirror-in-use':
      return { what: `${name} ${is} repairing ${their} copy of the repository` };
    case 'agent-fails': {
      const elsewhere = 'run the agent there by hand, then `peer resume`';
      const fix = there === '' ? 'run it by hand to see why' : elsewhere;
      return { what: `${owner} agent${s} ended within seconds for two tasks in a row`, fact: why.said, fix };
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

/** A running peer does not see a variable that is set later. */
const setting = (variable: string, there: ' there' | ''): string =>
  there === '' ? `set ${variable}` : `start the peer there with ${variable}`;

/** The name of a login, and how to replace it. */
function loginWords(
  login: Extract<Cause, { code: 'login-rejected' }>['login'],
  there: ' there' | '',
): readonly [name: string, fix: string] {
  switch (login) {
    case 'api-key':
      return ['API key', setting('a valid ANTHROPIC_API_KEY', there)];
    case 'auth-token':
      return ['API token', setting('a valid ANTHROPIC_AUTH_TOKEN', there)];
    case 'oauth-token':
      return ['Claude Code token', setting('a new CLAUDE_CODE_OAUTH_TOKEN from `claude setup-token`', there)];
    case 'plan':
      return ['Claude Code login', `run \`claude\`${there} and /login`];
    case 'openai-key':
      return ['OpenAI key', setting('a valid CODEX_API_KEY', there)];
    case 'codex-login':
      return ['Codex login', `run \`codex login\`${there}`];
    default:
      return ['login', `log in again${there}`];
  }
}

/** `a, b and c` */
export const listed = (words: readonly string[], last: 'and' | 'or'): string =>
  words.length < 2 ? words.join('') : `${words.slice(0, -1).join(', ')} ${last} ${words.at(-1)}`;
