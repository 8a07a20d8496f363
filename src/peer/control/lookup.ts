import { clipped, printable } from '../../base/console-text.ts';
import { referenceIn } from '../../base/typed/reference.ts';
import { isTerminal, type TaskResult, type TaskState } from '../../protocol/state.ts';
import type { Tombstone } from '../../protocol/tombstone.ts';
import { byText, shortTask, type TaskId } from '../../protocol/values/ids.ts';
import { issueIn, keyText, pullIn } from '../../protocol/values/task-key.ts';
import type { TaskView } from '../core/step/io.ts';
import type { View } from '../core/view.ts';

/** A known task, or the tombstone of a pruned one. */
export type FoundTask =
  | { readonly type: 'found'; readonly view: TaskView }
  | { readonly type: 'pruned'; readonly tombstone: Tombstone };

export type LookupResult =
  | FoundTask
  | { readonly type: 'none' }
  | { readonly type: 'several'; readonly candidates: readonly TaskId[] };

type Tasks = Pick<View, 'tasks' | 'task' | 'tombstones' | 'tombstone'>;

const maxCandidates = 10;

/**
 * Finds a task by its issue (`7`, `#7`, `shop#7`, `acme/shop#7`, a URL), its pull request, its id, or the beginning of its
 * id. The newest round wins over earlier ones.
 */
export const findTask = (view: Tasks, text: string): LookupResult => find(view, text, [openers]);

/**
 * The same for a retry, but a pull request means its newest follow-up that failed. To start the whole issue again would
 * open another pull request.
 */
export const findTaskToRetry = (view: Tasks, text: string): LookupResult =>
  find(view, text, [
    followUps(({ phase }) => phase.name === 'failed'),
    followUps((state) => !isTerminal(state)),
    openers,
  ]);

/** The same for a cancel, but a pull request means the follow-up that is open. The task that opened it has ended. */
export const findTaskToCancel = (view: Tasks, text: string): LookupResult =>
  find(view, text, [followUps((state) => !isTerminal(state)), openers]);

/** Finds tasks by the number of a pull request. */
type PullFinder = (view: Tasks, asked: Asked) => readonly TaskId[];

/** `onPull`: what a pull request means. The first of them that finds a task decides. */
function find(view: Tasks, text: string, onPull: readonly PullFinder[]): LookupResult {
  const asked = askedIn(text);
  // GitHub numbers issues and pull requests of a repository together, but another repository may use the same number.
  const numbered =
    asked === null
      ? []
      : [...issues(view, asked), ...(onPull.map((tasks) => tasks(view, asked)).find(({ length }) => length > 0) ?? [])];
  const ids = numbered.length > 0 ? numbered : idsWith(view, text);
  const [first, second] = ids;
  if (first === undefined) return { type: 'none' };
  if (second !== undefined) return { type: 'several', candidates: ids.slice(0, maxCandidates) };
  return taskOf(view, first) ?? { type: 'none' };
}

export function taskOf(view: Tasks, id: TaskId): FoundTask | null {
  const task = view.task(id);
  if (task !== null) return { type: 'found', view: task };
  const tombstone = view.tombstone(id);
  return tombstone && { type: 'pruned', tombstone };
}

/** The properties by which people can refer to a task. */
interface Listed {
  readonly id: TaskId;
  readonly key: string;
  readonly title: string;
  readonly round: number;
  /** It was cancelled in favour of another task of the same round. */
  readonly isDuplicate: boolean;
  readonly pull: TaskResult['pullRequest'];
}

/** Pruned tasks come last. */
function listed(view: Tasks): readonly Listed[] {
  const known = view.tasks().map(({ task: { id, body }, state }) => ({ id, ...namesIn(body), ...endIn(state.phase) }));
  const pruned = view.tombstones().map((one) => ({ id: one.task, ...namesIn(one), ...endIn(one.end) }));
  return [...known, ...pruned.sort((a, b) => byText(a.id, b.id))];
}

const namesIn = ({ key, title, round }: Pick<Tombstone, 'key' | 'title' | 'round'>) => ({ key, title, round });

const endIn = (phase: TaskState['phase'] | Tombstone['end']): Pick<Listed, 'isDuplicate' | 'pull'> => ({
  isDuplicate: phase.name === 'cancelled' && phase.duplicateOf !== null,
  pull: phase.name === 'done' ? phase.result.pullRequest : null,
});

interface Asked {
  /** `acme/shop` or `shop`, in lower case. Null if only a number was given. */
  readonly repository: string | null;
  readonly number: number;
}

