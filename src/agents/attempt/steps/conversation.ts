import { relative, resolve } from 'node:path';
import { isHandover, type Job } from '../../../protocol/agent.ts';
import { isPlanning } from '../../../protocol/task/source.ts';
import type { Sandbox } from '../../../sandbox/sandbox.ts';
import type { Checkpointer } from '../../checkpoint/checkpointer.ts';
import type { AgentRuns } from '../../context/agent-runs.ts';
import { createAgentPathShortener, withShortDescription } from '../../context/short-paths.ts';
import type { Executor, ExecutorOutcome } from '../../executors/executor.ts';
import type { At, Progress, Turn, TurnRequest, Work } from '../../progress/progress.ts';
import type { SavePoint } from '../../progress/resume.ts';
import { buildDiscrepancyPrompt, describeDiscrepancies } from '../../prompt/discrepancies.ts';
import { fromProgramOutput } from '../../prompt/last-message.ts';
import {
  buildFollowUpPrompts,
  buildHandoverPrompts,
  buildPrompt,
  buildResumePrompts,
  findResumeCause,
  formatTaskText,
  type Resumption,
} from '../../prompt/prompt.ts';
import { proofPrompt } from '../../prompt/proof.ts';
import { listRuleSections, planInstruction } from '../../prompt/rules.ts';
import { standingRules } from '../../prompt/standing-rules.ts';
import { listNewVersions } from '../../prompt/task-text.ts';
import { buildRemarksPrompt } from '../../review/remarks.ts';
import { withModelAfterFailure } from '../../specialists/model.ts';
import { bringInBaseBranch } from '../../testing/base-branch.ts';
import { buildFixTestsPrompt } from '../../testing/verdict-text.ts';
import type { TurnOutcome } from '../driver.ts';
import type { Notes } from '../notes.ts';
import type { Briefing } from './briefing.ts';
import type { Workbench } from './workbench.ts';

interface ConversationComponents {
  readonly job: Job;
  readonly bench: Workbench;
  readonly executor: Executor;
  readonly runs: AgentRuns;
  readonly notes: Notes;
  readonly checkpointer: Checkpointer;
  readonly prepareBriefing: (rejection?: string) => Promise<Briefing>;
}

/** Talks to an attempt's agent: starts or resumes its session, and sends it instructions and people's notes. */
export class Conversation {
  /** When this attempt's first turn has started. Before that, the clone has no work that could be lost. */
  startedAtMs: number | null = null;
  readonly #components: ConversationComponents;
  #briefing: Briefing | null = null;

  constructor(components: ConversationComponents) {
    this.#components = components;
  }

