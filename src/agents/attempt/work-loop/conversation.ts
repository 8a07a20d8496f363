import { isHandover } from '../../../protocol/agent.ts';
import { isPlanning } from '../../../protocol/task/source.ts';
import type { ExecutorEvent, ExecutorOutcome } from '../../executors/executor.ts';
import { fromProgramOutput, joinMessages, readLastMessage } from '../../prompt/last-message.ts';
import {
  buildFollowUpPrompts,
  buildHandoverPrompts,
  buildPrompt,
  buildResumePrompts,
  type Resumption,
} from '../../prompt/prompt.ts';
import { planInstruction } from '../../prompt/rules.ts';
import { withModelAfterFailure } from '../../specialists/model.ts';
import { AgentRuns } from '../agent-runs.ts';
import type { WorkLoopDeps } from './deps.ts';

interface ConversationDeps extends WorkLoopDeps {
  /** Called before each run, in which the agent may change its files. */
  readonly beforeRun: () => Promise<void>;
}

/** Talks to an attempt's agent: starts or resumes its session, sends it prompts and users' notes, and reads its answers. */
export class Conversation {
  readonly runs: AgentRuns;
  /** True once the agent has emitted an event or completed a run. An error before then cannot be the agent's fault. */
  hasAgentStarted = false;
  /** Whether the next runs use the specialist's model for work that has failed before. */
  hasFailedBefore = false;
  readonly #deps: ConversationDeps;

  constructor(deps: ConversationDeps) {
    this.#deps = deps;
    const onEvent = (event: ExecutorEvent): void => {
      this.hasAgentStarted = true;
      deps.onEvent(event);
    };
    this.runs = new AgentRuns({ ...deps, onEvent });
  }

  /** Whether the first run answers a person. An agent that was only interrupted has heard nothing new. */
  get isAnsweringPerson(): boolean {
    const { job, workspace, notes } = this.#deps;
    const hasPersonSpoken = job.task.body.answers !== undefined || notes.acknowledgedKeys.length > 0;
    return !workspace.hasEarlierWork || isHandover(job) || hasPersonSpoken;
  }

  get isProgram(): boolean {
    return this.#deps.executor.name === 'command';
  }

  /** Starts to deliver the users' notes, except those that the resumed session has already heard. */
  open(): void {
    const { job, workspace, executor, notes } = this.#deps;
    const { session = null, heard: acknowledgedKeys = [] } = job.saved?.checkpoint ?? {};
    const isResumed = workspace.hasEarlierWork && session !== null && session === executor.sessionFormat;
    notes.open(isResumed ? acknowledgedKeys : []);
  }

  /** Starts the agent's first run, which may resume an earlier session. */
  startFirstRun(): Promise<ExecutorOutcome> {
    const resumption = this.#buildResumption();
    return this.runAgent(resumption?.followUp ?? null, resumption?.prompt);
  }

  #buildResumption(): Resumption | null {
    const { job, workspace, promptContext } = this.#deps;
    const { task, saved } = job;
    const { hasEarlierWork, filesChangedSinceSession: changedFiles } = workspace;
    if (!hasEarlierWork) return changedFiles && buildFollowUpPrompts(task, promptContext, changedFiles);
    if (isHandover(job)) return buildHandoverPrompts(task, promptContext);
    const hasReply = saved?.task !== task.id && task.body.answers !== undefined;
    return buildResumePrompts(task, promptContext, hasReply, changedFiles ?? []);
  }

  get #wholePrompt(): string {
    const { job, promptContext } = this.#deps;
    // After the first run, the merge is no longer as the agent found it.
    return buildPrompt(job.task, this.hasAgentStarted ? { ...promptContext, merge: null } : promptContext);
  }

  /**
   * Runs the agent, and reruns it while notes from users are pending. `nextMessage` continues the agent's session; null
   * starts a new session.
   */
  async runAgent(nextMessage: string | null, prompt = this.#wholePrompt): Promise<ExecutorOutcome> {
    let outcome = await this.#runOnce(nextMessage, prompt);
    while ((outcome.type === 'finished' || outcome.type === 'asked') && this.#deps.notes.hasPending) {
      if (!this.runs.canContinue) break;
      // A new plan replaces the one before it.
      const previousSummary =
        outcome.type === 'finished' && !isPlanning(this.#deps.job.task.body) && !hasPlan(outcome)
          ? outcome.summary
          : null;
      const next = await this.#runOnce('', this.#wholePrompt);
      outcome = next.type === 'finished' ? { ...next, summary: joinMessages(previousSummary, next.summary) } : next;
    }
    return outcome;
  }

  /** Runs the agent once. Pending notes are appended to its prompt. */
  async #runOnce(nextMessage: string | null, prompt: string): Promise<ExecutorOutcome> {
    const { workspace, executor, specialist, checkpointer, project, notes, reportProgress } = this.#deps;
    await this.#deps.beforeRun();
    if (notes.hasPending) reportProgress('sending the new messages to the agent');
    const { acknowledgedText, pendingText } = notes.takePromptText();
    const isPlan = isPlanning(this.#deps.job.task.body);
    const lastWords = isPlan ? planInstruction : '';
    const run = (): Promise<ExecutorOutcome> =>
      this.runs.run(executor, {
        specialist: this.hasFailedBefore ? withModelAfterFailure(specialist) : specialist,
        prompt: appendText(prompt, acknowledgedText, ...(nextMessage === null ? [pendingText, lastWords] : [])),
        followUp: nextMessage === null ? null : appendText(nextMessage, pendingText, lastWords),
        noteChannel: {
          subscribe: (listener) => notes.subscribe(listener),
          acknowledge: (key) => {
            notes.acknowledge(key);
            reportProgress('the agent has received the new messages');
          },
        },
        attemptPaths: workspace.sandboxPaths,
        cwd: workspace.cwd,
        folder: workspace.executorDir,
        sessionDir: workspace.sessionDir,
        outputDir: workspace.outputDir,
      });
    try {
      const outcome = await project.checkout.shell.withServersResumed(() => {
        checkpointer.start();
        // Stop the checkpointer inside this callback, which waits for any checkpoint in progress. A checkpoint resumes
        // all processes when it ends, so a late one would wake the background servers after `withServersResumed` has
        // suspended them.
        return run().finally(() => checkpointer.stop());
      });
      this.hasAgentStarted = true;
      if (outcome.type !== 'finished' || outcome.summary === null) return outcome;
      const message = this.isProgram ? fromProgramOutput(outcome.summary) : outcome.summary;
      const { question, nothingToDo } = readLastMessage(message);
      // A plan may have questions. The clarifier asks about a question beside `NOTHING TO DO`.
      const hasAsked = question !== null && nothingToDo === null && !isPlan;
      return hasAsked ? { type: 'asked', question, message } : { ...outcome, summary: message };
    } finally {
      await workspace.tree.makeReadable();
    }
  }
}

const hasPlan = ({ summary, proposal }: Extract<ExecutorOutcome, { type: 'finished' }>): boolean =>
  proposal !== undefined || readLastMessage(summary).plan !== null;

export const appendText = (...parts: readonly string[]): string => parts.filter((part) => part !== '').join('\n');
