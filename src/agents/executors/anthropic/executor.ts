import { realpath } from 'node:fs/promises';
import { findPackageJSON } from 'node:module';
import { dirname, join, sep } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { anthropicProfile } from '../../../base/agents/profiles.ts';
import { writeFreshFile } from '../../../base/files/fresh-file.ts';
import { findNodeExecutable } from '../../../base/processes/node-executable.ts';
import {
  createStderrTail,
  describeTimeout,
  formatLastOutput,
  runWithTimeLimits,
  type TimedCommandExit,
} from '../../../sandbox/limits/time-limits.ts';
import { buildAgentEnvironment } from '../../../sandbox/processes/environment.ts';
import { openInputPipe } from '../../../sandbox/processes/input-pipe.ts';
import { resolveInstalledFile } from '../../../sandbox/processes/install-snapshot.ts';
import type { SupervisedCommand } from '../../../sandbox/processes/supervised.ts';
import { PriceList } from '../api-proxy/prices.ts';
import { runMeteredAnthropic } from '../api-proxy/run-metered.ts';
import type { ApiProxy } from '../api-proxy/server.ts';
import {
  attachmentsFolderName,
  commandTimeoutFraction,
  type Executor,
  type ExecutorContext,
  type ExecutorEvent,
  type ExecutorOutcome,
  maxReportedItems,
  type Usability,
} from '../executor.ts';
import { dropForeignModel, formatSelfHostedModel, isFreeModel, mayBeClaude } from '../self-hosted-model.ts';
import { type AnthropicSettings, defaultModel, resolveModelId } from './settings.ts';
import { type AgentRequest, parseWireMessage } from './wire-protocol.ts';

const agentScriptPath = fileURLToPath(
  new URL(import.meta.url.endsWith('.ts') ? './agent.ts' : './agent.js', import.meta.url),
);

/**
 * Runs an agent directly on the Anthropic API. The agent is a child process (`agent.ts`) that uses the SDK's tool
 * runner and tools.
 */
export class AnthropicExecutor implements Executor {
  readonly name = anthropicProfile.name;
  readonly sessionFormat = 'anthropic';
  readonly coAuthor = anthropicProfile.coAuthor;
  readonly defaultModel = defaultModel;
  readonly #settings: AnthropicSettings;
  readonly #prices: PriceList;

  constructor(settings: AnthropicSettings, prices = new PriceList()) {
    this.#settings = settings;
    this.#prices = prices;
  }

