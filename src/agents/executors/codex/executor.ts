import { setTimeout as delay } from 'node:timers/promises';
import { run as runProgram } from '../../../base/run.ts';
import { codexIdentity } from '../../../git/commit/commit.ts';
import { wallMs } from '../../../protocol/values/ids.ts';
import { newComplaints, runLimited } from '../../../sandbox/limits/limited.ts';
import { Asked } from '../cli/asked.ts';
import { declined, noted } from '../cli/output.ts';
import type { Program } from '../cli/program.ts';
import { newerText } from '../cli/version.ts';
import type { Executor, ExecutorContext, ExecutorEvent, ExecutorOutcome, Unusable, Usable } from '../executor.ts';
import { PriceList } from '../gate/prices.ts';
import { outage } from '../gate/refusals.ts';
import { askVersion, codex, type Version } from './abilities.ts';
import { gateAccess, ownAccess } from './access.ts';
import { codexCommand, type Start } from './command.ts';
import type { OpenAiGate } from './gate/openai-gate.ts';
import { Spending } from './gate/spending.ts';
import { loginFor } from './login.ts';
import { modelFor } from './model.ts';
import { outcomeOf, quotaOf, type RunOutcome } from './outcome.ts';
import { Transcript } from './output/transcript.ts';
import { findCodex } from './program.ts';
import { savedSession } from './session.ts';
import { SessionLog } from './session-log.ts';
import { type CodexLogin, type CodexSettings, loginText } from './settings.ts';

const goOnText = 'The connection to the model was lost for a while. Go on with your task.';

type OnEvent = (event: ExecutorEvent) => void;

/** The CLI of this PC, and how it logs in. */
interface Cli extends Version {
  readonly program: Program;
  readonly login: CodexLogin;
}

/** What all tries of one run share. */
interface Run extends Cli {
  /** Null with the CLI's own login: the CLI then calls the API itself. */
  readonly paid: { readonly gate: OpenAiGate; readonly spending: Spending } | null;
  readonly hasSandbox: boolean;
  readonly context: ExecutorContext;
  readonly onEvent: OnEvent;
}

/**
 * Runs OpenAI's Codex CLI, headless. It gets no API key: it calls the API through a gate of the peer. With a ChatGPT
 * plan, the CLI uses its own login, and the peer takes no part in that.
 */
export class CodexExecutor implements Executor {
  readonly name = 'codex';
  readonly session = 'codex';
  readonly coAuthor = codexIdentity;
  /** Known once the login has been looked at. */
  isPrepaid = false;
  readonly #settings: CodexSettings;
  readonly #prices: PriceList;
  readonly #version: Asked<Version>;
  #warnedOf: string | null = null;

  constructor(settings: CodexSettings, prices = new PriceList()) {
    this.#settings = settings;
    this.#prices = prices;
    this.#version = new Asked((file) => askVersion(file, settings.own));
  }

  async usable(): Promise<Usable> {
    const found = await this.#find();
    if ('problem' in found) return { usable: false, ...found };
    return { usable: true, about: `Codex ${found.version}, ${loginText(found.login)}` };
  }

