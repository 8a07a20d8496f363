import type { TextFile, WorkSnapshot } from '../../git/commit/snapshot.ts';
import type { Job } from '../../protocol/agent.ts';
import { isPlanning } from '../../protocol/task/source.ts';
import { readTextChange } from '../description/present-text.ts';
import type { ExecutorOutcome } from '../executors/executor.ts';
import { buildDiscrepancyPrompt, type Discrepancy, isOnlyScratchFiles } from '../prompt/discrepancies.ts';
import { joinMessages, readLastMessage, toNothingToDo, withoutMarkers } from '../prompt/last-message.ts';
import { checkPlan, hasPartSections, withFiles } from '../prompt/parts.ts';
import type { PromptContext } from '../prompt/rules.ts';
import type { StepDeps } from './job-deps.ts';
import type { Notes } from './notes.ts';

interface ClarifierDeps extends Pick<StepDeps, 'workspace' | 'reportProgress' | 'signal'> {
  readonly job: Pick<Job, 'task'>;
  readonly notes: Notes;
  readonly promptContext: Pick<PromptContext, 'mayHaveParts'>;
  readonly isNewWork: boolean;
  /** Whether the agent is a `--command` program. */
  readonly isProgram: boolean;
  readonly canRunAgent: () => boolean;
  readonly runAgent: (prompt: string) => Promise<ExecutorOutcome>;
}

export type PlanOutcome =
  | { readonly type: 'planned'; readonly plan: string }
  | { readonly type: 'unchanged'; readonly summary: string | null }
  | {
      readonly type: 'failed';
      readonly reason: string;
      readonly isFinal?: true;
      readonly hasIgnoredFixRequests?: boolean;
    };

/**
 * Compares an agent's last message with its workspace, before anything is published or discarded. If they disagree, the
 * agent is asked once, about all points together. Its answer never discards work.
 *
 * A summary that this class returns has `NOTHING TO DO` only if nothing is to be published.
 */
export class Clarifier {
  readonly #deps: ClarifierDeps;
  /** The uncommitted files and the stranded work that the agent has been asked about. */
  readonly #askedAbout = new Set<string>();
  /** Whether the agent's last run has answered a question of this class. */
  #hasAsked = false;

  constructor(deps: ClarifierDeps) {
    this.#deps = deps;
  }

  /** Like `read`, for the one message of an attempt that may be a plan. */
  async readFirst(outcome: ExecutorOutcome, mayCallOff: boolean): Promise<ExecutorOutcome | PlanOutcome> {
    const plan = await this.#findPlan(outcome);
    if (plan !== null) return this.#settlePlan(plan, outcome);
    const result = await this.read(outcome, mayCallOff);
    const answeredPlan = this.#hasAsked ? await this.#findPlan(result) : null;
    return answeredPlan === null ? result : this.#presentPlan(answeredPlan);
  }

