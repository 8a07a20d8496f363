import { sanitizeLine } from '../../base/console-text.ts';
import type { ControlClient } from '../../peer/control/client.ts';
import type { Context } from '../context.ts';

/** Says who pays for the agents of the running peer. Its environment may have other keys than this terminal. */
export async function printBilling({ err }: Pick<Context, 'err'>, client: ControlClient): Promise<void> {
  const { billing = [] } = await client.call('node');
  for (const sentence of billing) err(`On this PC, ${sanitizeLine(sentence)}.`);
}
