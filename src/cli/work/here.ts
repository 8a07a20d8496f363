import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ago, counted, nameText, printable } from '../../base/console-text.ts';
import { CliError, ExitCodes, usageError } from '../../base/exit.ts';
import { readPlainFile } from '../../base/files/plain-file.ts';
import { listed } from '../../facts/cause-text.ts';
import { found, line } from '../../git/git-answers.ts';
import {
  changedCount,
  changesIn,
  secretFilesIn,
  type UncommittedChanges,
  unpushedCount,
} from '../../git/local/changes.ts';
import { commitOf, type LocalClone, localClone } from '../../git/local/clone.ts';
import { packHandover } from '../../git/local/handover.ts';
import { defaultBase } from '../../git/mirror.ts';
import type { ControlClient, Submitted } from '../../peer/control/client.ts';
import { handoverReplySchema } from '../../peer/control/work-shapes.ts';
import { learnFile } from '../../project/setup/learn-file.ts';
import { type Checkpoint, checkpointSchema } from '../../protocol/checkpoint.ts';
import { type Draft, type Repository, repositoryText } from '../../protocol/record.ts';
import { type CommitId, commitIdSchema } from '../../protocol/values/ids.ts';
import type { Context } from '../context.ts';
import { withProgress } from '../output/progress.ts';
import type { SubmitFlags } from '../wanted.ts';
import { exportConversation, findConversation, type LocalConversation } from './conversations.ts';
import { askRemote, linkTo, type RepositoryRemote } from './repository.ts';
import { explainOlderPeer, scratchFolder, transferMs } from './saved-work.ts';

/** `peer submit --here`: submits the task together with the work in the person's clone. */
export async function submitHere(
  context: Context,
  client: ControlClient,
  draft: Draft,
  flags: SubmitFlags,
): Promise<Submitted> {
  const again = flags.again === true;
  const clone = await localClone(context.cwd);
  const link = clone && (await linkTo(draft.repository, clone, context));
  if (clone === null || link === null)
    throw usageError(
      `--here sends the work in a clone of ${printable(repositoryText(draft.repository))}, and this folder is not one: go there`,
    );
  const { session = null } = flags;
  const conversation =
    session === null ? null : await findConversation(context, clone.root, session === true ? null : session);
  const { head, base, branch } = await startOf(context, clone, link, draft);
  const changes = await changesIn(clone);
  for (const path of await secretFilesIn(clone, changes, base))
    learnFile(path, (await readPlainFile(join(clone.root, path), 64 * 1024)) ?? '');
  await using scratch = await scratchFolder(context);
  const sessionDir = conversation && join(scratch.path, 'session');
  if (conversation !== null && sessionDir !== null) await exportConversation(conversation, sessionDir);
  const packing = packHandover({ clone, changes, head, base, message: draft.title, sessionDir, scratch: scratch.path });
  const packed = await withProgress(context, 'packing your work', packing);
  if (changes.leftOut.length > 0)
    context.err(`not sent, as possible secrets or other repositories: ${pathsText(changes.leftOut)}`);
  if (packed === null) {
    context.err(`note: this clone has no work beyond ${printable(branch)}, so the task starts from there`);
    return client.submit({ draft, again });
  }
  const commits = Number(await line(['rev-list', '--count', head, `^${base}`], clone.options));
  context.err(sendingText(commits, changes, conversation, branch));
  const handover = await describeBundle(packed.file, {
    base,
    commit: packed.commit,
    session: conversation?.executor ?? null,
  });
  const body = { draft: withHandover(draft, handover), again, file: packed.file };
  const sending = client.ask('/api/handovers', handoverReplySchema, { method: 'POST', body, waitMs: transferMs });
  const { reply, holders } = await withProgress(context, 'copying your work to the other PCs', sending).catch(
    explainOlderPeer,
  );
  if (reply.type === 'existing') {
    const fix = reply.ended
      ? 'add --again'
      : `end that with \`peer cancel ${reply.task.slice(0, 8)}\`, and add --again`;
    throw new CliError(ExitCodes.failed, `your work was not sent, because the issue has a task already: ${fix}`);
  }
  if (reply.type !== 'refused') reportHolders(context, holders, draft.repository);
  return reply;
}

