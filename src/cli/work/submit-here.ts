import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { formatElapsed, pluralize, sanitizeLine, sanitizeName } from '../../base/console-text.ts';
import { CliError, ExitCodes, usageError } from '../../base/exit.ts';
import { readRegularFile } from '../../base/files/regular-file.ts';
import { gitOutput, gitOutputOrNull } from '../../git/git-queries.ts';
import {
  countChangedFiles,
  countUnpushedCommits,
  findSecretFiles,
  readUncommittedChanges,
  type UncommittedChanges,
} from '../../git/local/changes.ts';
import { findLocalClone, type LocalClone, resolveCommit } from '../../git/local/clone.ts';
import { packHandover } from '../../git/local/handover.ts';
import { readDefaultBase } from '../../git/mirror.ts';
import type { ControlClient, SubmitReplyJson } from '../../peer/control/client.ts';
import { handoverReplySchema } from '../../peer/control/work-schemas.ts';
import { registerFileSecrets } from '../../project/setup/register-file-secrets.ts';
import { type Checkpoint, checkpointSchema } from '../../protocol/checkpoint.ts';
import { type Draft, formatRepository, type Repository } from '../../protocol/record.ts';
import { type CommitId, commitIdSchema } from '../../protocol/values/ids.ts';
import { joinWords } from '../../view/cause-text.ts';
import type { Context } from '../context.ts';
import { withProgress } from '../output/progress.ts';
import type { SubmitFlags } from '../submit-flags.ts';
import { exportConversation, findConversation, type LocalConversation } from './conversations.ts';
import { findRemoteFor, type RepositoryRemote, withRemote } from './repository.ts';
import { createScratchFolder, rethrowAsOutdatedPeer, transferTimeoutMs } from './saved-work.ts';

/** Implements `peer submit --here`: submits the task together with the work in the user's clone. */
export async function submitHere(
  context: Context,
  client: ControlClient,
  draft: Draft,
  flags: SubmitFlags,
): Promise<SubmitReplyJson> {
  const again = flags.again === true;
  const clone = await findLocalClone(context.cwd);
  const remote = clone && (await findRemoteFor(draft.repository, clone, context));
  if (clone === null || remote === null)
    throw usageError(
      `--here sends the work in a clone of ${sanitizeLine(formatRepository(draft.repository))}, and this folder is not one: go there`,
    );
  const { session = null } = flags;
  const conversation =
    session === null ? null : await findConversation(context, clone.root, session === true ? null : session);
  const { head, base, branch } = await findMergeBase(context, clone, remote, draft);
  const changes = await readUncommittedChanges(clone);
  for (const path of await findSecretFiles(clone, changes, base))
    registerFileSecrets(path, (await readRegularFile(join(clone.root, path), 64 * 1024)) ?? '');
  await using scratch = await createScratchFolder(context);
  const sessionDir = conversation && join(scratch.path, 'session');
  if (conversation !== null && sessionDir !== null) await exportConversation(conversation, sessionDir);
  const packPromise = packHandover({
    clone,
    changes,
    head,
    base,
    message: draft.title,
    sessionDir,
    scratchDir: scratch.path,
  });
  const packed = await withProgress(context, 'packing your work', packPromise);
  if (changes.excludedPaths.length > 0)
    context.err(`not sent, as possible secrets or other repositories: ${formatPaths(changes.excludedPaths)}`);
  if (packed === null) {
    context.err(`note: this clone has no work beyond ${sanitizeLine(branch)}, so the task starts from there`);
    return client.submit({ draft, again });
  }
  const commitCount = Number(await gitOutput(['rev-list', '--count', head, `^${base}`], clone.options));
  context.err(formatHandoverSummary(commitCount, changes, conversation, branch));
  const handover = await createCheckpoint(packed.file, {
    base,
    commit: packed.commit,
    session: conversation?.executor ?? null,
  });
  const body = { draft: withHandover(draft, handover), again, file: packed.file };
  const uploadPromise = client.requestJson('/api/handovers', handoverReplySchema, {
    method: 'POST',
    body,
    timeoutMs: transferTimeoutMs,
  });
  const { reply, holders } = await withProgress(context, 'copying your work to the other PCs', uploadPromise).catch(
    rethrowAsOutdatedPeer,
  );
  if (reply.type === 'existing') {
    const hint = reply.ended
      ? 'add --again'
      : `end that with \`peer cancel ${reply.task.slice(0, 8)}\`, and add --again`;
    throw new CliError(ExitCodes.failed, `your work was not sent, because the issue has a task already: ${hint}`);
  }
  if (reply.type !== 'refused') reportCopiesAndSetExitCode(context, holders, draft.repository);
  return reply;
}

/** Tells the user which other PCs have a copy of the work. Sets a failure exit code if no other PC has one. */
function reportCopiesAndSetExitCode(context: Context, holders: readonly string[], { type }: Repository): void {
  if (holders.length === 0) {
    context.err('no other PC has your work: keep this PC on, or the task waits until it is back');
    return context.setExitCode(ExitCodes.failed);
  }
  const holdersText = `your work is on ${joinWords(holders.map(sanitizeName), 'and')}`;
  context.err(
    type === 'path'
      ? `${holdersText}, but the repository is a folder of this PC: keep it on`
      : `${holdersText}: you can close this PC`,
  );
}