function askedIn(text: string): Asked | null {
  const { owner, name, number = null } = referenceIn(text) ?? {};
  const repository = [owner, name].filter((part) => part != null).join('/');
  return number === null ? null : { repository: repository === '' ? null : repository.toLowerCase(), number };
}

const isNamed = (repository: string, asked: Asked): boolean =>
  asked.repository === null || `/${repository}`.endsWith(`/${asked.repository}`);

/** The newest round of each issue with that number. */
const issues: PullFinder = (view, asked) =>
  newestOfEachKey(
    listed(view).filter(({ key }) => {
      const issue = issueIn(key);
      return issue?.number === asked.number && isNamed(issue.repository, asked);
    }),
  );

/** The tasks that have opened a pull request with that number. */
const openers: PullFinder = (view, asked) =>
  newestOfEachKey(
    listed(view).filter(({ key, pull }) => {
      if (pull?.number !== asked.number || pullIn(key)?.number === pull.number) return false;
      const { owner, name } = referenceIn(pull.url) ?? { owner: '', name: '' };
      // The two names differ if the repository was renamed in between.
      return isNamed(`${owner}/${name}`.toLowerCase(), asked) || isNamed(issueIn(key)?.repository ?? '', asked);
    }),
  );

/** The newest such follow-up on each pull request with that number. */
function followUps(isWanted: (state: TaskState) => boolean): PullFinder {
  return (view, asked) => {
    const latest = new Set(newestOfEachKey(listed(view)));
    const found = view.tasks().flatMap(({ task: { id, body }, state }) => {
      const pull = pullIn(body.key);
      const isMeant = pull?.number === asked.number && isNamed(pull.repository, asked);
      return isMeant && latest.has(id) && isWanted(state) ? [{ id, createdAt: body.createdAt, pull }] : [];
    });
    const newestFirst = found.sort((a, b) => b.createdAt - a.createdAt);
    return [...Map.groupBy(newestFirst, ({ pull }) => pull.repository).values()].flatMap(([first]) => first?.id ?? []);
  };
}

function newestOfEachKey(tasks: readonly Listed[]): readonly TaskId[] {
  const byKey = Map.groupBy(tasks, ({ key }) => key);
  const newestFirst = (a: Listed, b: Listed): number =>
    b.round - a.round || Number(a.isDuplicate) - Number(b.isDuplicate);
  return [...byKey.values()].flatMap((rounds) => rounds.toSorted(newestFirst)[0]?.id ?? []);
}

/** A short number means an issue or a pull request, never an id: the ids that people are shown have 8 digits or more. */
const isNumber = (text: string): boolean => /^\d{1,7}$/.test(text);

function idsWith(view: Tasks, text: string): readonly TaskId[] {
  const prefix = text.toLowerCase();
  if (!/^[0-9a-f]{1,64}$/.test(prefix) || isNumber(prefix)) return [];
  if (prefix.length === 64) return [prefix as TaskId];
  return startingWith(view, prefix).map(({ id }) => id);
}

const startingWith = (view: Tasks, prefix: string): readonly Listed[] =>
  listed(view).filter(({ id }) => id.startsWith(prefix));

/**
 * Says that there is no such task. A person may mean the beginning of an id that has only digits, and then this names
 * what to type. In a clone, `8719` has become `acme/shop#8719`. Numbers below 100 are left out: many ids begin with them.
 */
export function describeMissing(view: Tasks, typed: string): string {
  const [, digits = null] = /(?:^|#)(\d{3,7})$/.exec(typed) ?? [];
  const what = isNumber(typed) ? `for an issue or pull request ${typed}` : typed.slice(0, 64);
  const meant = digits === null ? [] : startingWith(view, digits).slice(0, maxCandidates);
  if (meant.length === 0) return `there is no task ${what}: \`peer tasks\` lists them`;
  const which = meant.map(({ id, title }) => `${shortTask(id)} (${clipped(printable(title), 60)})`).join(' or ');
  return `there is no task ${what}: to name a task by its id, type ${which}`;
}

/** `3f9a01c2 (acme/app#9), 3f9a77b0 (a prompt)`, with enough of each id to tell them apart. */
export function describeCandidates(view: Tasks, candidates: readonly TaskId[], typed: string): string {
  const keys = new Map(listed(view).map(({ id, key }) => [id, key]));
  return candidates
    .map((id) => {
      const key = keys.get(id) ?? '';
      const length = id.startsWith(typed) ? Math.max(8, typed.length + 4) : 8;
      return `${id.slice(0, length)} (${keyText(key) ?? 'a prompt'})`;
    })
    .join(', ');
}
