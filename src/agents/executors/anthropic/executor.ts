import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { writeFresh } from '../../../base/files/fresh-file.ts';
import { nodeProgram } from '../../../base/node-program.ts';
import { claudeIdentity } from '../../../git/commit/commit.ts';
import { cutShort, type LimitedExit, lastOutput, newStderrTail, runLimited } from '../../../sandbox/limits/limited.ts';
import { agentEnvironment } from '../../../sandbox/processes/environment.ts';
import { openInputPipe } from '../../../sandbox/processes/input-pipe.ts';
import { ownFile } from '../../../sandbox/processes/own-files.ts';
import type { SupervisedCommand } from '../../../sandbox/processes/supervised.ts';
import {
  commandShare,
  type Executor,
  type ExecutorContext,
  type ExecutorEvent,
  type ExecutorOutcome,
  type Usable,
} from '../executor.ts';
import type { KeyGate } from '../gate/gate-server.ts';
import { meteredMessages } from '../gate/metered.ts';
import { PriceList } from '../gate/prices.ts';
import { isFree, ownModelText } from '../own-model.ts';
import { codePlaces } from './places.ts';
import { type AnthropicSettings, modelId } from './settings.ts';
import { type AgentRequest, type Ended, parseLine } from './wire.ts';

const agentPath = fileURLToPath(
  new URL(import.meta.url.endsWith('.ts') ? './agent.ts' : './agent.js', import.meta.url),
);

/** Runs an agent on the Anthropic API: the SDK's tool runner and tools, in a separate program (`agent.ts`). */
export class AnthropicExecutor implements Executor {
  readonly name = 'anthropic';
  readonly session = 'anthropic';
  readonly coAuthor = claudeIdentity;
  readonly #settings: AnthropicSettings;
  readonly #prices: PriceList;

  constructor(settings: AnthropicSettings, prices = new PriceList()) {
    this.#settings = settings;
    this.#prices = prices;
  }

  get isPrepaid(): boolean {
    return isFree(this.#settings.ownModel, this.#prices);
  }

  async usable(): Promise<Usable> {
    const { apiKey, ownModel } = this.#settings;
    if (apiKey === null) return { usable: false, problem: 'no key', fixes: ['set ANTHROPIC_API_KEY'] };
    return { usable: true, ...(ownModel !== null && { about: ownModelText(ownModel) }) };
  }

  async run(context: ExecutorContext, onEvent: (event: ExecutorEvent) => void): Promise<ExecutorOutcome> {
    const { apiKey, headers, baseUrl, ownModel } = this.#settings;
    if (apiKey === null) return { type: 'failed', reason: 'no key: set ANTHROPIC_API_KEY' };
    const login = { type: 'api-key', key: apiKey, headers } as const;
    const billing = { login, baseUrl, ownModel, prices: this.#prices, isPrepaid: this.isPrepaid, context, onEvent };
    return meteredMessages(billing, ({ gate }, watched) => this.#run(watched, gate, onEvent));
  }

  async #run(
    context: ExecutorContext,
    gate: KeyGate,
    onEvent: (event: ExecutorEvent) => void,
  ): Promise<ExecutorOutcome> {
    const { limits, signal, confine, words } = context;
    onEvent({ type: 'model', name: modelId(context.specialist.model, this.#settings.ownModel) });
    const order = join(context.folder, 'order.json');
    await writeFresh(order, JSON.stringify(this.#order(context, gate)));
    const input = await openInputPipe(join(context.folder, 'input'));
    const command = await this.#command(context, order, input.path);
    const needs = {
      readable: [...(await codePlaces(ownFile(agentPath))), order],
      writable: [],
      hosts: [new URL(gate.url).host],
    };
    const heard = new Heard(onEvent, (key) => words?.heard(key));
    const stop = words?.listen((said) => input.write(`${JSON.stringify(said)}\n`));
    const exit = await runLimited(await confine(command, needs), limits, signal, (line, stream) =>
      stream === 'stdout' ? heard.line(line) : heard.complaint(line),
    ).finally(() => {
      stop?.();
      input.close();
    });
    if (exit.type === 'interrupted') return { type: 'interrupted' };
    return heard.ended ?? { type: 'failed', reason: `${reasonOf(exit, context)}${lastOutput(heard.stderrTail.all)}` };
  }

  async #command(context: ExecutorContext, order: string, stdin: string): Promise<SupervisedCommand> {
    const { folder, cwd, mark } = context;
    const tmp = join(folder, 'tmp');
    await mkdir(tmp, { recursive: true });
    const env = agentEnvironment(tmp);
    return { file: nodeProgram(), args: [ownFile(agentPath), order], cwd, env, mark, stdin };
  }

  #order(context: ExecutorContext, { url, pass }: KeyGate): AgentRequest {
    const { specialist, prompt, followUp, limits, seenCwd, sessionDir } = context;
    return {
      baseUrl: url,
      pass,
      model: modelId(specialist.model, this.#settings.ownModel),
      specialist: specialist.prompt,
      tools: specialist.tools === null ? null : [...specialist.tools],
      disallowedTools: [...specialist.disallowedTools],
      prompt,
      followUp,
      cwd: seenCwd,
      sessionDir,
      turns: limits.turns,
      commandMs: Math.floor(limits.idleMs * commandShare),
      backoffMs: [...this.#settings.backoffMs],
    };
  }
}

/** Collects what the agent program reports. */
class Heard {
  ended: Ended | null = null;
  readonly stderrTail = newStderrTail();
  readonly #onEvent: (event: ExecutorEvent) => void;
  readonly #onWords: (key: string) => void;

  constructor(onEvent: (event: ExecutorEvent) => void, onWords: (key: string) => void) {
    this.#onEvent = onEvent;
    this.#onWords = onWords;
  }

  line(text: string): void {
    const line = parseLine(text);
    switch (line?.type) {
      case 'progress':
        this.#onEvent({ type: 'output', line: line.text, stream: 'stdout' });
        return this.#onEvent(line);
      case 'said':
        return this.#onEvent({ type: 'output', line: line.text, stream: 'stdout' });
      case 'denied':
        return this.#onEvent(line);
      case 'heard':
        return this.#onWords(line.key);
      case 'ended':
        this.ended ??= line.outcome;
    }
  }

  complaint(line: string): void {
    this.#onEvent({ type: 'output', line, stream: 'stderr' });
    this.stderrTail.push(line);
  }
}

function reasonOf(exit: Exclude<LimitedExit, { type: 'interrupted' }>, { limits }: ExecutorContext): string {
  switch (exit.type) {
    case 'exited':
      return `the agent program ended with ${exit.signal ?? `exit code ${exit.code}`}`;
    case 'not-started':
      return `the agent program could not run: ${exit.reason}`;
    case 'over-time':
    case 'silent':
      return `the agent ${cutShort(exit.type, limits)}`;
  }
}