  /**
   * Decides what `NOTHING TO DO` means in a new message. Only a person calls work off, so `mayCallOff` is false if the
   * message answers a failed check, another agent's remarks or an interruption.
   */
  async read(outcome: ExecutorOutcome, mayCallOff: boolean): Promise<ExecutorOutcome> {
    this.#hasAsked = false;
    if (outcome.type !== 'finished' || outcome.summary === null) return outcome;
    const { nothingToDo, question } = readLastMessage(outcome.summary);
    if (nothingToDo === null || (nothingToDo === 'first' && question === null && mayCallOff)) return outcome;
    const { workspace, signal, canRunAgent } = this.#deps;
    const snapshot = await workspace.commits.takeSnapshot(signal);
    if (question === null && !(await this.#hasChange(snapshot))) return outcome;
    const summary = withoutMarkers(outcome.summary);
    const fallback: ExecutorOutcome =
      question === null ? { type: 'finished', summary } : { type: 'asked', question, message: summary };
    if ((question === null && !mayCallOff) || !canRunAgent()) return fallback;
    const marker: Discrepancy =
      question === null ? { type: 'late-marker' } : { type: 'contradiction', other: 'question' };
    return this.ask([marker, ...this.findLeftOutWork(snapshot)], summary, fallback);
  }

  /** Returns what the snapshot leaves out, if the agent should be asked about that now. */
  findLeftOutWork(snapshot: WorkSnapshot): readonly Discrepancy[] {
    if (snapshot.type !== 'commit' || this.#hasAsked || !this.#deps.canRunAgent()) return [];
    const { uncommittedPaths: paths, strandedWork: places } = snapshot;
    const subjects = [...paths, ...places.map(({ location }) => location)];
    if (subjects.every((subject) => this.#askedAbout.has(subject))) return [];
    for (const subject of subjects) this.#askedAbout.add(subject);
    return [
      ...(paths.length > 0 ? [{ type: 'uncommitted-files', paths } as const] : []),
      ...(places.length > 0 ? [{ type: 'stranded-work', places } as const] : []),
    ];
  }

  /** Asks about a summary, and returns it together with the answer. If the agent fails, `fallback` stands. */
  async ask(
    discrepancies: readonly Discrepancy[],
    summary: string | null,
    fallback: ExecutorOutcome = { type: 'finished', summary },
  ): Promise<ExecutorOutcome> {
    const { answer, isForPerson } = await this.#runAgent(discrepancies, 'summary');
    const outcome = isForPerson ? await this.read(answer, true) : answer;
    if (outcome.type === 'failed' && !isForPerson) return fallback;
    if (outcome.type === 'asked') return toAsked(outcome.question, summary, outcome.message ?? outcome.question);
    if (outcome.type !== 'finished') return outcome;
    if (isForPerson) return { type: 'finished', summary: joinMessages(summary, outcome.summary) };
    const { question, nothingToDo } = readLastMessage(outcome.summary);
    const text = withoutMarkers(outcome.summary ?? '');
    if (question !== null) return toAsked(question, summary, text);
    const joined = joinMessages(summary, text || null, isOnlyScratchFiles(discrepancies));
    const hasDeclined = nothingToDo !== null || discrepancies.some(({ type }) => type === 'late-marker');
    const isUndone = hasDeclined && !(await this.#hasChange(await this.#takeSnapshot()));
    return { ...outcome, summary: isUndone ? toNothingToDo(joined ?? '') : joined };
  }

  /** `isForPerson` is true if the agent has also received a person's message, which may call the work off. */
  async #runAgent(discrepancies: readonly Discrepancy[], subject: 'plan' | 'summary') {
    const { notes, reportProgress, runAgent } = this.#deps;
    const noteCount = notes.acknowledgedKeys.length;
    reportProgress(`asking the agent about ${discrepancies.map(({ type }) => topics[type]).join(', and about ')}`);
    const answer = await runAgent(buildDiscrepancyPrompt(discrepancies, subject));
    this.#hasAsked = true;
    return { answer, isForPerson: notes.acknowledgedKeys.length > noteCount };
  }

  #takeSnapshot(): Promise<WorkSnapshot> {
    return this.#deps.workspace.commits.takeSnapshot(this.#deps.signal);
  }

  /** An edit of the pull request's description is a change too. */
  async #hasChange(snapshot: WorkSnapshot): Promise<boolean> {
    const { isNewWork, workspace } = this.#deps;
    return snapshot.type !== 'unchanged' || (!isNewWork && (await readTextChange(workspace.outputDir)) !== null);
  }

  /** Returns the plan that the agent presents, or null. */
  async #findPlan(outcome: ExecutorOutcome): Promise<string | null> {
    const isWanted = isPlanning(this.#deps.job.task.body);
    if (outcome.type === 'asked') return isWanted ? (outcome.message ?? outcome.question) : null;
    if (outcome.type !== 'finished') return null;
    const { plan, question, nothingToDo } = readLastMessage(outcome.summary);
    const text = outcome.proposal ?? (plan && `${plan.intro}\n\n${plan.text}`.trim());
    // The last message of an agent that was asked for a plan is that plan, whatever the agent has done.
    if (isWanted) return text ?? (nothingToDo === 'first' && question === null ? null : (outcome.summary ?? ''));
    if (text === null || question !== null || !this.#deps.promptContext.mayHaveParts) return null;
    // An agent that has done the work may still call its steps a plan. Without parts, that work is published.
    return hasPartSections(text) || (await this.#takeSnapshot()).type === 'unchanged' ? text : null;
  }

  /** A person must see all that they approve, so a plan that is invalid or lies partly in files goes back once. */
  async #settlePlan(text: string, outcome: ExecutorOutcome): Promise<ExecutorOutcome | PlanOutcome> {
    const { plan, request } = checkPlan(text, this.#deps.promptContext.mayHaveParts);
    const files = await this.#findUnshownFiles(plan);
    const isContradictory = outcome.type === 'finished' && readLastMessage(outcome.summary).nothingToDo !== null;
    const discrepancies: readonly Discrepancy[] = [
      ...(isContradictory ? [{ type: 'contradiction', other: 'plan' } as const] : []),
      ...(request === null ? [] : [{ type: 'invalid-plan', request } as const]),
      ...(files.length > 0 ? [{ type: 'plan-files', paths: files.map(({ path }) => path) } as const] : []),
    ];
    if (discrepancies.length === 0 || !this.#deps.canRunAgent()) return this.#presentPlan(plan, files);
    const { answer, isForPerson } = await this.#runAgent(discrepancies, 'plan');
    const revised = await this.#findPlan(answer);
    // A valid plan stands if the agent only comments on its files, or fails.
    const doesPlanStand = request === null && !isContradictory && !isForPerson;
    if (revised !== null)
      return this.#presentPlan(
        doesPlanStand && !isWholePlan(answer, revised, plan) ? `${plan}\n\n${revised}` : revised,
      );
    if (answer.type === 'failed' && request === null && !isForPerson) return this.#presentPlan(plan);
    if (answer.type !== 'finished') return answer;
    if (doesPlanStand) return this.#presentPlan(plan);
    if (isPlanning(this.#deps.job.task.body)) return { type: 'unchanged', summary: answer.summary };
    const result = await this.read(answer, isForPerson);
    this.#hasAsked = true;
    return result;
  }

  async #presentPlan(text: string, knownFiles?: readonly TextFile[]): Promise<PlanOutcome> {
    const { plan, problem } = checkPlan(text, this.#deps.promptContext.mayHaveParts);
    if (problem !== null) return { type: 'failed', reason: problem, hasIgnoredFixRequests: true };
    const whole = withFiles(plan, knownFiles ?? (await this.#findUnshownFiles(plan)));
    return whole === '' ? { type: 'failed', reason: 'the agent presented no plan' } : { type: 'planned', plan: whole };
  }

  /** A program may ignore the request for a plan and do its usual work, so only the files that its plan names count. */
  async #findUnshownFiles(plan: string): Promise<readonly TextFile[]> {
    const { workspace, signal, isProgram } = this.#deps;
    const files = await workspace.tree.readNewTextFiles(signal);
    return files.filter(({ path, text }) => !plan.includes(text) && (!isProgram || plan.includes(path)));
  }
}

const topics: Readonly<Record<Discrepancy['type'], string>> = {
  contradiction: 'markers that contradict each other',
  'late-marker': 'its change, because its message also says that there is nothing to do',
  'uncommitted-files': 'files that it has not committed',
  'stranded-work': 'work in a stash, a branch or a worktree',
  'plan-files': 'files that it has written beside its plan',
  'invalid-plan': 'mistakes in its plan',
};

const toAsked = (question: string, summary: string | null, answer: string): ExecutorOutcome => ({
  type: 'asked',
  question,
  message: joinMessages(summary, answer) ?? question,
});

/** Whether an answer replaces the earlier plan. "I have deleted the files" does not. */
function isWholePlan(answer: ExecutorOutcome, text: string, earlierPlan: string): boolean {
  const hasMarker = answer.type === 'finished' && readLastMessage(answer.summary).plan !== null;
  return hasMarker || hasPartSections(text) || text.length >= earlierPlan.length;
}