  async run(context: ExecutorContext, onEvent: OnEvent): Promise<ExecutorOutcome> {
    if (context.signal.aborted) return { type: 'interrupted' };
    const found = await this.#find();
    if ('problem' in found) return declined(found, onEvent);
    for (const note of [this.#newer(found), ...notesAbout(context)]) if (note !== null) onEvent(noted(note));
    const hasSandbox = !context.isConfined && (await this.#hasSandbox(found.program));
    const run = { ...found, hasSandbox, context, onEvent };
    return found.login.type === 'api-key' ? this.#runPaid(found.login.key, run) : this.#tell({ ...run, paid: null });
  }

  async #runPaid(key: string, run: Omit<Run, 'paid'>): Promise<ExecutorOutcome> {
    const { context, onEvent } = run;
    const spending = new Spending(context.limits, this.#prices, onEvent, (model) =>
      onEvent(noted(`the price of ${model} is unknown, so no budget applies: add it to modelPrices in config.json`)),
    );
    const { openOpenAiGate } = await import('./gate/openai-gate.ts');
    const gate = await openOpenAiGate({ key, baseUrl: this.#settings.baseUrl, spending });
    try {
      const outcome = await this.#tell({ ...run, paid: { gate, spending } });
      // The CLI may report the gate's answer in its own words.
      return outcome.type === 'failed' && spending.reached !== null
        ? { type: 'failed', reason: spending.reached }
        : outcome;
    } finally {
      await gate.close();
    }
  }

  async #find(): Promise<Cli | Unusable> {
    const program = await findCodex(this.#settings);
    if ('problem' in program) return program;
    const version = await this.#version.of(program.file);
    if ('problem' in version) return version;
    const login = await loginFor(this.#settings, program.file);
    if ('problem' in login) return login;
    this.isPrepaid = login.type !== 'api-key';
    return { program, login, ...version };
  }

  /** Without the peer's sandbox, the CLI's own confines the agent, if it works here. */
  async #hasSandbox({ file }: Program): Promise<boolean> {
    const { home: cwd, env } = this.#settings.own;
    return !(await runProgram(file, ['sandbox', '--', 'true'], { cwd, env })).failed;
  }

  #newer({ version }: Version): string | null {
    if (this.#warnedOf === version) return null;
    this.#warnedOf = version;
    return newerText(codex, version);
  }

  /** Goes on after a pause if the API was overloaded or out of reach. */
  async #tell(run: Run): Promise<ExecutorOutcome> {
    const { prompt, followUp, sessionDir, signal } = run.context;
    const whole: Start = { resumed: null, text: followUp === null ? prompt : `${prompt}\n\n${followUp}` };
    const saved = followUp === null ? null : await savedSession(sessionDir);
    let start: Start = saved === null || followUp === null ? whole : { resumed: saved.id, text: followUp };
    for (const pauseMs of [...this.#settings.backoffMs, null]) {
      let outcome = await this.#try(run, start);
      if (outcome.type === 'no-session') outcome = await this.#try(run, whole);
      if (outcome.type === 'no-session') return { type: 'failed', reason: 'Codex lost its session' };
      if (outcome.type !== 'again') return outcome;
      if (pauseMs === null) return outcome.isDown ? outage(outcome.reason) : { type: 'failed', reason: outcome.reason };
      run.onEvent(noted(`${outcome.reason}; another try follows`));
      await delay(Math.max(pauseMs, outcome.afterMs), undefined, { signal }).catch(() => {});
      if (signal.aborted) return { type: 'interrupted' };
      const begun = await savedSession(sessionDir);
      start = begun === null ? whole : { resumed: begun.id, text: goOnText };
    }
    throw new Error('the last pause is null');
  }

  async #try(run: Run, start: Start): Promise<RunOutcome> {
    const { program, login, paid, hasSandbox, context, onEvent } = run;
    const { limits, signal, confine, seenCwd, sessionDir } = context;
    const before = start.resumed === null ? null : await savedSession(sessionDir);
    let log = before === null ? null : SessionLog.continued(before.file);
    const access = (folder: string) =>
      paid === null ? ownAccess(this.#settings, folder) : Promise.resolve(gateAccess(paid.gate));
    const { command, needs } = await codexCommand(context, { file: program.file, hasSandbox, access }, start);
    const transcript = new Transcript(seenCwd);
    const complaints = newComplaints();
    const over = new AbortController();
    const follow = (): boolean => {
      const refusal = paid?.gate.refusal ?? null;
      if (refusal !== null && quotaOf(refusal, wallMs(Date.now())) !== null) over.abort();
      if (log?.update() !== true) return false;
      if (paid === null) onEvent(usageIn(log));
      if (paid === null && log.calls > limits.turns) over.abort();
      return true;
    };
    const exit = await runLimited(
      await confine(command, { ...needs, readable: program.readable, writable: [] }),
      limits,
      AbortSignal.any([signal, over.signal]),
      (line, stream) => {
        for (const event of transcript.take(line, stream)) onEvent(event);
        if (stream === 'stderr') complaints.push(line);
      },
      () => transcript.madeProgress,
      follow,
    );
    const recorded = await savedSession(sessionDir);
    log ??= recorded === null ? null : new SessionLog(recorded.file);
    while (follow());
    if (signal.aborted) return { type: 'interrupted' };
    if (paid === null && log !== null && log.calls > limits.turns)
      return { type: 'failed', reason: `the agent was not done after ${limits.turns} turns` };
    const refusal = paid?.gate.refusal ?? null;
    const said = { transcript, log, refusal, complaints: complaints.all };
    return outcomeOf({ exit, ...said, limits, login, isResumed: start.resumed !== null, now: wallMs(Date.now()) });
  }
}

const usageIn = ({ tokens: { input, output } }: SessionLog): ExecutorEvent => ({
  type: 'usage',
  inputTokens: input,
  outputTokens: output,
  costUsd: null,
});

/** What of a specialist does not apply to Codex. */
function notesAbout({ specialist: { model, tools, disallowedTools } }: ExecutorContext): readonly string[] {
  const isOther = model !== null && model !== 'inherit' && modelFor(model) === null;
  return [
    ...(isOther ? [`Codex uses its own default model, because the specialist's ${model} is one of Claude's`] : []),
    ...((tools === null || tools.some((tool) => tool.startsWith('Bash'))) && !disallowedTools.includes('Bash')
      ? []
      : ['Codex always has its shell, although the specialist does not allow Bash']),
  ];
}
