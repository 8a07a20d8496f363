import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { AnyMessage } from '@agentclientprotocol/sdk';
import { z } from 'zod';
import { allEnded } from '../../../base/all-ended.ts';
import { writeFresh } from '../../../base/files/fresh-file.ts';
import { readPlainFile } from '../../../base/files/plain-file.ts';
import { parseAs } from '../../../base/parse-json.ts';
import { addUsd, usdText } from '../../../protocol/values/money.ts';
import { costSchema } from '../../../protocol/values/schemas.ts';
import { cutShort, lastOutput, newStderrTail, runLimited } from '../../../sandbox/limits/limited.ts';
import { openInputPipe } from '../../../sandbox/processes/input-pipe.ts';
import { drive, type LaunchOptions, type RunOutcome } from '../cli/driver.ts';
import { JsonLines } from '../cli/json-lines.ts';
import { missingProgram, shellCommand } from '../command.ts';
import {
  costLimitOf,
  type Executor,
  type ExecutorContext,
  type ExecutorEvent,
  type ExecutorOutcome,
  failed,
  type Usable,
} from '../executor.ts';

type OnEvent = (event: ExecutorEvent) => void;

/** Agents report the cost of a whole session, so a later run must know what earlier ones have counted. */
const savedSchema = z.object({ id: z.string().max(500), costUsd: costSchema });
const savedFile = ({ sessionDir }: ExecutorContext): string => join(sessionDir, 'acp.json');
const savedSession = async (context: ExecutorContext) =>
  parseAs(savedSchema, (await readPlainFile(savedFile(context), 1_000)) ?? '');

/** How long an agent gets to end its turn or its process by itself, and so to save its session. */
const graceMs = 3_000;

/**
 * Runs any agent that speaks the Agent Client Protocol (agentclientprotocol.com) on its standard input and output. It
 * calls its model by itself, so only its own word says what that costs.
 */
export class AcpExecutor implements Executor {
  readonly name = 'acp';
  readonly session = 'acp';
  readonly #command: string;

  constructor(command: string) {
    this.#command = command;
  }

  async usable(): Promise<Usable> {
    return { usable: true };
  }

  run(context: ExecutorContext, onEvent: OnEvent): Promise<ExecutorOutcome> {
    const start = (begun: LaunchOptions, limited: ExecutorContext) => this.#start(begun, limited, onEvent);
    return drive(
      { name: 'the agent', savedSession: async () => (await savedSession(context))?.id ?? null, start },
      context,
      onEvent,
    );
  }

  async #start(start: LaunchOptions, context: ExecutorContext, onEvent: OnEvent): Promise<RunOutcome> {
    const { AcpConversation } = await import('./conversation.ts');
    const { limits, signal, folder } = context;
    const saved = (start.resumed === null ? null : await savedSession(context)) ?? { id: '', costUsd: 0 };
    let [runUsd, saving] = [0, Promise.resolve()];
    const save = (): Promise<void> => {
      saving = saving.then(() => writeFresh(savedFile(context), JSON.stringify(saved))).catch(() => {});
      return saving;
    };
    const input = await openInputPipe(join(folder, 'input'));
    const messages = new TransformStream<AnyMessage, AnyMessage>();
    const [writer, lines, stderrTail] = [messages.writable.getWriter(), new JsonLines(), newStderrTail()];
    const over = new AbortController();
    const stop = (): void => {
      conversation.stop();
      setTimeout(() => over.abort(), graceMs).unref();
    };
    const onCost = (usd: number): void => {
      if (!costSchema.safeParse(usd).success) return;
      // A lower figure means that the agent counts each of its processes anew.
      runUsd = addUsd(runUsd, usd < saved.costUsd ? usd : usd - saved.costUsd);
      saved.costUsd = usd;
      saving = save();
      onEvent({ type: 'usage', inputTokens: 0, outputTokens: 0, costUsd: runUsd });
      if (runUsd >= costLimitOf(limits)) stop();
    };
    const onSession = (id: string): Promise<void> => {
      saved.id = id;
      return save();
    };
    const writable = new WritableStream<AnyMessage>({
      write: (message) => input.write(`${JSON.stringify(message)}\n`),
    });
    const conversation = new AcpConversation(
      { readable: messages.readable, writable },
      { context, onEvent, onSession, onCost },
    );
    const talking = conversation.run(start).finally(() => {
      input.end();
      stop();
    });
    signal.addEventListener('abort', stop);
    if (signal.aborted) over.abort();
    let isProgress = false;
    const running = shellCommand(this.#command, context, input.path)
      .then(({ confined }) =>
        runLimited(
          confined,
          limits,
          over.signal,
          (piece, stream) => {
            const read = lines.take(piece, stream);
            isProgress = stream === 'stdout';
            if ('json' in read) writer.write(read.json as AnyMessage).catch(() => {});
            else for (const event of read.events) onEvent(event);
            if (stream === 'stderr') stderrTail.push(piece);
          },
          () => isProgress,
        ),
      )
      .finally(async () => {
        signal.removeEventListener('abort', stop);
        await writer.close().catch(() => {});
        await nextTurn();
        conversation.close();
        input.close();
      });
    const [exit, outcome] = await allEnded([running, talking]);
    await saving;
    if (outcome?.type !== 'finished' && runUsd >= costLimitOf(limits))
      return failed(`the budget of ${usdText(costLimitOf(limits))} is spent (${usdText(runUsd)})`);
    if (outcome !== null) return outcome;
    if (exit.type === 'interrupted') return exit;
    if (exit.type === 'not-started') return failed(`the agent could not run: ${exit.reason}`);
    if (exit.type !== 'exited') return failed(`the agent ${cutShort(exit.type, limits)}`);
    const how = exit.signal ?? `exit code ${exit.code}`;
    return (
      missingProgram(exit, stderrTail.all, context.isConfined) ??
      failed(`the agent ended with ${how} without a result${lastOutput(stderrTail.all)}`)
    );
  }
}
