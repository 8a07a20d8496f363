import { clipText, sanitizeLine } from '../../base/console-text.ts';
import { parseReference } from '../../base/user-input/reference.ts';
import { isTerminal, type TaskResult, type TaskState } from '../../protocol/state.ts';
import type { Tombstone } from '../../protocol/tombstone.ts';
import { compareStrings, shortTaskId, type TaskId } from '../../protocol/values/ids.ts';
import { formatTaskKey, parseIssueKey, parsePullKey } from '../../protocol/values/task-key.ts';
import type { TaskView } from '../core/step/io.ts';
import type { View } from '../core/view.ts';

/** A full task, or the tombstone of a pruned task. */
export type FoundTask =
  | { readonly type: 'found'; readonly view: TaskView }
  | { readonly type: 'pruned'; readonly tombstone: Tombstone };

export type LookupResult =
  | FoundTask
  | { readonly type: 'none' }
  | { readonly type: 'several'; readonly candidates: readonly TaskId[] };

type TaskSource = Pick<View, 'tasks' | 'task' | 'tombstones' | 'tombstone'>;

const maxCandidates = 10;

/**
 * Finds a task by its issue (`7`, `#7`, `shop#7`, `acme/shop#7`, a URL), its pull request, its id or an id prefix. The
 * newest round wins.
 */
export const findTask = (view: TaskSource, text: string): LookupResult => find(view, text, [findPullOpeners]);

/**
 * Like `findTask`, but a pull request resolves to its newest failed follow-up first. Retrying the whole issue would
 * open a second pull request.
 */
export const findTaskToRetry = (view: TaskSource, text: string): LookupResult =>
  find(view, text, [
    followUpFinder(({ phase }) => phase.name === 'failed'),
    followUpFinder((state) => !isTerminal(state)),
    findPullOpeners,
  ]);

/**
 * Like `findTask`, but a pull request resolves to its open follow-up first, because the task that opened it has ended.
 */
export const findTaskToCancel = (view: TaskSource, text: string): LookupResult =>
  find(view, text, [followUpFinder((state) => !isTerminal(state)), findPullOpeners]);

/** Finds tasks by issue or pull request number. */
type TaskFinder = (view: TaskSource, reference: NumberReference) => readonly TaskId[];

/** `pullFinders` resolve a pull request number. They are tried in order, and the first non-empty result wins. */
function find(view: TaskSource, text: string, pullFinders: readonly TaskFinder[]): LookupResult {
  const reference = parseNumberReference(text);
  // Issues and pull requests share a number sequence within a repository, but other repositories reuse the numbers.
  // Search both.
  const byNumber =
    reference === null
      ? []
      : [
          ...findIssueTasks(view, reference),
          ...(pullFinders.map((finder) => finder(view, reference)).find(({ length }) => length > 0) ?? []),
        ];
  const ids = byNumber.length > 0 ? byNumber : findIdsByPrefix(view, text);
  const [first, second] = ids;
  if (first === undefined) return { type: 'none' };
  if (second !== undefined) return { type: 'several', candidates: ids.slice(0, maxCandidates) };
  return findTaskById(view, first) ?? { type: 'none' };
}

export function findTaskById(view: TaskSource, id: TaskId): FoundTask | null {
  const task = view.task(id);
  if (task !== null) return { type: 'found', view: task };
  const tombstone = view.tombstone(id);
  return tombstone && { type: 'pruned', tombstone };
}

/** The properties by which a user can refer to a task. */
interface TaskEntry {
  readonly id: TaskId;
  readonly key: string;
  readonly title: string;
  readonly round: number;
  /** True if the task was cancelled in favour of another task of the same round. */
  readonly isDuplicate: boolean;
  readonly pull: TaskResult['pullRequest'];
}

/** Lists all tasks, with pruned tasks last. */
function listEntries(view: TaskSource): readonly TaskEntry[] {
  const fullTasks = view
    .tasks()
    .map(({ task: { id, body }, state }) => ({ id, ...pickNames(body), ...pickOutcome(state.phase) }));
  const pruned = view
    .tombstones()
    .map((tombstone) => ({ id: tombstone.task, ...pickNames(tombstone), ...pickOutcome(tombstone.end) }));
  return [...fullTasks, ...pruned.sort((a, b) => compareStrings(a.id, b.id))];
}

const pickNames = ({ key, title, round }: Pick<Tombstone, 'key' | 'title' | 'round'>) => ({ key, title, round });

const pickOutcome = (phase: TaskState['phase'] | Tombstone['end']): Pick<TaskEntry, 'isDuplicate' | 'pull'> => ({
  isDuplicate: phase.name === 'cancelled' && phase.duplicateOf !== null,
  pull: phase.name === 'done' ? phase.result.pullRequest : null,
});

interface NumberReference {
  /** `acme/shop` or `shop`, in lowercase. Null if only a number was given. */
  readonly repository: string | null;
  readonly number: number;
}