  readonly isCoAuthorsModel = (model: string | null): boolean => mayBeClaude(this.#resolveModel(model));

  #resolveModel(model: string | null): string {
    return resolveModelId(dropForeignModel(model, this.#settings.baseUrl), this.selfHostedModel);
  }

  get selfHostedModel() {
    return this.#settings.selfHostedModel;
  }

  get isPrepaid(): boolean {
    return isFreeModel(this.#settings.selfHostedModel, this.#prices);
  }

  async checkUsability(): Promise<Usability> {
    const { apiKey, selfHostedModel } = this.#settings;
    if (apiKey === null) return { isUsable: false, problem: 'no key', fixes: ['set ANTHROPIC_API_KEY'] };
    if (selfHostedModel !== null) return { isUsable: true, description: formatSelfHostedModel(selfHostedModel) };
    return { isUsable: true, paidBy: 'ANTHROPIC_API_KEY, for each API call' };
  }

  async run(context: ExecutorContext, onEvent: (event: ExecutorEvent) => void): Promise<ExecutorOutcome> {
    const { apiKey, headers, baseUrl, selfHostedModel } = this.#settings;
    if (apiKey === null) return { type: 'failed', reason: 'no key: set ANTHROPIC_API_KEY' };
    const login = { type: 'api-key', key: apiKey, headers } as const;
    const billing = {
      login,
      baseUrl,
      selfHostedModel,
      prices: this.#prices,
      isPrepaid: this.isPrepaid,
      context,
      onEvent,
    };
    return runMeteredAnthropic(billing, ({ proxy }, meteredContext) => this.#run(meteredContext, proxy, onEvent));
  }

  async #run(
    context: ExecutorContext,
    proxy: ApiProxy,
    onEvent: (event: ExecutorEvent) => void,
  ): Promise<ExecutorOutcome> {
    const { limits, signal, confine, noteChannel } = context;
    onEvent({ type: 'model', name: this.#resolveModel(context.specialist.model) });
    const requestFile = join(context.folder, 'order.json');
    await writeFreshFile(requestFile, JSON.stringify(this.#buildRequest(context, proxy)));
    const input = await openInputPipe(join(context.folder, 'input'));
    const command = this.#buildCommand(context, requestFile, input.path);
    const sandboxAccess = {
      readablePaths: [...(await findCodePaths(resolveInstalledFile(agentScriptPath))), requestFile],
      writablePaths: [],
      hosts: [new URL(proxy.url).host],
    };
    const reader = new AgentOutputReader(onEvent, (key) => noteChannel?.acknowledge(key));
    const unsubscribe = noteChannel?.subscribe((note) => input.write(`${JSON.stringify(note)}\n`));
    const exit = await runWithTimeLimits(await confine(command, sandboxAccess), limits, signal, (line, stream) =>
      stream === 'stdout' ? reader.handleStdout(line) : reader.handleStderr(line),
    ).finally(() => {
      unsubscribe?.();
      input.close();
    });
    if (exit.type === 'interrupted') return { type: 'interrupted' };
    return (
      reader.outcome ?? {
        type: 'failed',
        reason: `${describeExit(exit, context)}${formatLastOutput(reader.stderrTail.lines)}`,
      }
    );
  }

  #buildCommand({ tmpDir, cwd, processTag }: ExecutorContext, requestFile: string, stdin: string): SupervisedCommand {
    return {
      file: findNodeExecutable(),
      args: [resolveInstalledFile(agentScriptPath), requestFile],
      cwd,
      env: buildAgentEnvironment(tmpDir),
      processTag,
      stdin,
    };
  }

  #buildRequest(context: ExecutorContext, { url, sessionToken }: ApiProxy): AgentRequest {
    const { specialist, prompt, followUp, limits, sandboxCwd, sessionDir } = context;
    const ownDirs = [join(context.folder, attachmentsFolderName), context.outputDir ?? []].flat();
    return {
      baseUrl: url,
      pass: sessionToken,
      model: this.#resolveModel(specialist.model),
      effort: specialist.effort,
      specialist: specialist.prompt,
      tools: specialist.tools === null ? null : [...specialist.tools],
      disallowedTools: [...specialist.disallowedTools],
      prompt,
      followUp,
      clone: context.toSandboxPath(context.clone),
      cwd: sandboxCwd,
      extraDirs: [...new Set([...ownDirs, ...ownDirs.map(context.toSandboxPath)]), ...(context.otherDirs ?? [])],
      sessionDir,
      turns: limits.turns,
      commandMs: Math.floor(limits.idleMs * commandTimeoutFraction),
      backoffMs: [...this.#settings.backoffMs],
    };
  }
}

/**
 * Parses the agent process's stdout and stderr into events and an outcome. A `said` message is a line of the model's
 * text. A `heard` message acknowledges a user's note.
 */
class AgentOutputReader {
  outcome: ExecutorOutcome | null = null;
  #messageBeforeLast = '';
  readonly #createdPaths: string[] = [];
  readonly #runningCommands: string[] = [];
  readonly stderrTail = createStderrTail();
  readonly #onEvent: (event: ExecutorEvent) => void;
  readonly #onAcknowledged: (key: string) => void;

  constructor(onEvent: (event: ExecutorEvent) => void, onAcknowledged: (key: string) => void) {
    this.#onEvent = onEvent;
    this.#onAcknowledged = onAcknowledged;
  }

  handleStdout(text: string): void {
    const message = parseWireMessage(text);
    switch (message?.type) {
      case 'progress':
        this.#onEvent({ type: 'output', line: message.text });
        return this.#onEvent(message);
      case 'said':
        return this.#onEvent({ type: 'output', line: message.text });
      case 'denied':
        return this.#onEvent(message);
      case 'heard':
        return this.#onAcknowledged(message.key);
      case 'before-last':
        this.#messageBeforeLast = message.text;
        return;
      case 'wrote':
        if (this.#createdPaths.length < maxReportedItems) this.#createdPaths.push(message.path);
        return;
      case 'running':
        if (this.#runningCommands.length < maxReportedItems) this.#runningCommands.push(message.command);
        return;
      case 'ended':
        this.outcome ??=
          message.outcome.type !== 'finished'
            ? message.outcome
            : {
                ...message.outcome,
                ...(this.#messageBeforeLast !== '' && { messageBeforeLast: this.#messageBeforeLast }),
                ...(this.#createdPaths.length > 0 && { createdPaths: this.#createdPaths }),
                ...(this.#runningCommands.length > 0 && { runningCommands: this.#runningCommands }),
              };
    }
  }

  handleStderr(line: string): void {
    this.#onEvent({ type: 'output', line });
    this.stderrTail.push(line);
  }
}

function describeExit(exit: Exclude<TimedCommandExit, { type: 'interrupted' }>, { limits }: ExecutorContext): string {
  switch (exit.type) {
    case 'exited':
      return `the agent program ended with ${exit.signal ?? `exit code ${exit.code}`}`;
    case 'not-started':
      return `the agent program could not run: ${exit.reason}`;
    case 'over-time':
    case 'silent':
      return `the agent ${describeTimeout(exit.type, limits)}`;
  }
}

/**
 * Returns the absolute paths that the sandboxed agent process must be able to read: Node itself and the agent's code.
 */
export async function findCodePaths(agentPath: string): Promise<readonly string[]> {
  // Node also reads package.json, which declares the code as ES modules.
  const packageJsonPath = findPackageJSON(pathToFileURL(agentPath)) ?? '';
  const root = dirname(packageJsonPath);
  const [topFolder = ''] = agentPath.slice(root.length + 1).split(sep);
  // The built package bundles its dependencies. Only running from `src` needs node_modules.
  const dependencyPaths = topFolder === 'src' ? [join(root, 'node_modules')] : [];
  const paths = [dirname(findNodeExecutable()), join(root, topFolder), packageJsonPath, ...dependencyPaths];
  const realPaths = await Promise.all(paths.map((path) => realpath(path)));
  return [...new Set([...paths, ...realPaths])];
}
