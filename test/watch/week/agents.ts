import { hash } from 'node:crypto';
import { Notes } from '../../../src/agents/attempt/notes.ts';
import { type AttemptResult, failedResult, withSummary } from '../../../src/agents/attempt-result.ts';
import { formatTaskText } from '../../../src/agents/prompt/prompt.ts';
import { ExistingBranchPublisher } from '../../../src/agents/publish/existing-branch.ts';
import { Grants } from '../../../src/agents/publish/grants.ts';
import { NewBranchPublisher } from '../../../src/agents/publish/new-branch.ts';
import type { Publisher, PublishRequest } from '../../../src/agents/publish/publisher.ts';
import { toRecheckResult } from '../../../src/agents/recheck/recheck.ts';
import { createConflictVerdict } from '../../../src/agents/testing/base-branch.ts';
import { withVerdict } from '../../../src/agents/testing/with-verdict.ts';
import { ForgeError } from '../../../src/forge/errors.ts';
import { PullRequestForge } from '../../../src/forge/pull-request-forge.ts';
import type { ForgeServer } from '../../../src/forge/server.ts';
import { WorkspaceError } from '../../../src/git/errors.ts';
import type { Verdict } from '../../../src/project/judge/verdict.ts';
import type { AgentReport, Job } from '../../../src/protocol/agent.ts';
import type { Task } from '../../../src/protocol/record.ts';
import { planQuestion } from '../../../src/protocol/stored/ends.ts';
import { existingBranchOf, isPlanning } from '../../../src/protocol/task/source.ts';
import { isRecheck, recheckedHeadOf } from '../../../src/protocol/values/task-key.ts';
import { isRequested } from '../../../src/view/work.ts';
import type { Random } from '../../sim/random.ts';
import { type Commit, type MemoryForge, repository, type Tip, testFile } from './forge.ts';

const fateWeights = { passed: 10, failed: 4, 'not-run': 1, crashes: 2, quits: 2, asks: 1, declines: 1 };
/** An agent `removes` a test. A repair `drops` a part of the change or `undoes` one of main, and its checks pass all the same. */
export type Fate = keyof typeof fateWeights | 'removes' | 'drops' | 'undoes';

function drawFate(random: Random, { body }: Task): Fate {
  const fate = random.weighted(fateWeights);
  if (fate === 'passed' && !isRequested(body) && random.fork('loss').chance(0.25))
    return body.key.includes(':conflict:') && random.fork('side').chance(0.5) ? 'undoes' : 'drops';
  return fate === 'passed' && random.fork('removal').chance(0.15) ? 'removes' : fate;
}

export interface Bill {
  readonly costUsd: number;
  /** Why the agent has got no further call, or null. */
  readonly refusal: string | null;
}

export interface AgentWorld {
  readonly forge: MemoryForge;
  readonly server: ForgeServer;
  readonly random: Random;
  /** Tells this mesh's commits from those of another mesh on the same forge. */
  readonly secret?: string;
  /** How the next agents end. Dice decide once the list is empty. */
  readonly fates: Fate[];
  /** The words of all requests that an agent has read, such as `wish7`. */
  readonly heard: Set<string>;
  readonly tell: (line: string) => void;
  /** Returns the plan with parts that the task's agent proposes, if any. */
  readonly propose: (task: Task) => string | null;
  /** Turns the verdict that all PCs agree on into that of one PC. */
  readonly check?: (job: Job, commit: Commit, common: Verdict, report: (report: AgentReport) => void) => Verdict;
  /** Makes the calls of an agent's turn. Without it, agents cost nothing. */
  readonly spend?: ((job: Job, random: Random) => Bill) | undefined;
  /** Replaces the dice for an agent's turn. */
  readonly takeTurn?: (job: Job, notes: Notes, report: (report: AgentReport) => void) => Promise<Fate>;
}

export const wishesIn = (text: string): readonly string[] => text.match(/wish\d+/g) ?? [];

/** Such as `#1 round 2`. Unlike the id of a task, it does not depend on the time or the text. */
export const nameOf = ({ body }: Task): string => `${body.key.replace(/^.*widgets/, '')} round ${body.round}`;

