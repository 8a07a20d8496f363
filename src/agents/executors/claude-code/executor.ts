import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { claudeIdentity } from '../../../git/commit/commit.ts';
import { wallMs } from '../../../protocol/values/ids.ts';
import { newComplaints, runLimited } from '../../../sandbox/limits/limited.ts';
import { openInputPipe } from '../../../sandbox/processes/input-pipe.ts';
import { declined, noted } from '../cli/output.ts';
import { findProgram, type Program } from '../cli/program.ts';
import { newerText, unfit } from '../cli/version.ts';
import {
  costLimitOf,
  type Executor,
  type ExecutorContext,
  type ExecutorEvent,
  type ExecutorOutcome,
  type Unusable,
  type Usable,
} from '../executor.ts';
import type { KeyGate } from '../gate/gate-server.ts';
import type { Key } from '../gate/key-gate.ts';
import { Meter } from '../gate/meter.ts';
import { priceFactor } from '../gate/own-account.ts';
import { PriceList } from '../gate/prices.ts';
import { Refusals } from '../gate/refusals.ts';
import { contextOf, isFree, objectionTo, ownModelText, serverTrouble } from '../own-model.ts';
import { type Abilities, AskedAbilities, claudeCode, refusedOption } from './abilities.ts';
import { canHear, claudeCommand, messageLine, type Start } from './command.ts';
import { outcomeOf, type RunOutcome } from './outcome.ts';
import { isLoggedIn } from './plan.ts';
import { savedSession } from './session.ts';
import { type ClaudeCodeSettings, isBilled, loginText } from './settings.ts';
import { Transcript } from './transcript.ts';

const anthropicUrl = 'https://api.anthropic.com';

type OnEvent = (event: ExecutorEvent) => void;

/** The CLI of this PC. */
interface Cli {
  readonly program: Program;
  readonly abilities: Abilities;
}

/** What all tries of one run share. */
interface Run extends Cli {
  /** Null with a plan: the CLI then calls the API itself. */
  readonly paid: { readonly gate: KeyGate; readonly meter: Meter; readonly refusals: Refusals } | null;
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
  #warnedOf: string | null = null;

  constructor(settings: ClaudeCodeSettings, prices = new PriceList()) {
    this.#settings = settings;
    this.#prices = prices;
    this.#abilities = new AskedAbilities(settings.own);
  }

  get isPrepaid(): boolean {
    const { login, ownModel } = this.#settings;
    return !isBilled(login) || isFree(ownModel, this.#prices);
  }

  async usable(): Promise<Usable> {
    const found = await this.#find();
    if ('problem' in found) return { usable: false, ...found };
    const { program, abilities } = found;
    const { login, own, ownModel } = this.#settings;
    const withWhat = ownModel === null ? loginText(login) : `with ${ownModelText(ownModel)}`;
    const about = `Claude Code ${abilities.version}, ${withWhat}`;
    if (login.type !== 'plan' || (await isLoggedIn(program.file, own))) return { usable: true, about };
    // A Mac's keychain opens only when its user logs in, and services start before that.
    const fixes = ['run `claude` and /login', 'set ANTHROPIC_API_KEY'];
    return { usable: false, problem: 'no login', fixes, mayPass: true };
  }

  async run(context: ExecutorContext, onEvent: OnEvent): Promise<ExecutorOutcome> {
    if (context.signal.aborted) return { type: 'interrupted' };
    const found = await this.#find();
    if ('problem' in found) return declined(found, onEvent);
    this.#warnOfNewer(found.abilities, onEvent);
    const { login } = this.#settings;
    return isBilled(login)
      ? this.#runPaid(login, { ...found, context, onEvent })
      : this.#tell({ ...found, paid: null, context, onEvent });
  }

  async #runPaid(login: Key, run: Omit<Run, 'paid'>): Promise<ExecutorOutcome> {
    const { ownModel } = this.#settings;
    const trouble = await serverTrouble(ownModel);
    if (trouble !== null) return trouble;
    const refusals = new Refusals();
    const meter = new Meter(this.isPrepaid ? null : costLimitOf(run.context.limits), run.onEvent, true);
    const baseUrl = this.#settings.baseUrl ?? anthropicUrl;
    const { openKeyGate } = await import('../gate/key-gate.ts');
    const gate = await openKeyGate({
      ...{ login, baseUrl, meter, prices: this.#prices, watch: refusals.watch },
      ...(ownModel !== null && { objectionTo }),
    });
    try {
      return meter.check(await this.#tell({ ...run, paid: { gate, meter, refusals } }));
    } finally {
      await gate.close();
      meter.settle();
    }
  }

  async #find(): Promise<Cli | Unusable> {
    const program = await findProgram(claudeCode, this.#settings);
    if ('problem' in program) return program;
    const abilities = await this.#abilities.of(program);
    return 'problem' in abilities ? abilities : { program, abilities };
  }

  #warnOfNewer({ version }: Abilities, onEvent: OnEvent): void {
    const warning = newerText(claudeCode, version);
    if (warning === null || this.#warnedOf === version) return;
    this.#warnedOf = version;
    onEvent(noted(warning));
  }

  async #tell(run: Run): Promise<ExecutorOutcome> {
    const { prompt, followUp, sessionDir } = run.context;
    const all = followUp === null ? prompt : `${prompt}\n\n${followUp}`;
    const id = followUp === null ? null : await savedSession(sessionDir);
    if (id !== null && followUp !== null) {
      const outcome = await this.#try(run, { id, isResumed: true, text: followUp });
      if (outcome.type !== 'no-session') return outcome;
    }
    const outcome = await this.#try(run, { id: randomUUID(), isResumed: false, text: all });
    if (outcome.type !== 'no-session') return outcome;
    return { type: 'failed', reason: outcome.reason ?? 'Claude Code lost its session' };
  }

  async #try(run: Run, start: Start): Promise<RunOutcome> {
    const { program, abilities, paid, context, onEvent } = run;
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
    const transcript = new Transcript(seenCwd, { isPlan: paid === null });
    const complaints = newComplaints();
    const refused = new AbortController();
    const exit = await runLimited(
      await confine(fed, { ...needs, readable: program.readable, writable: [] }),
      limits,
      AbortSignal.any([signal, refused.signal]),
      (line, stream) => {
        for (const event of transcript.take(line, stream)) onEvent(event);
        if (stream === 'stderr') complaints.push(line);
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
    const option = transcript.result === null ? refusedOption(complaints.all.join('\n')) : null;
    if (option !== null) {
      return this.#abilities.refuse(option)
        ? this.#try(run, start)
        : declined(unfit(claudeCode, `Claude Code ${abilities.version} has no option ${option}`), onEvent);
    }
    const said = { transcript, complaints: complaints.all, limitEnd: paid?.refusals.until ?? null };
    const outcome = outcomeOf({ exit, ...said, limits, login: settings.login, now: wallMs(Date.now()) });
    return paid === null ? outcome : paid.refusals.check(outcome);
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
