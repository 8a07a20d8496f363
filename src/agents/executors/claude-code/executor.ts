import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { claudeIdentity } from '../../../git/commit/commit.ts';
import { wallMs } from '../../../protocol/values/ids.ts';
import { newStderrTail, runLimited } from '../../../sandbox/limits/limited.ts';
import { openInputPipe } from '../../../sandbox/processes/input-pipe.ts';
import { type Driven, drive, type RunOutcome } from '../cli/driver.ts';
import { declined, noted } from '../cli/output.ts';
import { type AgentProgram, findProgram } from '../cli/program.ts';
import { newerWarnings, unfit } from '../cli/version.ts';
import type { Executor, ExecutorContext, ExecutorEvent, ExecutorOutcome, Unusable, Usable } from '../executor.ts';
import { type Metered, meteredMessages } from '../gate/metered.ts';
import { priceFactor } from '../gate/own-account.ts';
import { PriceList } from '../gate/prices.ts';
import type { Refusals } from '../gate/refusals.ts';
import { contextOf, isFree, objectionTo, ownModelText } from '../own-model.ts';
import { AskedAbilities, type CliCapabilities, claudeCode, refusedOption } from './abilities.ts';
import { type ClaudeLaunchOptions, canHear, claudeCommand, messageLine } from './command.ts';
import { loginFor, loginText } from './login.ts';
import { outcomeOf } from './outcome.ts';
import { savedSession } from './session.ts';
import { type ClaudeCodeSettings, type ClaudeLogin, isBilled } from './settings.ts';
import { ClaudeTranscript } from './transcript.ts';

const anthropicUrl = 'https://api.anthropic.com';

type OnEvent = (event: ExecutorEvent) => void;

/** The CLI of this PC. */
interface Cli {
  readonly program: AgentProgram;
  readonly abilities: CliCapabilities;
  readonly login: ClaudeLogin;
}

/** What all tries of one run share. */
interface Run extends Cli {
  /** Null with a plan: the CLI then calls the API itself. */
  readonly paid: (Metered & { readonly refusals: Refusals }) | null;
  readonly context: ExecutorContext;
  readonly onEvent: OnEvent;
}

/**
 * Runs the Claude Code CLI, headless. It gets no API key: it calls the API through the peer's key gate. With a plan, the
 * CLI uses its own login, and the peer takes no part in that.
 */
export class ClaudeCodeExecutor implements Executor {
  readonly name = 'claude-code';
  readonly session = 'claude-code';
  readonly coAuthor = claudeIdentity;
  readonly #settings: ClaudeCodeSettings;
  readonly #prices: PriceList;
  readonly #abilities: AskedAbilities;
  readonly #warned = new Set<string>();
  /** The login as it was last found. */
  #login: ClaudeLogin;

  constructor(settings: ClaudeCodeSettings, prices = new PriceList()) {
    this.#settings = settings;
    this.#prices = prices;
    this.#abilities = new AskedAbilities(settings.own);
    this.#login = settings.login;
  }

