import { findMergeBaseWithBranch } from '../../forge/code-host.ts';
import { MeshComments } from '../../forge/comments.ts';
import { nullIfNotFound, nullIfRefused } from '../../forge/errors.ts';
import { isSameRepository } from '../../forge/names.ts';
import type { Pull } from '../../forge/reviews.ts';
import type { ForgeRepository } from '../../forge/server.ts';
import { isMeshComment, partsMarkerPrefix } from '../../forge/text/marker.ts';
import { type Comment, type Issue, loginOf } from '../../forge/tracker.ts';
import type { Part } from '../../protocol/parts/sections.ts';
import type { Work } from '../../view/work.ts';
import { isListedAt, type Restriction } from '../commands/access/restriction.ts';
import { parsePeerCommand } from '../commands/syntax/grammar.ts';
import { isPartEdited } from './comment-text.ts';
import type { Family, PartFacts } from './decide.ts';
import { type Entry, type PartsRecord, parseEntries, parseRecord, partMarker } from './record.ts';

export interface ReadDeps {
  readonly forge: ForgeRepository;
  /** Whether markers and words count from this login. */
  isTrusted(login: string | null): Promise<boolean>;
}

/** A family, with the texts that its agents get. */
export interface ReadFamily extends Family {
  readonly number: number;
  /** Null if it was deleted or moved. */
  readonly parent: Issue | null;
  /** The comments that hold the record, oldest first. Two pollers may have written it at once. */
  readonly copies: readonly Comment[];
  /** What those who may start work have said on the parent since the approval. */
  readonly said: readonly Comment[];
  readonly parts: readonly ReadPart[];
}

export interface ReadPart extends PartFacts {
  readonly found: Issue | null;
}

interface ReadInput {
  readonly number: number;
  /** The watch's base branch, or else the default one. */
  readonly base: string;
  readonly restriction: Restriction;
  readonly workOf: (issue: number) => readonly Work[];
  /** The issues that this PC has just created. A forge's list may lack them. */
  readonly created: readonly number[];
}

export async function filterTrusted(
  { isTrusted }: ReadDeps,
  comments: readonly Comment[],
): Promise<readonly Comment[]> {
  const trusted: Comment[] = [];
  for (const comment of comments) if (await isTrusted(comment.by?.login ?? null)) trusted.push(comment);
  return trusted;
}

/** Lists the comments with this mesh's records and their entries. */
function listOwnRecords({ forge, isTrusted }: ReadDeps, comments: readonly Comment[]): Promise<readonly Comment[]> {
  const marked = comments.filter(({ body }) => body.startsWith(partsMarkerPrefix));
  return new MeshComments(forge, isTrusted).filter(marked, partsMarkerPrefix);
}

/** Finds the record of the issue's newest plan. Of two comments with the same record, the oldest counts. */
export async function findRecord(deps: ReadDeps, comments: readonly Comment[]) {
  const trusted = await listOwnRecords(deps, comments);
  const records = trusted.flatMap((comment) => {
    const record = parseRecord(comment);
    return record === null ? [] : { record, comment };
  });
  const newest = records.filter(({ record }) => record.id === records.at(-1)?.record.id);
  const record = newest[0]?.record;
  if (record === undefined) return null;
  return { record, copies: newest.map(({ comment }) => comment), entries: parseEntries(record.id, trusted) };
}

/** Lists the entries of all of the issue's records. The parts of an earlier plan may still have pull requests. */
export async function listAllEntries(deps: ReadDeps, comments: readonly Comment[]): Promise<readonly Entry[]> {
  const trusted = await listOwnRecords(deps, comments);
  const ids = new Set(trusted.flatMap((comment) => parseRecord(comment)?.id ?? []));
  return [...ids].flatMap((id) => parseEntries(id, trusted));
}

/** Returns null if the issue has no record. @throws ForgeError */
export async function readFamily(deps: ReadDeps, input: ReadInput): Promise<ReadFamily | null> {
  const { number, restriction, workOf, created } = input;
  const { tracker } = deps.forge;
  const comments = (await nullIfNotFound(tracker.listComments(number))) ?? [];
  const found = await findRecord(deps, comments);
  if (found === null) return null;
  const { record } = found;
  const [parent, listed] = await Promise.all([fetchOwnIssue(deps, number), tracker.listIssuesSince(record.at)]);
  const unlisted = created.filter((issue) => !listed.some((other) => other.number === issue));
  const fetched = await Promise.all(unlisted.map((issue) => fetchOwnIssue(deps, issue)));
  const issues = [...listed, ...fetched.filter((issue) => issue !== null)];
  const parts = await Promise.all(record.parts.map((part) => readPart(deps, input, record, part, issues)));
  const later = comments.filter(
    ({ by, at, body }) => at >= record.at && !isMeshComment(body) && isListedAt(restriction, loginOf(by), at),
  );
  const tasks = workOf(number).flatMap(({ steps, origin }) => steps.filter(({ key }) => key === origin.key));
  return {
    ...found,
    number,
    parent,
    isOpen: parent?.state === 'open',
    said: await filterTrusted(deps, later),
    tasks: tasks.sort((a, b) => a.round - b.round),
    parts,
  };
}

