import { readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import PQueue from 'p-queue';
import { showControls } from '../../base/console-text.ts';
import { CliError, failedError } from '../../base/exit.ts';
import type { ProcessContext } from '../../base/process-context.ts';
import { secrets } from '../../base/secrets/secrets.ts';
import { tryMerge } from '../../git/commit/merge.ts';
import { type GitOptions, git } from '../../git/git.ts';
import { findMergeBase, gitOutput, hasCommit, isAncestor, splitNul } from '../../git/git-queries.ts';
import { type BundlePack, importPack } from '../../git/local/bundle-pack.ts';
import { findLocalClone } from '../../git/local/clone.ts';
import { initBare } from '../../git/remote/mirror.ts';
import { inReviewOrder } from '../../git/workspace/review-order.ts';
import type { ControlClient } from '../../peer/control/client.ts';
import { ControlError } from '../../peer/control/errors.ts';
import type { Handlers, RouteReply } from '../../peer/control/routes.ts';
import type { WorkJson, WorkQuery } from '../../peer/control/schemas/work.ts';
import { locateHome } from '../../peer/home/home.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import type { TaskJson } from '../../view/task-json.ts';
import { failedSaveHint, isEnded } from '../../view/text/task-text.ts';
import { lastChangeTimeOf } from '../../view/work.ts';
import { findRemoteFor } from './repository.ts';
import {
  type CurrentWork,
  createScratchFolder,
  extractPack,
  fetchCommits,
  formatNoWorkReason,
  formatWorkAge,
  requestWork,
} from './saved-work.ts';

interface DatedWork {
  readonly work: NonNullable<WorkJson['work']>;
  /** Says when the work was saved, such as `saved at 14:05, 40 s ago`. */
  readonly ageText: string;
}

export interface Diff extends DatedWork {
  /** The output of `git diff`. Has no colours if the changed files contain terminal control characters. */
  readonly text: string;
  readonly hasColours: boolean;
  /** The files that `text` cuts off or lacks, because of `maxBytes`. */
  readonly omittedPaths: readonly string[];
}

export interface DiffStyle {
  /** Whether to show only a summary per file, like `git diff --stat`. */
  readonly stat?: boolean;
  readonly colours?: boolean;
  readonly columns?: number | null;
  readonly maxBytes?: number;
}

/** Two published commits. */
export interface DiffRange extends Pick<WorkJson, 'repository'> {
  readonly base: CommitId;
  readonly commit: CommitId;
  /** An earlier version of the same change. The diff then shows only how the change differs from that version. */
  readonly since?: Pick<DiffRange, 'base' | 'commit'>;
  readonly signal?: AbortSignal;
}

interface ScratchRepository {
  readonly gitDir: string;
  readonly cwd: string;
  readonly pack: BundlePack | null;
}

/** Runs `git diff` on a task's work, with more flags and options. */
type RunDiff = (flags: readonly string[], options: GitOptions) => ReturnType<typeof git>;

/** git compares each file with each line of the order. Further files come last, by name. */
const maxOrderedFiles = 2_000;

/** The diff of a generated file must not push the others out of a limited view. */
const largeDiffBytes = 100_000;

const fileHeading = 'diff --git ';

/** Returns the size of each file's diff, in git's order. A file that becomes a link has the same heading twice. */
async function measureDiffs(runDiff: RunDiff): Promise<readonly number[]> {
  const bytesByHeading = new Map<string, number>();
  let [heading, unfinishedLine] = ['', ''];
  const onOutput = (chunk: Buffer): void => {
    const lines = (unfinishedLine + chunk.toString('latin1')).split('\n');
    // A minified file may be one endless line.
    unfinishedLine = lines.pop()?.slice(0, largeDiffBytes) ?? '';
    for (const line of lines) {
      if (line.startsWith(fileHeading)) heading = line;
      bytesByHeading.set(heading, (bytesByHeading.get(heading) ?? 0) + line.length + 1);
    }
  };
  await runDiff([], { onOutput });
  return [...bytesByHeading.values()];
}

/** Lists the file in which the text ends, and those after it. */
async function listOmittedPaths(runDiff: RunDiff, order: string, text: string): Promise<readonly string[]> {
  const begunCount = new Set(text.split('\n').filter((line) => line.startsWith(fileHeading))).size;
  const { stdout } = await runDiff([order, '--name-only', '-z'], { loadsUserConfig: true });
  return splitNul(stdout).slice(Math.max(0, begunCount - 1));
}

/** Returns the flag that makes git show the files in the order of a review. */
async function prepareOrder(runDiff: RunDiff, scratchDir: string): Promise<string> {
  const paths = splitNul((await runDiff(['--name-only', '-z'], {})).stdout);
  const sizes = await measureDiffs(runDiff);
  const { small = [], large = [] } = Object.groupBy(paths, (_, index) =>
    (sizes[index] ?? 0) > largeDiffBytes ? 'large' : 'small',
  );
  const patterns = [...inReviewOrder(small), ...inReviewOrder(large)]
    .slice(0, maxOrderedFiles)
    .map((path) => path.replaceAll(/[\\*?[#]/g, '\\$&').replaceAll('\n', '?'));
  const file = join(scratchDir, 'order');
  await writeFile(file, `${patterns.join('\n')}\n`);
  return `-O${file}`;
}

async function readUpTo(maxBytes: number, run: (onOutput: (chunk: Buffer) => void) => Promise<unknown>) {
  const chunks: Buffer[] = [];
  let bytes = 0;
  await run((chunk) => {
    if (bytes < maxBytes) chunks.push(chunk);
    bytes += chunk.length;
  });
  const kept = Buffer.concat(chunks).subarray(0, maxBytes);
  // Drop a line that was cut, because half a secret would not be masked.
  return { text: kept.toString('utf8', 0, kept.lastIndexOf('\n') + 1), isTruncated: kept.length < bytes };
}

/** Diffs a task's work, or else `range`, for a person to read. The user's git settings apply. */
export const computeDiff = (
  context: Pick<ProcessContext, 'env' | 'cwd'>,
  client: ControlClient,
  task: TaskJson,
  { stat = false, colours = false, columns = null, maxBytes = Number.POSITIVE_INFINITY }: DiffStyle = {},
  range?: DiffRange,
): Promise<Diff> =>
  withWork(
    context,
    client,
    task,
    async (runDiff, { cwd }) => {
      const statArgs = stat ? [columns === null ? '--stat' : `--stat=${columns}`] : [];
      const order = await prepareOrder(runDiff, cwd);
      const flags = [...statArgs, order];
      const format = (colourMode: string, limit: number) =>
        readUpTo(limit, (onOutput) =>
          runDiff([...flags, `--color=${colourMode}`], { loadsUserConfig: true, onOutput }),
        );
      const { text, isTruncated } = await format('never', maxBytes);
      // Only a text that was read to its end is known to have no escape sequences of its own.
      const hasColours = colours && !isTruncated && showControls(text) === text.replaceAll('\r\n', '\n');
      const shown = hasColours ? (await format('always', Number.POSITIVE_INFINITY)).text : text;
      const omittedPaths = isTruncated ? await listOmittedPaths(runDiff, order, text) : [];
      return { text: shown.replace(/\n$/, ''), hasColours, omittedPaths };
    },
    { range },
  );

/**
 * Diffs a task's work for `git apply`. The patch stays bytes, because files have any encoding. It ignores the user's git
 * settings, such as `diff.noprefix`.
 * @throws CliError if the patch contains one of this shell's secrets: a mask would end up in the patched file.
 */
export const computePatch = (
  context: Pick<ProcessContext, 'env' | 'cwd'>,
  client: ControlClient,
  task: TaskJson,
): Promise<DatedWork & { readonly patch: Buffer }> =>
  withWork(context, client, task, async (runDiff) => {
    const chunks: Buffer[] = [];
    await runDiff(['--binary'], { onOutput: (chunk) => chunks.push(chunk) });
    const patch = Buffer.concat(chunks);
    const [secret] = secrets.findInFileChunk(patch.toString());
    if (secret === undefined) return { patch };
    const fix = `\`peer checkout ${shortTaskId(task.id)}\` brings the work into your clone`;
    throw failedError(`no patch was printed, because it contains the secret ${secret.name}: ${fix}`);
  });

/** More than a person reads on a page. */
const maxPageDiffBytes = 512 * 1024;

/** Serves diffs to the page, one at a time, because each may fetch a repository. */
export function diffHandlers(context: ProcessContext, client: ControlClient): Handlers {
  const queue = new PQueue({ concurrency: 1 });
  const readDiff = async (id: string, query: WorkQuery): Promise<RouteReply<'diff'>> => {
    const read = async (runDiff: RunDiff, { pack, gitDir, cwd }: ScratchRepository) => {
      const order = await prepareOrder(runDiff, cwd);
      // By default, git writes each byte of a name such as 請求書.ts in octal.
      const settings = [['core.quotePath', 'false']] as const;
      const diff = await readUpTo(maxPageDiffBytes, (onOutput) => runDiff([order], { onOutput, settings }));
      // Commands load this file too, and need no Markdown parser.
      const { readDescription } = await import('./description.ts');
      return { ...diff, description: pack && (await readDescription(pack, gitDir, cwd).catch(() => null)) };
    };
    const { text, isTruncated, description } = await withWork(
      { ...context, cwd: '/' },
      client,
      await client.task(id),
      read,
      { query },
    );
    return { diff: secrets.redact(text), truncated: isTruncated, ...(description && { description }) };
  };
  return {
    diff: ({ id, query }) => {
      const reply = queue.add(() => readDiff(id, query));
      return reply.catch((error) => {
        throw error instanceof CliError ? new ControlError('conflict', error.message) : error;
      });
    },
  };
}

/**
 * Fetches a task's work, and lets `read` diff it against its base. Needs no local clone and modifies none.
 * @throws CliError if the task has no work.
 */
async function withWork<T>(
  context: Pick<ProcessContext, 'env' | 'cwd'>,
  client: ControlClient,
  task: TaskJson,
  read: (runDiff: RunDiff, repository: ScratchRepository) => Promise<T>,
  { range, query }: { readonly range?: DiffRange | undefined; readonly query?: WorkQuery } = {},
): Promise<DatedWork & T> {
  const current = range ? describeRange(task, range) : await requestWork(context, client, task, query);
  if (current.work === null) throw failedError(formatNoWorkReason(task));
  await using scratch = await createScratchFolder(context);
  const repository = await createScratchRepository(context, current, current.work, scratch.path, range);
  const repositoryOptions = { gitDir: repository.gitDir, cwd: repository.cwd, signal: range?.signal };
  const work = { ...current.work, base: await findDiffBase(current, current.work, repositoryOptions) };
  const earlier = range && (await moveToNewBase(range, repository));
  const commits = [earlier ?? work.base ?? `${work.commit}^`, work.commit];
  const result = await read(
    (flags, options) =>
      git(['diff', '--no-ext-diff', '--no-textconv', '--ignore-submodules=none', ...flags, ...commits], {
        ...repositoryOptions,
        ...options,
      }),
    repository,
  );
  return { ...result, work, ageText: formatWorkAge(work) + describeUnfinished(task, work) };
}

function describeUnfinished(task: TaskJson, { branch, at }: DatedWork['work']): string {
  if (!isEnded(task)) return '; the task has not ended';
  if (branch !== null) return '';
  const cancelledAt = task.state === 'cancelled' ? task.attempts.at(-1)?.endedAt : null;
  const isFromBeforeCancel = cancelledAt != null && Date.parse(at) < Date.parse(cancelledAt);
  return isFromBeforeCancel ? `, before the cancel. ${failedSaveHint(task.id)}` : '; not published';
}

/** Adds the base branch's news to the earlier version. A file with a conflict stays as it was, so its diff hides nothing. */
async function moveToNewBase({ since, base, signal }: DiffRange, { gitDir, cwd }: ScratchRepository) {
  if (since === undefined || since.base === base) return since?.commit;
  const context = { publishDir: gitDir, scratch: cwd, signal: signal ?? new AbortController().signal };
  return (await tryMerge(context, [since.base], since.commit, base, since.commit)).tree;
}

type ShownWork = Omit<CurrentWork, 'lineage'> & Partial<CurrentWork>;

/** Describes published commits as work that has no bundle and no lineage. */
const describeRange = (task: TaskJson, { repository, base, commit }: DiffRange): ShownWork => ({
  repository,
  work: { branch: task.result?.branch ?? null, base, commit, at: lastChangeTimeOf(task), bundle: null },
});

/**
 * Returns the handed-over head, so that the diff shows what was added to it. If a merge or a rebase has brought in others'
 * changes since, returns the commit at which the work leaves the branch that it aims at.
 */
async function findDiffBase({ lineage, targetTip }: ShownWork, { base, commit }: Diff['work'], options: GitOptions) {
  const head = lineage?.handover?.commit;
  if (head !== undefined && (await hasCommit(head, options)) && (await isAncestor(head, commit, options))) {
    if ((await gitOutput(['rev-list', '--merges', '-1', commit, `^${head}`], options)) === '') return head;
  }
  return (targetTip && (await findMergeBase(commit, targetTip, options))) ?? base;
}

/** How many commits to fetch if `findDiffBase` needs the history. */
const historyDepth = 100;

/**
 * Creates a temporary bare repository that contains the work. Reads the base commit from a local clone or mirror
 * through git alternates. Falls back to a shallow fetch.
 */
async function createScratchRepository(
  context: Pick<ProcessContext, 'env' | 'cwd'>,
  { repository, lineage, targetTip }: ShownWork,
  work: Diff['work'],
  scratchDir: string,
  { signal, since }: Partial<DiffRange> = {},
): Promise<ScratchRepository> {
  const gitDir = join(scratchDir, 'work.git');
  const options = { gitDir, cwd: scratchDir, signal };
  const isPublished = work.branch !== null;
  const extracting = extractPack(work, scratchDir);
  // Published work is on its branch, and needs the pack only for its description.
  const pack = (await (isPublished ? extracting?.catch(() => null) : extracting)) ?? null;
  const requiredCommits = [
    ...(work.base === null ? [] : [work.base]),
    ...(pack?.hasWork && !isPublished ? pack.prerequisites : [work.commit]),
    ...(isPublished && pack?.outputCommit && targetTip === undefined ? pack.prerequisites : []),
  ];
  if (targetTip !== undefined) requiredCommits.push(targetTip);
  if (since !== undefined) requiredCommits.push(since.base, since.commit);
  const clone = await findLocalClone(context.cwd);
  const { mirrors } = locateHome(context.env);
  const localGitDirs = [
    ...(clone === null ? [] : [clone.commonDir]),
    ...(await readdir(mirrors).catch(() => [])).map((name) => join(mirrors, name)),
  ];
  const alternates = join(gitDir, 'objects', 'info', 'alternates');
  await initBare(gitDir, work.commit);
  await writeFile(alternates, localGitDirs.map((localGitDir) => `${join(localGitDir, 'objects')}\n`).join(''));
  // Check all objects: a partial clone has commits without all of their blobs.
  const hasAllObjects = await git(['rev-list', '--objects', '--quiet', '--no-walk', ...requiredCommits], options).then(
    () => true,
    () => false,
  );
  if (!hasAllObjects) {
    await rm(alternates);
    const cloneRemote = clone && (await findRemoteFor(repository, clone, context));
    const needsHistory = targetTip !== undefined || (lineage?.handover && lineage.continues);
    const fetchFlags = [`--depth=${needsHistory ? historyDepth : work.base === null ? 2 : 1}`];
    await fetchCommits(requiredCommits, { context, repository, cloneRemote, gitOptions: options, fetchFlags });
  }
  if (pack !== null && !isPublished) await importPack(pack, options);
  return { ...options, pack };
}