export const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** One attempt. Dice replace the agent and its checks. The prompt, the notes and the publishers are real. */
export class Attempt {
  readonly notes: Notes;
  readonly grants = new Grants();
  readonly #abort = new AbortController();
  readonly #job: Job;
  readonly #world: AgentWorld;
  /** Identifies the attempt in every run of the same seed. */
  readonly #name: string;
  readonly #random: Random;
  readonly #report: (report: AgentReport) => void;
  #bill: Bill | undefined;

  constructor(job: Job, world: AgentWorld, report: (report: AgentReport) => void) {
    this.#job = job;
    this.#world = world;
    this.#name = `${nameOf(job.task)} attempt ${job.attempt}`;
    this.#random = world.random.fork(this.#name);
    this.#report = report;
    this.notes = new Notes(job.task, job.notes ?? [], (keys) => report({ type: 'heard', keys }));
  }

  stop(): void {
    this.#abort.abort();
  }

  async run(): Promise<void> {
    const result = await (isRecheck(this.#job.task.body) ? this.#recheck() : this.#work()).catch(
      (error: unknown): AttemptResult => {
        if (error instanceof WorkspaceError) return failedResult(error.message, null, true);
        if (error instanceof ForgeError || this.#abort.signal.aborted) return failedResult(`${error}`, null);
        throw error;
      },
    );
    const report = this.#abort.signal.aborted && result.type !== 'done' ? ({ type: 'stopped' } as const) : result;
    this.#tell(report.type === 'failed' ? `fails: ${report.reason}` : `is ${report.type}`);
    this.#report(this.#bill && report.type !== 'refused' ? { ...report, costUsd: this.#bill.costUsd } : report);
  }

  #tell(text: string): void {
    const { id, body } = this.#job.task;
    this.#world.tell(`agent ${id.slice(0, 8)} (${body.key.replace(/^.*widgets/, '').slice(0, 20)}) ${text}`);
  }

  #baseTip(): Tip {
    return this.#world.forge.tipOf(this.#job.task.body.base);
  }