async function fetchOwnIssue({ forge }: ReadDeps, number: number): Promise<Issue | null> {
  const issue = await nullIfNotFound(forge.tracker.fetchIssue(number));
  return issue !== null && isSameRepository(issue.repository, forge.name) ? issue : null;
}

async function readPart(
  deps: ReadDeps,
  { number: parent, base, restriction, workOf }: ReadInput,
  record: PartsRecord,
  part: Part,
  issues: readonly Issue[],
): Promise<ReadPart> {
  const known = record.progress.parts[part.number - 1] ?? {};
  const marked: Issue[] = [];
  for (const issue of issues)
    if (issue.body.startsWith(partMarker(record.id, part.number, parent)) && (await deps.isTrusted(issue.author)))
      marked.push(issue);
  // Work that has begun stays where it is, even if the forge shows an older twin only now.
  const numbers = [known.issue ?? [], known.isStarted ? [] : marked.map((issue) => issue.number)].flat();
  if (numbers.length === 0)
    return {
      ...part,
      issue: null,
      found: null,
      twins: [],
      work: [],
      pull: null,
      commit: null,
      isStopped: false,
      isEdited: false,
    };
  const number = Math.min(...numbers);
  const found = issues.find((issue) => issue.number === number) ?? (await fetchOwnIssue(deps, number));
  const work = workOf(number);
  // A part that was reopened needs another merge.
  const pulls = [known.pull ?? [], work.flatMap(({ pull }) => pull?.number ?? [])]
    .flat()
    .filter((pull) => !known.isDone || pull > (known.pull ?? 0));
  const isUnchanged = found?.state !== 'open' && pulls.length === 0;
  // Once the last agent has started, a part is an ordinary issue.
  const isSettled = known.isDone === true && (isUnchanged || record.progress.isLastStarted === true);
  const isIdle = !isSettled && work.every(({ waitsFor }) => waitsFor === null);
  const comments = isIdle && found?.commentCount ? await listWritersComments(deps, number) : [];
  const commands = comments.flatMap(({ body, by, at }) => {
    const command = parsePeerCommand(body, () => false);
    return command !== null && (command.type === 'stop' || isListedAt(restriction, loginOf(by), at)) ? command : [];
  });
  const pull = isSettled ? null : await readPull(deps, found, pulls, base);
  const mayBeDoneByHand = !known.isDone && found?.state === 'closed' && pull?.state !== 'merged';
  return {
    ...part,
    issue: { number, state: found?.state ?? 'closed' },
    found,
    twins: marked.filter((twin) => twin.number !== number && twin.state === 'open').map((twin) => twin.number),
    work,
    pull,
    commit: mayBeDoneByHand ? await findCommitInBase(deps, number, work, base) : null,
    isEdited: found !== null && isPartEdited(found.body, record, parent, part),
    isStopped: commands.findLast(({ isVague }) => !isVague)?.type === 'stop',
  };
}

export async function listWritersComments(deps: ReadDeps, issue: number): Promise<readonly Comment[]> {
  const comments = await deps.forge.tracker.listComments(issue);
  return filterTrusted(
    deps,
    comments.filter(({ body }) => !isMeshComment(body)),
  );
}

/** A person may finish a part without a pull request: with a commit that closes its issue, or by merging its branch. */
async function findCommitInBase({ forge }: ReadDeps, issue: number, work: readonly Work[], base: string) {
  const closingCommit = await nullIfRefused(forge.tracker.findClosingCommit(issue));
  for (const commit of [closingCommit, work.at(-1)?.published?.result?.commit])
    if (commit && (await nullIfRefused(findMergeBaseWithBranch(forge.host, base, commit))) === commit) return commit;
  return null;
}

/** A person's own pull request counts too, if it has closed the issue. */
async function readPull(
  { forge }: ReadDeps,
  issue: Issue | null,
  numbers: readonly number[],
  base: string,
): Promise<PartFacts['pull']> {
  const closer = issue?.state === 'closed' ? await nullIfRefused(forge.tracker.findCloser(issue.number)) : null;
  const all = new Set([
    ...numbers,
    ...(closer && isSameRepository(closer.repository, forge.name) ? [closer.number] : []),
  ]);
  const stateOf = (pull: Pull | null): NonNullable<PartFacts['pull']>['state'] =>
    pull?.state === 'merged' && pull.base !== base ? 'elsewhere' : (pull?.state ?? 'closed');
  const pulls = await Promise.all(
    [...all]
      .sort((a, b) => a - b)
      .map(async (number) => ({ number, state: stateOf(await nullIfNotFound(forge.reviews.fetchPull(number))) })),
  );
  return pulls.find(({ state }) => state === 'merged') ?? pulls.at(-1) ?? null;
}
