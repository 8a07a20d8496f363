import { CliError, type ExitCode, ExitCodes } from '../base/exit.ts';
import { asFlag } from '../base/option-text.ts';
import { checkedDraft, type RequestOrigin, type Wanted } from '../daemon/requests/draft.ts';
import type { ControlClient } from '../peer/control/client.ts';
import type { Draft } from '../protocol/record.ts';
import { connectToMesh } from './connection.ts';
import type { Context } from './context.ts';
import { type AbortCheck, follow } from './follow/follow.ts';
import { sourcesOf } from './github/view.ts';
import { withProgress } from './output/progress.ts';
import { printSubmitted } from './output/submitted.ts';
import { taskName, titleText } from './output/task-name.ts';
import { type SubmitFlags, wantedBy } from './wanted.ts';
import { noteLocalWork, submitHere } from './work/here.ts';

/** `peer submit`: uses the peer on this PC, or a temporary client if none is running. */
export async function submit(context: Context, flags: SubmitFlags): Promise<void> {
  // Reports a mistake in the flags before anything is sent to the mesh or to GitHub.
  await submitWanted(context, flags, await wantedBy(context, flags));
}

/** `check` is called for each followed task whenever the task changes, and `followed` gets the ids of these tasks. */
export async function submitWanted(
  context: Context,
  flags: SubmitFlags,
  wanted: readonly Wanted[],
  check?: AbortCheck,
  followed: string[] = [],
): Promise<void> {
  await using connection = await connectToMesh(context, { needsTasks: false });
  const { client } = connection;
  if (flags.budgetUsd !== undefined) await noteUnknownCost(context, client);
  const checked = checkedDrafts(context, client, flags, wanted);
  const drafts = await withProgress(context, 'reading the issues and checking the repository', checked);
  const prompted = flags.here === true ? undefined : wanted.find(({ type }) => type === 'prompt');
  // Only a hint, so a clone that git cannot read does not stop the task.
  if (prompted !== undefined) await noteLocalWork(context, prompted.repository).catch(() => {});
  const codes: ExitCode[] = [];
  const names = new Map<string, string>();
  const each: Context = { ...context, exit: (code) => void codes.push(code) };
  for (const [index, draft] of drafts.entries()) {
    const reply = await (flags.here === true
      ? submitHere(each, client, draft, flags)
      : withProgress(
          context,
          'waiting for the PCs that store the task',
          client.submit({ draft, again: flags.again === true }),
        ));
    if (reply.type === 'refused' && drafts.length > 1) {
      const left = `${drafts.length - index} of ${drafts.length} tasks were not submitted`;
      throw new CliError(ExitCodes.failed, `${left}, from ${titleText(draft.title)} on: ${reply.reason}`);
    }
    const task = printSubmitted(each, reply, flags);
    if (task === null) continue;
    followed.push(task.id);
    names.set(task.id, taskName(task));
  }
  for (const id of followed) {
    if (followed.length > 1 && flags.json !== true) context.out(`\n── ${names.get(id)}`);
    await follow(each, client, id, flags.json === true, check);
  }
  context.exit(codes.find((code) => code !== ExitCodes.done) ?? ExitCodes.done);
}

/** Checks all drafts before the first is submitted, so that one mistake does not leave half of them submitted. */
async function checkedDrafts(
  context: Context,
  client: ControlClient,
  flags: SubmitFlags,
  wanted: readonly Wanted[],
): Promise<readonly Draft[]> {
  const sources = sourcesOf(client, context.env);
  const drafts = new Map<string, Draft>();
  const origin: RequestOrigin = { ...context, note: (text) => context.err(`note: ${text(asFlag)}`) };
  for (const one of wanted) {
    const draft = await checkedDraft(origin, flags, one, sources);
    drafts.set(draft.key, draft);
  }
  return [...drafts.values()];
}

/** The `command` executor cannot tell what its program costs. */
export async function noteUnknownCost({ err }: Context, client: ControlClient): Promise<void> {
  const executors = (await client.peers()).peers.flatMap(({ executor }) => executor ?? []);
  if (executors.length > 0 && executors.every((name) => name === 'command'))
    err('note: --budget-usd has no effect: all connected peers run `command` agents, whose cost is not known');
}