function parseNumberReference(text: string): NumberReference | null {
  const { owner, name, number = null } = parseReference(text) ?? {};
  const repository = [owner, name].filter((part) => part != null).join('/');
  return number === null ? null : { repository: repository === '' ? null : repository.toLowerCase(), number };
}

const matchesRepository = (repository: string, reference: NumberReference): boolean =>
  reference.repository === null || `/${repository}`.endsWith(`/${reference.repository}`);

/** Finds the newest round of each issue with the given number. */
const findIssueTasks: TaskFinder = (view, reference) =>
  newestOfEachKey(
    listEntries(view).filter(({ key }) => {
      const issue = parseIssueKey(key);
      return issue?.number === reference.number && matchesRepository(issue.repository, reference);
    }),
  );

/** Finds the tasks that opened a pull request with the given number. */
const findPullOpeners: TaskFinder = (view, reference) =>
  newestOfEachKey(
    listEntries(view).filter(({ key, pull }) => {
      if (pull?.number !== reference.number || parsePullKey(key)?.number === pull.number) return false;
      const { owner, name } = parseReference(pull.url) ?? { owner: '', name: '' };
      // The pull request's and the issue's repository names differ if the repository was renamed in between.
      return (
        matchesRepository(`${owner}/${name}`.toLowerCase(), reference) ||
        matchesRepository(parseIssueKey(key)?.repository ?? '', reference)
      );
    }),
  );

/** Returns a finder for the newest follow-up that matches `predicate`, on each pull request with the given number. */
function followUpFinder(predicate: (state: TaskState) => boolean): TaskFinder {
  return (view, reference) => {
    const latest = new Set(newestOfEachKey(listEntries(view)));
    const matches = view.tasks().flatMap(({ task: { id, body }, state }) => {
      const pull = parsePullKey(body.key);
      const isMatch = pull?.number === reference.number && matchesRepository(pull.repository, reference);
      return isMatch && latest.has(id) && predicate(state) ? [{ id, createdAt: body.createdAt, pull }] : [];
    });
    const newestFirst = matches.sort((a, b) => b.createdAt - a.createdAt);
    return [...Map.groupBy(newestFirst, ({ pull }) => pull.repository).values()].flatMap(
      ([newest]) => newest?.id ?? [],
    );
  };
}

function newestOfEachKey(tasks: readonly TaskEntry[]): readonly TaskId[] {
  const byKey = Map.groupBy(tasks, ({ key }) => key);
  const newestFirst = (a: TaskEntry, b: TaskEntry): number =>
    b.round - a.round || Number(a.isDuplicate) - Number(b.isDuplicate);
  return [...byKey.values()].flatMap((rounds) => rounds.toSorted(newestFirst)[0]?.id ?? []);
}

/** A number of up to 7 digits means an issue or pull request, never an id: displayed ids have at least 8 characters. */
const isIssueNumber = (text: string): boolean => /^\d{1,7}$/.test(text);

function findIdsByPrefix(view: TaskSource, text: string): readonly TaskId[] {
  const prefix = text.toLowerCase();
  if (!/^[0-9a-f]{1,64}$/.test(prefix) || isIssueNumber(prefix)) return [];
  if (prefix.length === 64) return [prefix as TaskId];
  return entriesWithIdPrefix(view, prefix).map(({ id }) => id);
}

const entriesWithIdPrefix = (view: TaskSource, prefix: string): readonly TaskEntry[] =>
  listEntries(view).filter(({ id }) => id.startsWith(prefix));

/**
 * Formats the "no such task" message. If the number could be an all-digit id prefix, the message suggests the matching
 * ids. Inside a clone, the CLI has already expanded `8719` to `acme/shop#8719`. Numbers below 100 get no suggestions,
 * because too many ids start with them.
 */
export function describeMissing(view: TaskSource, input: string): string {
  const [, digits = null] = /(?:^|#)(\d{3,7})$/.exec(input) ?? [];
  const subject = isIssueNumber(input) ? `for an issue or pull request ${input}` : input.slice(0, 64);
  const suggestions = digits === null ? [] : entriesWithIdPrefix(view, digits).slice(0, maxCandidates);
  if (suggestions.length === 0) return `there is no task ${subject}: \`peer tasks\` lists them`;
  const suggestionList = suggestions
    .map(({ id, title }) => `${shortTaskId(id)} (${clipText(sanitizeLine(title), 60)})`)
    .join(' or ');
  return `there is no task ${subject}: to name a task by its id, type ${suggestionList}`;
}

/**
 * Formats ambiguous matches as `3f9a01c2 (acme/app#9), 3f9a77b0 (a prompt)`, with enough of each id to tell them apart.
 */
export function describeCandidates(view: TaskSource, candidates: readonly TaskId[], input: string): string {
  const keys = new Map(listEntries(view).map(({ id, key }) => [id, key]));
  return candidates
    .map((id) => {
      const key = keys.get(id) ?? '';
      const length = id.startsWith(input) ? Math.max(8, input.length + 4) : 8;
      return `${id.slice(0, length)} (${formatTaskKey(key) ?? 'a prompt'})`;
    })
    .join(', ');
}
