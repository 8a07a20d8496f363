import { sanitizeLine } from '../../base/console-text.ts';
import { clip } from '../../base/lines.ts';
import { parseReference } from '../../base/user-input/reference.ts';
import { isDuplicate, isTerminal, type TaskState } from '../../protocol/state.ts';
import { type ContinuedBranch, existingBranchOf } from '../../protocol/task/source.ts';
import type { Tombstone } from '../../protocol/tombstone.ts';
import { compareStrings } from '../../protocol/values/compare-strings.ts';
import type { TaskId, TaskKey } from '../../protocol/values/ids.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import { formatTaskKey, isRecheck, parseIssueKey, parsePullKey } from '../../protocol/values/task-key.ts';
import { listRenames } from '../../protocol/watching/repository-names.ts';
import type { TaskJson } from '../../view/task-json.ts';
import { isOnForge } from '../../view/text/task-name.ts';
import type { TaskView } from '../core/step/io.ts';
import type { View } from '../core/view.ts';

/** A full task, or the tombstone of a pruned task. */
export type FoundTask =
  { readonly type: 'found'; readonly view: TaskView } | { readonly type: 'pruned'; readonly tombstone: Tombstone };

export type LookupResult =
  FoundTask | { readonly type: 'none' } | { readonly type: 'several'; readonly candidates: readonly TaskId[] };

type TaskIndex = Pick<View, 'tasks' | 'task' | 'tombstones' | 'tombstone' | 'watches'>;

const maxCandidates = 10;

/**
 * Finds a task by its issue (`7`, `#7`, `shop#7`, `acme/shop#7`, a URL), its pull request, its id or an id prefix. If
 * the task was retried, returns the newest round.
 */
export const findTask = (view: TaskIndex, text: string): LookupResult =>
  findTaskWith(view, text, [findRequestsOnPull, createFollowUpFinder(() => true), findRecheck]);

/**
 * Like `findTask`, but a pull request number first matches that pull request's newest failed follow-up task, then an
 * unfinished follow-up task. Retrying the original task would open a second pull request.
 */
export const findTaskToRetry = (view: TaskIndex, text: string): LookupResult =>
  findTaskWith(view, text, [
    createFollowUpFinder(({ phase }) => phase.name === 'failed'),
    createFollowUpFinder((state) => !isTerminal(state)),
    findRequestsOnPull,
  ]);

/**
 * Like `findTask`, but a pull request number first matches an unfinished follow-up task on that pull request. The task
 * that opened the pull request has already ended.
 */
export const findTaskToCancel = (view: TaskIndex, text: string): LookupResult =>
  findTaskWith(view, text, [createFollowUpFinder((state) => !isTerminal(state)), findRequestsOnPull]);

/** Finds tasks by issue or pull request number. */
type TaskFinder = (view: TaskIndex, reference: NumberReference) => readonly TaskId[];

/**
 * Finds the task that `text` refers to. `pullRequestFinders` resolve a pull request number: they are tried in order,
 * and the first non-empty result wins.
 */
function findTaskWith(view: TaskIndex, text: string, pullRequestFinders: readonly TaskFinder[]): LookupResult {
  const reference = parseNumberReference(text, listRenames(view.watches()));
  // Search both issues and pull requests: the same number can be an issue in one repository and a pull request in
  // another.
  const idsByNumber =
    reference === null
      ? []
      : [
          ...findIssueTasks(view, reference),
          ...(pullRequestFinders.map((finder) => finder(view, reference)).find(({ length }) => length > 0) ?? []),
        ];
  const ids = idsByNumber.length > 0 ? idsByNumber : findIdsByPrefix(view, text);
  const [first, second] = ids;
  if (first === undefined) return { type: 'none' };
  if (second !== undefined) return { type: 'several', candidates: ids.slice(0, maxCandidates) };
  return findTaskById(view, first) ?? { type: 'none' };
}

export function findTaskById(view: TaskIndex, id: TaskId): FoundTask | null {
  const task = view.task(id);
  if (task !== null) return { type: 'found', view: task };
  const tombstone = view.tombstone(id);
  return tombstone && { type: 'pruned', tombstone };
}

/**
 * Returns the key under which the draft's issue has its newest task. That key has a former name of the repository if the
 * task is older than a rename. A submission with another key would do the same work again.
 */
export function findStoredKey(view: TaskIndex, key: TaskKey): TaskKey {
  const name = parseIssueKey(key) === null || listRenames(view.watches()).length === 0 ? null : formatTaskKey(key);
  const found = name === null ? null : findTaskWith(view, name, []);
  return found?.type === 'found' ? found.view.task.body.key : found?.type === 'pruned' ? found.tombstone.key : key;
}

/**
 * Returns a function that gives a task its `reference`, if each lookup above finds that task by its issue. With several
 * repositories, a bare number could be ambiguous, or mean an issue of the clone in which the command runs.
 */