function reportHolders(context: Context, holders: readonly string[], { type }: Repository): void {
  if (holders.length === 0) {
    context.err('no other PC has your work: keep this PC on, or the task waits until it is back');
    return context.exit(ExitCodes.failed);
  }
  const where = `your work is on ${listed(holders.map(nameText), 'and')}`;
  context.err(
    type === 'path'
      ? `${where}, but the repository is a folder of this PC: keep it on`
      : `${where}: you can close this PC`,
  );
}

/** Where the person's work leaves the branch that the result goes to. */
async function startOf(
  context: Context,
  { options }: LocalClone,
  link: RepositoryRemote,
  { repository, base: named }: Draft,
): Promise<{ readonly head: CommitId; readonly base: CommitId; readonly branch: string }> {
  const head = await commitOf('HEAD', options);
  if (head === null) throw usageError('this clone has no commit yet: check out a branch');
  const prefix = link.remote === null ? 'refs/heads/' : `refs/remotes/${link.remote}/`;
  const usual = await askRemote(context, repository, link, (remote) =>
    defaultBase(remote, AbortSignal.timeout(20_000)),
  ).catch(() => null);
  // Another PC may reach the repository although this one cannot now.
  const branch =
    named ??
    usual?.branch ??
    (await found(['symbolic-ref', '--quiet', `${prefix}HEAD`], options))?.slice(prefix.length);
  if (branch === undefined) throw usageError("cannot find out the repository's default branch: name it with --base");
  const tip =
    (usual?.branch === branch ? await commitOf(usual.commit, options) : null) ??
    (await commitOf(prefix + branch, options));
  const base = tip && (await found(['merge-base', head, tip], options));
  if (base === null) {
    const isShallow = (await line(['rev-parse', '--is-shallow-repository'], options)) === 'true';
    const fetch = `git fetch ${isShallow ? '--unshallow ' : ''}${link.remote ?? 'origin'} ${branch}:${prefix}${branch}`;
    throw usageError(
      printable(
        `this clone has no commit in common with ${branch}: run \`${fetch}\`, or name another branch with --base`,
      ),
    );
  }
  return { head: commitIdSchema.parse(head), base: commitIdSchema.parse(base), branch };
}

async function describeBundle(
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

/** Older versions store a source that they do not know only if it is small. */
const mostLabels = 10;

function withHandover({ source, ...draft }: Draft, handover: Checkpoint): Draft {
  if (source.type === 'pull') throw new Error('bug: a person has submitted a follow-up');
  const labels = source.type === 'issue' && { labels: source.labels.slice(0, mostLabels) };
  return { ...draft, source: { ...source, ...labels, handover } };
}

function sendingText(
  commits: number,
  changes: UncommittedChanges,
  conversation: LocalConversation | null,
  branch: string,
): string {
  const files = [...new Set([...changes.written.keys(), ...changes.deleted])];
  const parts = [
    ...(commits === 0 ? [] : [`  ${counted(commits, 'commit')} that ${printable(branch)} does not have`]),
    ...(files.length === 0 ? [] : [`  ${counted(files.length, 'uncommitted file')}: ${pathsText(files)}`]),
  ];
  const talk =
    conversation &&
    `your ${conversation.title} conversation ${conversation.id} (last used ${ago(Date.now() - conversation.changedMs)} ago)`;
  return [
    ...(parts.length === 0 ? [] : ['sending your work, which will be published with the result:', ...parts]),
    ...(talk === null ? [] : [`sending ${talk}, which stays on your PCs`]),
  ].join('\n');
}

const mostNamed = 10;

const pathsText = (paths: readonly string[]): string =>
  printable(paths.slice(0, mostNamed).join(', ')) +
  (paths.length > mostNamed ? `, and ${paths.length - mostNamed} more` : '');

/** A person who writes "finish my parser" expects the agent to see it. */
export async function noteLocalWork(context: Context, repository: Repository): Promise<void> {
  const clone = await localClone(context.cwd);
  const link = clone && (await linkTo(repository, clone, context));
  if (clone === null || link === null) return;
  const commits = link.remote === null ? 0 : await unpushedCount(clone, link.remote);
  const files = changedCount(await changesIn(clone));
  const parts = [
    ...(commits === 0 ? [] : [counted(commits, 'unpushed commit')]),
    ...(files === 0 ? [] : [counted(files, 'uncommitted file')]),
  ];
  if (parts.length > 0)
    context.err(`note: your local work stays behind (${parts.join(', ')}): \`peer submit --here\` takes it along`);
}