  /** What people have asked for, with the paths of the attachments if an agent has got them. */
  get taskText(): string {
    const { job, notes } = this.#components;
    const text = formatTaskText(job.task);
    return joinLines(this.#briefing?.attachments.localize(text) ?? text, notes.acknowledgedText);
  }

  async prepareTurn({ answer, work, review, repairCount }: Progress, request: TurnRequest): Promise<string> {
    const { verify, reportProgress } = this.#components.bench.context;
    await this.#getBriefing(request);
    switch (request.reason) {
      case 'task':
      case 'notes':
        return '';
      case 'clarify':
        reportProgress(`asking the agent about ${describeDiscrepancies(request.discrepancies)}`);
        return buildDiscrepancyPrompt(request.discrepancies, answer.type === 'plan' ? 'plan' : 'summary');
      case 'remarks':
        return buildRemarksPrompt(review?.details ?? '');
      case 'proof':
        reportProgress('asking the agent about its new tests, which also pass on the old code');
        return proofPrompt;
      case 'repair':
        reportProgress(`asking the agent for a fix (request ${repairCount + 1} of at most ${verify.maxFixes})`);
        return request.problem?.instruction ?? (work === null ? '' : this.#prepareRepair(work));
    }
  }

  /** If the merge is what fails, the agent gets that merge in its files. */
  async #prepareRepair({ change, check }: Work): Promise<string> {
    const { bench } = this.#components;
    const merge = { commit: change.commit, base: check.base, conflicts: check.conflicts };
    return joinLines(
      check.merge === 'needless'
        ? ''
        : await bringInBaseBranch(await bench.getProject(), merge, bench.createDeadline()),
      check.merge === 'conflict' ? '' : buildFixTestsPrompt(check.verdict),
    );
  }

  async runTurn(progress: At<'working'>, point: SavePoint | null): Promise<TurnOutcome> {
    const { bench, executor, runs, notes, checkpointer } = this.#components;
    const { workspace, reportProgress } = bench.context;
    const briefing = await this.#getBriefing(progress.request);
    const { specialist } = briefing;
    const { checkout } = await bench.getProject();
    await bench.forgetFetch();
    notes.open();
    if (notes.hasPending) reportProgress('sending the new messages to the agent');
    const prompts = await this.#takePrompts(progress, briefing);
    this.startedAtMs ??= performance.now();
    const runAgent = (sandbox: Sandbox): Promise<ExecutorOutcome> =>
      runs.run(executor, {
        ...prompts,
        standingRules,
        onAnswer: () => this.#recordHeard(briefing),
        sandbox,
        specialist: progress.repairCount > 0 ? withModelAfterFailure(specialist) : specialist,
        noteChannel: {
          subscribe: (listener) => notes.subscribe(listener),
          acknowledge: (key) => {
            notes.acknowledge(key);
            reportProgress('the agent has received the new messages');
          },
        },
        attemptPaths: workspace.sandboxPaths,
        baseCommit: briefing.baseCommit,
        cwd: workspace.cwd,
        folder: workspace.executorDir,
        sessionDir: workspace.sessionDir,
        outputDir: workspace.outputDir,
      });
    const shorten = createAgentPathShortener(briefing.sandbox, workspace.sandboxPaths, workspace.outputDir);
    const run = (sandbox: Sandbox) => withShortDescription(workspace.outputDir, shorten, () => runAgent(sandbox));
    // A checkpoint resumes all processes when it ends, so the last one must end before the servers are suspended again.
    const outcome = await checkout.shell
      .withServersResumed(briefing.sandbox, (sandbox) =>
        point === null ? run(sandbox) : checkpointer.saveDuring(() => run(sandbox), point),
      )
      .finally(() => workspace.tree.makeReadable());
    if (outcome.type === 'interrupted') throw new Error('the agent was interrupted');
    if (outcome.type === 'failed' || outcome.type === 'quota') return outcome;
    return { type: 'ended', turn: this.#toTurn(outcome, progress.request) };
  }

  #recordHeard({ heardFile, promptContext }: Briefing): void {
    const { job, executor, notes } = this.#components;
    if (executor.sessionFormat !== null)
      heardFile.add([
        ...listRuleSections(job.task, promptContext),
        ...listNewVersions(job.task, heardFile.heard),
        ...notes.heardVersions,
      ]);
  }

  async #getBriefing(request: TurnRequest): Promise<Briefing> {
    this.#briefing ??= await this.#components.prepareBriefing(
      request.reason === 'task' ? request.rejection : undefined,
    );
    return this.#briefing;
  }

  /** An agent with a session gets only `followUp`. The pending notes are appended, and then count as heard. */
  async #takePrompts({ request, instruction }: At<'working'>, briefing: Briefing) {
    const { task } = this.#components.job;
    const { promptContext, attachments } = briefing;
    const { acknowledgedText, pendingText } = await this.#components.notes.takePromptText();
    const news = joinLines(instruction, pendingText, isPlanning(task.body) ? planInstruction : '');
    // After the first turn, the merge is no longer as the agent found it.
    const resumption =
      this.startedAtMs === null
        ? this.#findResumption(request, briefing)
        : { prompt: buildPrompt(task, { ...promptContext, merge: null }), followUp: '' };
    const prompt = joinLines(
      attachments.localize(resumption?.prompt ?? buildPrompt(task, promptContext)),
      acknowledgedText,
    );
    if (resumption === null) return { prompt: joinLines(prompt, news), followUp: null };
    return { prompt, followUp: joinLines(attachments.localize(resumption.followUp), news) };
  }

  /** Returns null if this attempt's first turn starts a new session. */
  #findResumption({ reason }: TurnRequest, { promptContext, heardFile: { heard } }: Briefing): Resumption | null {
    const { job, bench } = this.#components;
    const { task } = job;
    const { hasEarlierWork, point, filesChangedSinceSession: changedFiles } = bench.context.workspace.atStart;
    if (!hasEarlierWork) return changedFiles && buildFollowUpPrompts(task, promptContext, changedFiles, heard);
    if (point.isSuperseded) return buildResumePrompts(task, promptContext, 'superseded', changedFiles ?? [], heard);
    if (isHandover(job)) return buildHandoverPrompts(task, promptContext);
    const cause = reason === 'task' ? findResumeCause(job) : 'request';
    return buildResumePrompts(task, promptContext, cause, changedFiles ?? [], heard);
  }

  #toTurn(outcome: Extract<ExecutorOutcome, { type: 'finished' | 'asked' }>, { reason }: TurnRequest): Turn {
    const { job, bench, executor } = this.#components;
    const { workspace, sandbox } = bench.context;
    // An agent that was only interrupted has heard nothing new.
    const isForPerson =
      reason === 'task' &&
      (!workspace.atStart.hasEarlierWork || isHandover(job) || job.task.body.answers !== undefined);
    if (outcome.type === 'asked') {
      const { question, message = question } = outcome;
      return { message, question, isForPerson, runningCommands: [], hasFinalAnswer: true, createdPaths: [] };
    }
    const { summary, messageBeforeLast, proposal, runningCommands = [], openSteps, createdPaths = [] } = outcome;
    const message = summary !== null && executor.name === 'command' ? fromProgramOutput(summary) : summary;
    const inSandbox = (path: string): string => sandbox.toSandboxPath(path, workspace.sandboxPaths);
    return {
      message,
      messageBeforeLast,
      proposal,
      isForPerson,
      runningCommands,
      openSteps,
      hasFinalAnswer: message !== null && !outcome.isOnlyCommentary,
      createdPaths: createdPaths.map((path) =>
        relative(inSandbox(workspace.clone), resolve(inSandbox(workspace.cwd), path)),
      ),
    };
  }
}

export const joinLines = (...parts: readonly string[]): string => parts.filter((part) => part !== '').join('\n');