/** Returns HEAD, the branch that the task's result targets, and the merge base of the two. */
async function findMergeBase(
  context: Context,
  { options }: LocalClone,
  cloneRemote: RepositoryRemote,
  { repository, base: requestedBranch }: Draft,
): Promise<{ readonly head: CommitId; readonly base: CommitId; readonly branch: string }> {
  const head = await resolveCommit('HEAD', options);
  if (head === null) throw usageError('this clone has no commit yet: check out a branch');
  const prefix = cloneRemote.name === null ? 'refs/heads/' : `refs/remotes/${cloneRemote.name}/`;
  const remoteDefault = await withRemote(context, repository, cloneRemote, (remote) =>
    readDefaultBase(remote, AbortSignal.timeout(20_000)),
  ).catch(() => null);
  // If the remote is unreachable, use the clone's cached default branch (such as `origin/HEAD`). Another PC may still
  // be able to run the task.
  const branch =
    requestedBranch ??
    remoteDefault?.branch ??
    (await gitOutputOrNull(['symbolic-ref', '--quiet', `${prefix}HEAD`], options))?.slice(prefix.length);
  if (branch === undefined) throw usageError("cannot find out the repository's default branch: name it with --base");
  const tip =
    (remoteDefault?.branch === branch ? await resolveCommit(remoteDefault.commit, options) : null) ??
    (await resolveCommit(prefix + branch, options));
  const base = tip && (await gitOutputOrNull(['merge-base', head, tip], options));
  if (base === null) {
    const isShallow = (await gitOutput(['rev-parse', '--is-shallow-repository'], options)) === 'true';
    const fetchCommand = `git fetch ${isShallow ? '--unshallow ' : ''}${cloneRemote.name ?? 'origin'} ${branch}:${prefix}${branch}`;
    throw usageError(
      sanitizeLine(
        `this clone has no commit in common with ${branch}: run \`${fetchCommand}\`, or name another branch with --base`,
      ),
    );
  }
  return { head: commitIdSchema.parse(head), base: commitIdSchema.parse(base), branch };
}

async function createCheckpoint(
  file: string,
  work: Pick<Checkpoint, 'base' | 'commit' | 'session'>,
): Promise<Checkpoint> {
  const content = await readFile(file);
  const blob = createHash('sha256').update(content).digest('hex');
  return checkpointSchema.parse({
    ...work,
    blob,
    bytes: content.length,
    attempt: 1,
    number: 1,
    finished: false,
    at: Date.now(),
  });
}

/**
 * Maximum number of issue labels to send with handed-over work. The limit keeps the task's `source` small: older peers
 * do not recognize a source with a handover, and store it only if it is small.
 */
const maxLabels = 10;

function withHandover({ source, ...draft }: Draft, handover: Checkpoint): Draft {
  if (source.type === 'pull') throw new Error('bug: a person has submitted a follow-up');
  const labels = source.type === 'issue' && { labels: source.labels.slice(0, maxLabels) };
  return { ...draft, source: { ...source, ...labels, handover } };
}

function formatHandoverSummary(
  commitCount: number,
  changes: UncommittedChanges,
  conversation: LocalConversation | null,
  branch: string,
): string {
  const files = [...new Set([...changes.writtenFileSizes.keys(), ...changes.deletedPaths])];
  const workLines = [
    ...(commitCount === 0 ? [] : [`  ${pluralize(commitCount, 'commit')} that ${sanitizeLine(branch)} does not have`]),
    ...(files.length === 0 ? [] : [`  ${pluralize(files.length, 'uncommitted file')}: ${formatPaths(files)}`]),
  ];
  const conversationText =
    conversation &&
    `your ${conversation.cliName} conversation ${conversation.id} (last used ${formatElapsed(Date.now() - conversation.modifiedAtMs)} ago)`;
  return [
    ...(workLines.length === 0 ? [] : ['sending your work, which will be published with the result:', ...workLines]),
    ...(conversationText === null ? [] : [`sending ${conversationText}, which stays on your PCs`]),
  ].join('\n');
}

const maxListedPaths = 10;

const formatPaths = (paths: readonly string[]): string =>
  sanitizeLine(paths.slice(0, maxListedPaths).join(', ')) +
  (paths.length > maxListedPaths ? `, and ${paths.length - maxListedPaths} more` : '');

/** Warns about unpushed and uncommitted work: a user who writes "finish my parser" expects the agent to see it. */
export async function warnAboutLocalWork(context: Context, repository: Repository): Promise<void> {
  const clone = await findLocalClone(context.cwd);
  const remote = clone && (await findRemoteFor(repository, clone, context));
  if (clone === null || remote === null) return;
  const commitCount = remote.name === null ? 0 : await countUnpushedCommits(clone, remote.name);
  const fileCount = countChangedFiles(await readUncommittedChanges(clone));
  const counts = [
    ...(commitCount === 0 ? [] : [pluralize(commitCount, 'unpushed commit')]),
    ...(fileCount === 0 ? [] : [pluralize(fileCount, 'uncommitted file')]),
  ];
  if (counts.length > 0)
    context.err(`note: your local work stays behind (${counts.join(', ')}): \`peer submit --here\` takes it along`);
}
