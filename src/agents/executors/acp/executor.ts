import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { AnyMessage } from '@agentclientprotocol/sdk';
import PQueue from 'p-queue';
import { z } from 'zod';
import { awaitAll } from '../../../base/await-all.ts';
import { writeFreshFile } from '../../../base/files/fresh-file.ts';
import { readRegularFile } from '../../../base/files/regular-file.ts';
import { parseJsonAs } from '../../../base/parse-json.ts';
import { spawnJob } from '../../../base/supervisor.ts';
import { addUsd, formatUsd } from '../../../protocol/values/money.ts';
import { costSchema } from '../../../protocol/values/schemas.ts';
import {
  createStderrTail,
  describeTimeout,
  formatLastOutput,
  runWithTimeLimits,
} from '../../../sandbox/limits/time-limits.ts';
import { openInputPipe } from '../../../sandbox/processes/input-pipe.ts';
import { driveAgent, type LaunchOptions, type LaunchOutcome } from '../cli/driver.ts';
import { parseJsonLine, withJsonLines } from '../cli/json-lines.ts';
import { outputEvent } from '../cli/output.ts';
import { detectMissingExecutable, prepareShellCommand } from '../command.ts';
import {
  costLimitOf,
  type Executor,
  type ExecutorContext,
  type ExecutorEvent,
  type ExecutorOutcome,
  failedOutcome,
  type Usability,
} from '../executor.ts';

type OnEvent = (event: ExecutorEvent) => void;

/**
 * The saved session id and the session's cost so far. Agents report only the total cost of a session, so a later run
 * subtracts the saved cost from that total.
 */
const savedSessionSchema = z.object({ id: z.string().max(500), costUsd: costSchema });
const sessionFilePath = ({ sessionDir }: ExecutorContext): string => join(sessionDir, 'acp.json');
const readSavedSession = async (context: ExecutorContext) =>
  parseJsonAs(savedSessionSchema, (await readRegularFile(sessionFilePath(context), 1_000)) ?? '');

/** How long an agent gets to end its turn or exit before it is killed. The delay lets the agent save its session. */
const graceMs = 3_000;

/**
 * Runs any agent that speaks the Agent Client Protocol (agentclientprotocol.com) over stdin and stdout. The agent calls
 * its model directly, so costs are self-reported and cannot be verified.
 */
export class AcpExecutor implements Executor {
  readonly name = 'acp';
  readonly sessionFormat = 'acp';
  readonly #command: string;

  constructor(command: string) {
    this.#command = command;
  }

  async checkUsability(): Promise<Usability> {
    return { isUsable: true };
  }

  run(context: ExecutorContext, onEvent: OnEvent): Promise<ExecutorOutcome> {
    return driveAgent(
      {
        name: 'the agent',
        findSavedSessionId: async () => (await readSavedSession(context))?.id ?? null,
        launch: (...args) => this.#start(...args),
      },
      context,
      onEvent,
    );
  }

  async #start(
    launch: LaunchOptions,
    context: ExecutorContext,
    onEvent: OnEvent,
    onAnswer: () => void,
  ): Promise<LaunchOutcome> {
    const { AcpConversation } = await import('./conversation.ts');
    const { limits, signal, folder } = context;
    const sessionState = (launch.resumedId === null ? null : await readSavedSession(context)) ?? { id: '', costUsd: 0 };
    let runCostUsd = 0;
    const saves = new PQueue({ concurrency: 1 });
    const save = (): Promise<void> =>
      saves.add(() => writeFreshFile(sessionFilePath(context), JSON.stringify(sessionState))).catch(() => {});
    const input = await openInputPipe(join(folder, 'input'));
    const messages = new TransformStream<AnyMessage, AnyMessage>();
    const writer = messages.writable.getWriter();
    const stderrTail = createStderrTail();
    const killController = new AbortController();
    const stop = (): void => {
      conversation.stop();
      setTimeout(() => killController.abort(), graceMs).unref();
    };
    const onCost = (usd: number): void => {
      if (!costSchema.safeParse(usd).success) return;
      // If the total has dropped, this agent counts cost per process, so the whole reported amount is new.
      runCostUsd = addUsd(runCostUsd, usd < sessionState.costUsd ? usd : usd - sessionState.costUsd);
      sessionState.costUsd = usd;
      spawnJob('saving the cost of a session', save);
      onEvent({ type: 'usage', inputTokens: 0, outputTokens: 0, costUsd: runCostUsd });
      if (runCostUsd >= costLimitOf(limits)) stop();
    };
    const onSession = (id: string): Promise<void> => {
      sessionState.id = id;
      return save();
    };
    const writable = new WritableStream<AnyMessage>({
      write: (message) => input.write(`${JSON.stringify(message)}\n`),
    });
    const conversation = new AcpConversation(
      { readable: messages.readable, writable },
      { context, onEvent, onSession, onCost },
    );
    const conversationDone = conversation.run(launch).finally(() => {
      input.end();
      stop();
    });
    signal.addEventListener('abort', stop);
    if (signal.aborted) killController.abort();
    let wasLastOutputOnStdout = false;
    const processDone = prepareShellCommand(this.#command, context, input.path)
      .then(({ confined }) =>
        runWithTimeLimits(
          withJsonLines(confined),
          limits,
          killController.signal,
          (line, stream) => {
            const json = parseJsonLine(line, stream);
            wasLastOutputOnStdout = stream === 'stdout';
            if (json === undefined) onEvent(outputEvent(line));
            else writer.write(json as AnyMessage).catch(() => {});
            if (stream === 'stderr') stderrTail.push(line);
          },
          () => wasLastOutputOnStdout,
        ),
      )
      .finally(async () => {
        signal.removeEventListener('abort', stop);
        await writer.close().catch(() => {});
        await nextTurn();
        conversation.close();
        input.close();
      });
    const [exit, outcome] = await awaitAll([processDone, conversationDone]);
    await saves.onIdle();
    if (conversation.hasAnswer) onAnswer();
    if (outcome?.type !== 'finished' && runCostUsd >= costLimitOf(limits))
      return failedOutcome(`the budget of ${formatUsd(costLimitOf(limits))} is spent (${formatUsd(runCostUsd)})`);
    if (outcome !== null) return outcome;
    if (exit.type === 'interrupted') return exit;
    if (exit.type === 'not-started') return failedOutcome(`the agent could not run: ${exit.reason}`);
    if (exit.type !== 'exited') return failedOutcome(`the agent ${describeTimeout(exit.type, limits)}`);
    const exitDescription = exit.signal ?? `exit code ${exit.code}`;
    return (
      detectMissingExecutable(exit, stderrTail.lines, context.isConfined) ??
      failedOutcome(`the agent ended with ${exitDescription} without a result${formatLastOutput(stderrTail.lines)}`)
    );
  }
}