  #check(commit: Commit, tip: Tip): Verdict {
    const common = this.#world.forge.check(commit, tip);
    return this.#world.check?.(this.#job, commit, common, this.#report) ?? common;
  }

  #read(text: string): void {
    for (const wish of wishesIn(text)) this.#world.heard.add(wish);
    this.#tell(`reads ${wishesIn(text).join(', ') || 'its task'}`);
  }

  async #recheck(): Promise<AttemptResult> {
    const [{ forge }, random] = [this.#world, this.#random];
    const { task } = this.#job;
    const [head, tip] = [forge.branches.get(existingBranchOf(task.body)?.branch ?? ''), this.#baseTip()];
    await sleep(random.whole(2_000, 60_000));
    this.#abort.signal.throwIfAborted();
    if (head === undefined || head.id !== recheckedHeadOf(task.body)) return failedResult('another head', null, true);
    if (random.chance(0.05)) return failedResult('the PC has a problem', null);
    if (forge.overlap && head.buildsOn !== tip.id)
      return toRecheckResult(task, head.id, createConflictVerdict({ branch: 'main', commit: tip.id }, ['a.ts']));
    return toRecheckResult(task, head.id, this.#check(head, tip));
  }

  async #takeTurn(): Promise<Fate> {
    const random = this.#random;
    this.notes.open([]);
    this.#read(formatTaskText(this.#job.task) + (await this.notes.takePromptText()).pendingText);
    await sleep(random.whole(5_000, 100_000));
    this.#abort.signal.throwIfAborted();
    if (this.notes.hasPending) this.#read((await this.notes.takePromptText()).pendingText);
    this.notes.close();
    // What people say from now on comes too late for this agent.
    await sleep(random.whole(0, 20_000));
    this.#abort.signal.throwIfAborted();
    return this.#world.fates.shift() ?? (this.#world.forge.overlap ? 'passed' : drawFate(random, this.#job.task));
  }

  async #work(): Promise<AttemptResult> {
    const [{ forge }, random] = [this.#world, this.#random];
    const { task, attempt } = this.#job;
    const target = existingBranchOf(task.body);
    const event = `${this.#world.secret ?? ''}${task.body.key}/${task.body.round}`;
    const publisher = this.#createPublisher(event);
    const earlier = await publisher.findEarlierPush();
    const pushed = earlier && forge.branches.get(earlier.branch);
    if (earlier && pushed) {
      const verdict = this.#check(pushed, this.#baseTip());
      return withVerdict(
        { ...(await publisher.adoptCommit(earlier, { verdict, summary: null })), costUsd: null } as AttemptResult,
        verdict,
      );
    }
    const start = target && forge.branches.get(target.branch);
    if (start === undefined) return failedResult('the branch is gone', null, true);
    const tipAtStart = this.#baseTip();
    if (forge.overlap === 'change-log' && target?.followUp?.why === 'conflict')
      this.#report({ type: 'details', details: { noAgent: true } });
    this.#bill = this.#world.spend?.(this.#job, random.fork('calls'));
    if (this.#bill?.refusal) return failedResult(this.#bill.refusal, null, true);
    const fate = await (this.#world.takeTurn?.(this.#job, this.notes, this.#report) ?? this.#takeTurn());
    if (fate === 'crashes' || fate === 'quits') return failedResult(`the agent ${fate}`, null, fate === 'quits');
    // Each text is new, so that a text which appears twice is the mesh's doing.
    const words = `Thought ${hash('sha1', this.#name).slice(0, 6)}.`;
    const plan = this.#world.propose(task) ?? (isPlanning(task.body) ? words : null);
    if (plan !== null) return { ...failedResult('it has a plan', null, true), question: planQuestion, plan };
    if (fate === 'asks') return { ...failedResult('it asks', null, true), question: `${words} Which one?` };
    const isComplete = task.body.afterParts && target === null && random.chance(0.6);
    if (fate === 'declines' || isComplete) {
      const summary = isComplete || random.chance(0.5) ? `NOTHING TO DO: ${words}` : words;
      const declinedAt = forge.now();
      const outcome = await publisher.endWithoutChanges(summary, (start ?? forge.main).id);
      if (start !== null && isRequested(task.body)) start.declinedAt = declinedAt;
      return withSummary({ ...outcome, costUsd: null } as AttemptResult, summary);
    }
    const quality = fate === 'drops' || fate === 'undoes' ? 'passed' : fate;
    const keepsRemoval = quality === 'passed' && target?.followUp?.why === 'conflict' && start?.removedTests;
    const commit = forge.commit(start, quality === 'removes' || keepsRemoval ? 'not-run' : quality, {
      task: task.id,
      attempt,
      event,
    });
    if (fate === 'drops') {
      this.#tell(`drops ${commit.files[0]}`);
      commit.files = commit.files.slice(1);
    }
    if (fate === 'undoes') {
      this.#tell('undoes a change of main');
      commit.undoesMain = true;
    }
    if (fate === 'removes') commit.removedTests = (commit.removedTests ?? 0) + 1;
    commit.buildsOn = tipAtStart.id;
    const verdict = this.#check(commit, forge.overlap ? tipAtStart : this.#baseTip());
    const outcome = await publisher.publish({
      snapshot: { commit: commit.id, gitDir: '' } as PublishRequest['snapshot'],
      workspace: { tipAtStart: start?.id } as PublishRequest['workspace'],
      fetchResult: { isCurrent: false } as PublishRequest['fetchResult'],
      description: Promise.resolve({ summary: words, verdict, files: [fate === 'removes' ? testFile : 'a.ts'] }),
    });
    return withSummary(withVerdict({ ...outcome, costUsd: null } as AttemptResult, verdict), words);
  }

  #createPublisher(event: string): Publisher {
    const deps = {
      job: this.#job,
      event,
      forge: new PullRequestForge(this.#world.server.repository(repository)),
      grants: this.grants,
      report: this.#report,
      getNewComments: () => this.notes.comments,
      getOutputDir: () => null,
      hadSecrets: () => false,
      getCostUsd: () => null,
      getModels: () => [],
      backoffMs: [1_000, 5_000],
      signal: this.#abort.signal,
    };
    const target = existingBranchOf(this.#job.task.body);
    return target === null ? new NewBranchPublisher(deps) : new ExistingBranchPublisher(deps, target);
  }
}
