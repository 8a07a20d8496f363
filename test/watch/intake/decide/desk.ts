import type { ForgeRepository } from '../../../../src/forge/server.ts';
import type { Account, Comment, IssueEvent } from '../../../../src/forge/tracker.ts';
import { type WallMs, wallMs } from '../../../../src/protocol/values/ids.ts';
import type { Watch } from '../../../../src/protocol/watching/watch.ts';
import { findHorizon } from '../../../../src/watch/commands/horizon.ts';
import { TimelineReader } from '../../../../src/watch/commands/read-timeline.ts';
import {
  type Action,
  type Decision,
  type IssueFacts,
  isQuery,
  type PullFacts,
  type PullState,
  type Query,
} from '../../../../src/watch/intake/decide/facts.ts';
import { decideIssue } from '../../../../src/watch/intake/decide/issue.ts';
import { decidePull } from '../../../../src/watch/intake/decide/pull.ts';
import { findOpenQuestion } from '../../../../src/watch/tasks/rounds.ts';

/** Days are numbered from an arbitrary one. The repository is watched since day 10, and today is day 20. */
export const day = (number: number) => wallMs(Math.round(Date.UTC(2026, 0, 1) + number * 24 * 3_600_000));

export const watch: Watch = {
  owner: 'acme',
  name: 'widgets',
  label: 'peer',
  since: day(10),
  budgetUsd: null,
  bots: [{ login: 'helper[bot]', id: 77 }],
};

export const person = (login: string): Account => ({ login, id: 1, isBot: false });
export const bot = (login: string, id: number): Account => ({ login, id, isBot: true });
const anna = person('anna');

/** Everything happens on #7. A comment's id follows from its time. */
type Item = IssueEvent | Comment;

export const labeled = (at: WallMs, by: Account | null = anna, label = 'Peer'): Item => ({
  type: 'labeled',
  id: `+${at}`,
  issue: 7,
  by,
  at,
  label,
});
export const unlabeled = (at: WallMs, by: Account | null = anna, label = 'Peer'): Item => ({
  type: 'unlabeled',
  id: `-${at}`,
  issue: 7,
  by,
  at,
  label,
});
export const closed = (at: WallMs, by = anna): Item => ({ type: 'closed', id: `x${at}`, issue: 7, by, at });
export const reopened = (at: WallMs): Item => ({ type: 'reopened', id: `o${at}`, issue: 7, by: anna, at });
export const idAt = (at: WallMs): number => Math.round((at - day(0)) / 1_000);
export const said = (at: WallMs, body: string, by: Account | null = anna): Item => ({
  id: idAt(at),
  issue: 7,
  by,
  at,
  editedAt: at,
  body,
});

/** #9 was merged on day 17. #8 is open. */
const pulls: Readonly<Record<number, PullState>> = {
  8: { state: 'open', endedAt: null, isInFork: false, pushObstacle: null },
  9: { state: 'merged', endedAt: day(17), isInFork: false, pushObstacle: null },
};

const hasWriteAccess = async (login: string): Promise<boolean> => login === 'anna' || login === 'mesh';
const forge = {
  name: watch,
  server: { fetchLoginName: async () => 'mesh' },
  tracker: { hasWriteAccess, listReactions: async () => [] },
};

async function readFacts(items: readonly Item[], isPull: boolean, { rounds = [], now = day(20) }: Partial<PullFacts>) {
  const reader = new TimelineReader({
    forge: forge as unknown as ForgeRepository,
    writers: { has: hasWriteAccess },
    watch: () => watch,
    isSpecialty: (name) => name === 'backend',
    replyRulesSince: 0,
  });
  const history = {
    isPull,
    events: items.filter((item) => 'type' in item),
    comments: items.filter((item) => 'body' in item),
  };
  const timeline = await reader.read(history, { asked: [findOpenQuestion(rounds)?.askedLogin ?? []].flat() });
  return { number: 7, now, horizon: findHorizon(watch, now, 0), timeline, rounds };
}

function requireDecision(result: Decision | Query): Decision {
  if (isQuery(result)) throw new Error(`the decider asks for ${result.topic}`);
  return result;
}

export async function onIssue(items: readonly Item[], given: Partial<IssueFacts> = {}): Promise<Decision> {
  const followedPulls = given.rounds?.some(({ pull }) => pull === 8) ? [8] : [];
  const mesh = { label: 'peer', pullCommands: [], followedPulls, expiredPulls: [], role: null, isMeshFull: false };
  const events = items.filter((item) => 'label' in item).sort((a, b) => a.at - b.at);
  const lastTypes = new Map(events.map(({ label, type }) => [label, type]));
  const labels = [...lastTypes].flatMap(([label, type]) => (type === 'labeled' ? label : []));
  const lookups = { labels, blockers: [], isClosedByOwnMerge: false, pulls };
  return requireDecision(decideIssue({ ...(await readFacts(items, false, given)), ...mesh, ...lookups, ...given }));
}

export async function onPull(items: readonly Item[], pull: Partial<PullState> = {}, given: Partial<PullFacts> = {}) {
  const state = { state: 'open', endedAt: null, isInFork: false, pushObstacle: null, ...pull } as const;
  return requireDecision(
    decidePull({ ...(await readFacts(items, true, given)), own: null, pulls: { 7: state }, ...given }),
  );
}

const nameOf = (action: Action): string => (action.type === 'answer' ? `answer ${action.answer.type}` : action.type);

/** As in `stop, record-stop: stopped`. */
export const summarize = ({ actions, reason }: Decision): string =>
  `${actions.map(nameOf).join(', ') || 'nothing'}: ${reason.type}`;