  get isPrepaid(): boolean {
    return !isBilled(this.#login) || isFree(this.#settings.ownModel, this.#prices);
  }

  async usable(): Promise<Usable> {
    const found = await this.#find(true);
    if ('problem' in found) return { usable: false, ...found };
    const { ownModel } = this.#settings;
    const withWhat = ownModel === null ? loginText(found.login) : `with ${ownModelText(ownModel)}`;
    return { usable: true, about: `Claude Code ${found.abilities.version}, ${withWhat}` };
  }

  async run(context: ExecutorContext, onEvent: OnEvent): Promise<ExecutorOutcome> {
    if (context.signal.aborted) return { type: 'interrupted' };
    const found = await this.#find(false);
    if ('problem' in found) return declined(found, onEvent);
    for (const text of newerWarnings(claudeCode, found.abilities.version, this.#warned)) onEvent(noted(text));
    const driveWith = (paid: Run['paid'], watched: ExecutorContext): Promise<ExecutorOutcome> => {
      const agent: Driven = {
        name: claudeCode.name,
        savedSession: () => savedSession(context.sessionDir),
        start: ({ resumed, text }, limited) =>
          this.#try(
            { ...found, paid, context: limited, onEvent },
            { id: resumed ?? randomUUID(), isResumed: resumed !== null, text },
          ),
      };
      return drive(agent, watched, onEvent);
    };
    const { login } = found;
    if (!isBilled(login)) return driveWith(null, context);
    const { ownModel, baseUrl, headers } = this.#settings;
    const api = {
      login: { ...login, headers },
      baseUrl: baseUrl ?? anthropicUrl,
      ownModel,
      ...(ownModel !== null && { objectionTo }),
    };
    const billing = { prices: this.#prices, isPrepaid: this.isPrepaid, settlesLater: true };
    return meteredMessages({ ...api, ...billing, context, onEvent }, driveWith);
  }

  async #find(isFirst: boolean): Promise<Cli | Unusable> {
    const program = await findProgram(claudeCode, this.#settings);
    if ('problem' in program) return program;
    const abilities = await this.#abilities.of(program);
    if ('problem' in abilities) return abilities;
    const login = await loginFor(this.#settings, program.file, isFirst);
    if ('problem' in login) return login;
    this.#login = login;
    return { program, abilities, login };
  }

  async #try(run: Run, start: ClaudeLaunchOptions): Promise<RunOutcome> {
    const { program, abilities, login, paid, context, onEvent } = run;
    const settings = this.#settings;
    const { ownModel } = settings;
    const { limits, signal, confine, seenCwd } = context;
    const cli = {
      file: program.file,
      knows: abilities.knows,
      settings,
      gate: paid?.gate ?? null,
      isFree: paid !== null && this.isPrepaid,
      contextTokens: ownModel === null ? null : (settings.contextTokens ?? (await contextOf(ownModel))),
    };
    const { command, needs, leave } = await claudeCommand(context, cli, start);
    const input = canHear(abilities) ? await openHearing(context, start.text) : null;
    const fed = input === null ? command : { ...command, stdin: input.path };
    const transcript = new ClaudeTranscript(seenCwd, { isPlan: paid === null });
    const stderrTail = newStderrTail();
    const refused = new AbortController();
    const exit = await runLimited(
      await confine(fed, { ...needs, readable: program.readable, writable: [] }),
      limits,
      AbortSignal.any([signal, refused.signal]),
      (line, stream) => {
        for (const event of transcript.take(line, stream)) onEvent(event);
        if (stream === 'stderr') stderrTail.push(line);
        if (transcript.isLoginRefused) refused.abort();
        if (transcript.heard !== null) input?.heard(transcript.heard);
        if (transcript.result !== null) input?.end();
      },
      () => transcript.madeProgress,
    ).finally(() => {
      input?.close();
      return leave();
    });
    if (transcript.result !== null) paid?.meter.correct(priceFactor(transcript.result.modelUsage, this.#prices));
    if (signal.aborted) return { type: 'interrupted' };
    const option = transcript.result === null ? refusedOption(stderrTail.all.join('\n')) : null;
    if (option !== null) {
      return this.#abilities.refuse(option)
        ? this.#try(run, start)
        : declined(unfit(claudeCode, `Claude Code ${abilities.version} has no option ${option}`), onEvent);
    }
    const said = { transcript, stderrTail: stderrTail.all, limitEnd: paid?.refusals.until ?? null };
    return outcomeOf({ exit, ...said, limits, login, now: wallMs(Date.now()) });
  }
}

/**
 * The input of a CLI that takes messages while it works. It ends with the first result: the CLI still answers what it has
 * read by then.
 */
async function openHearing({ folder, words }: ExecutorContext, text: string) {
  const pipe = await openInputPipe(join(folder, 'input'));
  const keys = new Map<string, string>();
  const tell = (one: string): string => {
    const uuid = randomUUID();
    pipe.write(messageLine(uuid, one));
    return uuid;
  };
  tell(text);
  const stop = words?.listen((more) => keys.set(tell(more.text), more.key));
  const end = (): void => {
    stop?.();
    pipe.end();
  };
  return {
    path: pipe.path,
    heard: (uuid: string): void => {
      const key = keys.get(uuid);
      if (key !== undefined) words?.heard(key);
    },
    end,
    close: (): void => {
      stop?.();
      pipe.close();
    },
  };
}