export function createReferenceAdder(view: Pick<View, 'repositories' | 'rounds' | 'watches'>) {
  const formerNames = listRenames(view.watches()).map(({ from }): string => from);
  let forgeNames: readonly string[] | undefined;
  return (task: TaskJson): TaskJson => {
    const issue = parseIssueKey(task.key);
    // Only its id continues dismissed work, and another repository may have taken over a former name.
    if (issue === null || task.resolution !== undefined || formerNames.includes(issue.repository)) return task;
    const newest = view
      .rounds(task.key as TaskKey)
      .filter(({ round, end }) => round >= task.round && !isDuplicate(end));
    if (newest.length !== 1 || newest[0]?.task !== task.id) return task;
    forgeNames ??= view.repositories().filter(isOnForge);
    const isOnlyRepository = forgeNames.every((name) => name.toLowerCase() === issue.repository);
    return { ...task, reference: `${isOnlyRepository ? '' : `${issue.repository}#`}${issue.number}` };
  };
}

/** The properties by which a user can refer to a task. */
interface TaskEntry {
  readonly id: TaskId;
  readonly key: string;
  readonly title: string;
  readonly round: number;
  /** True if the task was cancelled in favour of another task of the same round. */
  readonly isDuplicate: boolean;
  /** The pull request that the task opened or adds to. */
  readonly pull: ContinuedBranch['pull'];
  readonly createdAt: number;
}

/** Lists all tasks, with pruned tasks last. */
function listEntries(view: TaskIndex): readonly TaskEntry[] {
  const fullTasks = view.tasks().map(({ task: { id, body }, state }) => {
    const { isDuplicate, pull } = pickOutcome(state.phase);
    const { createdAt } = body;
    return { id, ...pickIdentifiers(body), isDuplicate, createdAt, pull: pull ?? existingBranchOf(body)?.pull ?? null };
  });
  const prunedTasks = view.tombstones().map((tombstone) => ({
    id: tombstone.task,
    createdAt: tombstone.createdAt,
    ...pickIdentifiers(tombstone),
    ...pickOutcome(tombstone.end),
  }));
  return [...fullTasks, ...prunedTasks.sort((a, b) => compareStrings(a.id, b.id))];
}

const pickIdentifiers = ({ key, title, round }: Pick<Tombstone, 'key' | 'title' | 'round'>) => ({ key, title, round });

const pickOutcome = (phase: TaskState['phase'] | Tombstone['end']): Pick<TaskEntry, 'isDuplicate' | 'pull'> => ({
  isDuplicate: phase.name === 'cancelled' && phase.duplicateOf !== null,
  pull: phase.name === 'done' ? phase.result.pullRequest : null,
});

interface NumberReference {
  readonly number: number;
  /**
   * Returns the current name of a task's repository, or null if the reference names another one. A reference may use
   * any name that the repository has had, with or without its owner.
   */
  matchRepository(storedName: string, createdAt: number): string | null;
}

function parseNumberReference(text: string, renames: ReturnType<typeof listRenames>): NumberReference | null {
  const { owner, name, number = null } = parseReference(text) ?? {};
  const given = [owner, name]
    .filter((part) => part != null)
    .join('/')
    .toLowerCase();
  const matchRepository: NumberReference['matchRepository'] = (storedName, createdAt) => {
    const current = renames.find(({ from, until }) => from === storedName && createdAt < until)?.to ?? storedName;
    const former = renames.flatMap(({ from, to, until }) => (to === current && until === Infinity ? from : []));
    return given === '' || [current, ...former].some((one) => `/${one}`.endsWith(`/${given}`)) ? current : null;
  };
  return number === null ? null : { number, matchRepository };
}

/** `newestFirst` are matches, each with the current name of its repository. */
const firstOfEachRepository = (newestFirst: readonly { id: TaskId; repository: string }[]): readonly TaskId[] =>
  [...Map.groupBy(newestFirst, ({ repository }) => repository).values()].flatMap(([newest]) => newest?.id ?? []);

/** Finds the newest round of each issue with the given number. */
const findIssueTasks: TaskFinder = (view, reference) => {
  const matches = listEntries(view).flatMap((entry) => {
    const issue = parseIssueKey(entry.key);
    const repository =
      issue?.number === reference.number ? reference.matchRepository(issue.repository, entry.createdAt) : null;
    return repository === null ? [] : { ...entry, repository };
  });
  // Round numbers start again under each name of a repository.
  const newestIds = newestRoundOfEachKey(matches);
  return firstOfEachRepository(
    matches.filter(({ id }) => newestIds.includes(id)).sort((a, b) => b.createdAt - a.createdAt),
  );
};

/** For each pull request with the given number, finds the newest task that a person asked for. */
const findRequestsOnPull: TaskFinder = (view, reference) => {
  const matches = listEntries(view).flatMap((entry) => {
    const { key, pull, isDuplicate } = entry;
    if (pull?.number !== reference.number || isDuplicate || parsePullKey(key)?.number === pull.number) return [];
    const { owner, name } = parseReference(pull.url) ?? { owner: '', name: '' };
    // Check both repository names, which differ if the repository was renamed after the task was submitted.
    const names = [`${owner}/${name}`.toLowerCase(), parseIssueKey(key)?.repository ?? []].flat();
    const [repository] = names.flatMap((candidate) => reference.matchRepository(candidate, entry.createdAt) ?? []);
    return repository === undefined ? [] : [{ ...entry, repository }];
  });
  const newestFirst = matches.sort((a, b) => (a.key === b.key ? b.round - a.round : b.createdAt - a.createdAt));
  return firstOfEachRepository(newestFirst);
};

/**
 * Creates a finder for follow-up tasks. For each pull request with the given number, the finder returns the newest
 * follow-up that matches `predicate`.
 */
function createFollowUpFinder(predicate: (state: TaskState) => boolean, findsRechecks = false): TaskFinder {
  return (view, reference) => {
    const newestRoundIds = new Set(newestRoundOfEachKey(listEntries(view)));
    const matches = view.tasks().flatMap(({ task: { id, body }, state }) => {
      const pull = isRecheck(body) === findsRechecks ? parsePullKey(body.key) : null;
      const { createdAt } = body;
      const repository =
        pull?.number === reference.number ? reference.matchRepository(pull.repository, createdAt) : null;
      return repository !== null && newestRoundIds.has(id) && predicate(state) ? [{ id, createdAt, repository }] : [];
    });
    return firstOfEachRepository(matches.sort((a, b) => b.createdAt - a.createdAt));
  };
}

/** Somebody else's pull request may have had nothing but test runs. */
const findRecheck = createFollowUpFinder(() => true, true);

function newestRoundOfEachKey(tasks: readonly TaskEntry[]): readonly TaskId[] {
  const byKey = Map.groupBy(tasks, ({ key }) => key);
  const newestFirst = (a: TaskEntry, b: TaskEntry): number =>
    b.round - a.round || Number(a.isDuplicate) - Number(b.isDuplicate);
  return [...byKey.values()].flatMap((rounds) => rounds.toSorted(newestFirst)[0]?.id ?? []);
}

/**
 * Whether the text is an issue or pull request number. A number with at most 7 digits is never treated as an id prefix,
 * because displayed ids have at least 8 characters.
 */
const isIssueNumber = (text: string): boolean => /^\d{1,7}$/.test(text);

function findIdsByPrefix(view: TaskIndex, text: string): readonly TaskId[] {
  const prefix = text.toLowerCase();
  if (!/^[0-9a-f]{1,64}$/.test(prefix) || isIssueNumber(prefix)) return [];
  if (prefix.length === 64) return [prefix as TaskId];
  return entriesWithIdPrefix(view, prefix).map(({ id }) => id);
}

const entriesWithIdPrefix = (view: TaskIndex, prefix: string): readonly TaskEntry[] =>
  listEntries(view).filter(({ id }) => id.startsWith(prefix));

/**
 * Formats the "no such task" message. The user may have meant an id prefix that has only digits, so the message
 * suggests the tasks whose ids start with the number. The number may follow a `#`, because in a clone the CLI turns
 * `8719` into `acme/shop#8719`. Numbers below 100 get no suggestions, because too many ids start with them.
 */
export function describeMissingTask(view: TaskIndex, input: string): string {
  const [, digits = null] = /(?:^|#)(\d{3,7})$/.exec(input) ?? [];
  const subject = isIssueNumber(input) ? `for an issue or pull request ${input}` : input.slice(0, 64);
  const suggestions = digits === null ? [] : entriesWithIdPrefix(view, digits).slice(0, maxCandidates);
  if (suggestions.length === 0) return `there is no task ${subject}: \`peer tasks\` lists them`;
  const suggestionList = suggestions
    .map(({ id, title }) => `${shortTaskId(id)} (${clip(sanitizeLine(title), 60)})`)
    .join(' or ');
  return `there is no task ${subject}: to name a task by its id, type ${suggestionList}`;
}

/**
 * Formats ambiguous matches as `3f9a01c2 (acme/app#9), 3f9a77b0 (a prompt)`. Each id is long enough to tell the matches
 * apart.
 */
export function describeCandidates(view: TaskIndex, candidates: readonly TaskId[], input: string): string {
  const keys = new Map(listEntries(view).map(({ id, key }) => [id, key]));
  return candidates
    .map((id) => {
      const key = keys.get(id) ?? '';
      const length = id.startsWith(input) ? Math.max(8, input.length + 4) : 8;
      return `${id.slice(0, length)} (${formatTaskKey(key) ?? 'a prompt'})`;
    })
    .join(', ');
}
