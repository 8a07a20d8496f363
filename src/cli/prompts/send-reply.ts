import { sanitizeLine } from '../../base/console-text.ts';
import { failedError } from '../../base/exit.ts';
import type { ControlClient } from '../../peer/control/client.ts';
import type { RetryRequest } from '../../peer/control/schemas/peer.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import { findAskingTask, type Work } from '../../view/work.ts';
import type { Context } from '../context.ts';
import { toExitReport } from '../errors.ts';
import { withProgress } from '../output/progress.ts';
import type { UnsentText } from './unsent-text.ts';

interface Reply {
  /** As it was shown. The peer refuses the reply if the work has another question by now. */
  readonly work: Work;
  readonly request: RetryRequest;
  /** Confirms the reply, as in "Answered." */
  readonly confirmation: string;
  readonly unsent: UnsentText;
}

/** Sends what `peer answer` and `peer retry` send. @throws CliError and ControlError, and then keeps the text. */
export async function sendReply(context: Context, client: ControlClient, reply: Reply): Promise<void> {
  const { work, request, confirmation, unsent } = reply;
  const sending = client.call('retry', { id: work.current.id, body: { ...request, askedBy: findAskingTask(work) } });
  const response = await withProgress(context, 'waiting for the PCs that store the task', sending);
  if (response.type === 'refused') throw failedError(response.reason);
  const id = shortTaskId(response.task);
  if (response.type === 'existing') throw failedError(`another request has come first, and continues as task ${id}`);
  if (response.type === 'pending' || response.type === 'note-pending') {
    const copy = unsent.text === '' ? '' : ` A copy of your text is in ${unsent.path}.`;
    context.err(`The request waits for other PCs. Keep a peer running on this PC.${copy}`);
  } else {
    if ((request.answer ?? request.words) !== undefined) await unsent.discard();
    context.err(`${confirmation} To follow the agent, run \`peer logs ${id} --follow\`.`);
  }
  for (const note of response.notes ?? []) context.err(sanitizeLine(`note: ${note}`));
}

/** Reports a key that has failed. The question then comes again, because the user may start a stopped peer meanwhile. */
export function reportFailedKey({ err }: Context, error: unknown, unsent: UnsentText): void {
  err(sanitizeLine(`peer: ${toExitReport(error, 'inbox').message}`));
  if (unsent.text !== '') err(keptTextNote);
}

export const keptTextNote = 'Your text is kept, also if you quit. You get it back when you next write to this agent.';
