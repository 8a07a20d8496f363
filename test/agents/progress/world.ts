/** A task whose attempts run the real driver, with ports in memory. Only checkpoints survive an interruption. */
import { type AttemptPorts, drive } from '../../../src/agents/attempt/driver.ts';
import { readProgress, signProgress, toProgressJson } from '../../../src/agents/checkpoint/saved-progress.ts';
import {
  type At,
  type Change,
  type Facts,
  type Files,
  noProgress,
  type Progress,
} from '../../../src/agents/progress/progress.ts';
import { changeOf, type Resumption, resume, type SavePoint } from '../../../src/agents/progress/resume.ts';
import { createVerdict, type Verdict } from '../../../src/project/judge/verdict.ts';
import type { CommitId } from '../../../src/protocol/values/ids.ts';

export interface ScriptedTurn {
  /** What the files are afterwards. Absent if the turn leaves them as they are. */
  readonly files?: 'good' | 'unproven' | 'buggy' | 'conflicting' | 'secret' | 'unchanged';
  readonly says?: string;
  /** What it says beside its last tool call. */
  readonly saysBefore?: string;
  readonly fails?: boolean;
  /** Whether the model's API refuses the turn at a usage limit. */
  readonly hitsLimit?: boolean;
  /** What the clone has beside the commit afterwards. Absent if that stays as it is. */
  readonly leaves?: 'nothing' | 'scratch' | 'stash' | 'ignored' | 'plan-file' | 'edits';
  readonly running?: readonly string[];
  readonly steps?: readonly string[];
  /** When a person's note arrives: so that this turn hears it, at its end, or during the next checks or review. */
  readonly note?: 'turn' | 'end' | 'check' | 'review' | 'retest';
}

export interface Scenario {
  /** Further turns change nothing, and say nothing. */
  readonly turns: readonly ScriptedTurn[];
  readonly isPlanning?: boolean;
  readonly hasHook?: boolean;
  /** Set for a program, and for a follow-up. */
  readonly needsNoProof?: boolean;
  readonly maxRepairs?: number;
  /** Absent without a reviewer. */
  readonly remarks?: number;
  /** How many turns and reviews the task can pay. */
  readonly budget?: number;
  /** Whether the first PC cannot run the tests, and moves the finished work. */
  readonly isMoved?: boolean;
}

export interface Interruption {
  /** An index into `moments`, or the name of one. */
  readonly at: number | string;
  /** A stopped PC can still save. */
  readonly how: 'stop' | 'kill';
  readonly next?: 'unfunded-pc' | 'spent-budget' | 'retry' | 'reply';
}

/** A mistake that is planted between the driver and its checkpoints. */
export interface Fault {
  readonly onSave?: (point: SavePoint) => SavePoint | null;
  readonly onResume?: (progress: Progress) => Progress;
}

/** The clone and the agent's session. Notes and costs follow the session, so that runs can be compared. */
interface Disk {
  tree: string;
  leftover: NonNullable<ScriptedTurn['leaves']>;
  turnCount: number;
  paidCount: number;
  noteCount: number;
  heardCount: number;
}

export const circumstances = { round: 1, answers: '', request: '', others: '' };

class Interrupted extends Error {}

const toCommit = (number: number) => String(number).padStart(40, '0') as CommitId;
const base = { branch: 'main', commit: toCommit(0) };
const verdictWith = (type: Verdict['type'], result: Verdict['checks'][number]['result']): Verdict =>
  createVerdict(type, { checks: [{ name: 'npm test', folder: '', result }] });

export class AttemptWorld {
  /** Where an interruption can come: before each step, which is after the one before it, and in the long ones. */
  readonly moments: string[] = [];
  /** The turns with their reasons, the checks and the reviews that have run to their end. */
  readonly steps: string[] = [];
  readonly violations: string[] = [];
  /** What people get. */
  result: Record<string, unknown> | null = null;
  readonly #scenario: Scenario;
  readonly #interruption: Interruption | undefined;
  readonly #fault: Fault;
  #disk: Disk = { tree: 'unchanged', leftover: 'nothing', turnCount: 0, paidCount: 0, noteCount: 0, heardCount: 0 };
  #checkpoint: { readonly point: SavePoint | null; readonly disk: Disk } = { point: null, disk: { ...this.#disk } };
  /** The commits that the running attempt has. */
  #commits = new Set<string | undefined>();
  #commitCount = 0;
  #state: 'before' | 'interrupted' | 'after' = 'before';
  #isUnfunded = false;
  #hasMoved = false;
  /** Paid steps that have ended, and those of them that must never run again. */
  #ended: string[] = [];
  #settled: readonly string[] = [];

  private constructor(scenario: Scenario, interruption: Interruption | undefined, fault: Fault) {
    this.#scenario = scenario;
    this.#interruption = interruption;
    this.#fault = fault;
  }

  static async run(scenario: Scenario, interruption?: Interruption, fault: Fault = {}): Promise<AttemptWorld> {
    const world = new AttemptWorld(scenario, interruption, fault);
    for (let count = 0; world.result === null; count += 1) {
      if (count > 5) throw new Error('the task does not end');
      await drive(world.#startAttempt(), world.#ports).catch((error: unknown) => {
        if (!(error instanceof Interrupted)) throw error;
      });
    }
    if (interruption !== undefined && world.#state === 'before') throw new Error(`no moment ${interruption.at}`);
    return world;
  }

  #startAttempt(): Progress {
    const next = this.#state === 'interrupted' ? this.#interruption?.next : undefined;
    if (this.#state === 'interrupted') this.#state = 'after';
    const { point, disk } = this.#checkpoint;
    this.#isUnfunded = next === 'unfunded-pc';
    this.#disk = { ...disk, ...(next === 'spent-budget' && { paidCount: Infinity }) };
    if (point === null) return noProgress;
    const text = signProgress(toProgressJson(point.progress, circumstances), base.commit, 'key');
    const saved = readProgress(text, base.commit, 'key')?.progress ?? noProgress;
    this.#commits = new Set([saved.work?.change.commit]);
    const isRetest = this.#hasMoved && point.finished;
    const cause: Resumption['cause'] = next === 'retry' || next === 'reply' ? next : isRetest ? 'move' : 'interruption';
    const progress = resume(saved, { cause, files: changeOf(saved) && this.#commitFiles(), isVerdictOutdated: false });
    return (this.#state === 'after' && this.#fault.onResume?.(progress)) || progress;
  }

  #pass(moment: string): void {
    const { at, how } = this.#interruption ?? {};
    const isDue = this.#state === 'before' && (at === moment || at === this.moments.length);
    if (this.moments.push(moment) > 500) throw new Error('the attempt does not end');
    if (!isDue) return;
    if (how === 'stop') this.#settled = [...this.#ended];
    else this.#ended = [...this.#settled];
    this.#state = 'interrupted';
    throw new Interrupted();
  }

  /** Whatever has been paid must be saved before something long starts. */
  #passLong(moment: string): void {
    this.#settled = [...this.#ended];
    this.#pass(moment);
  }

  #pay(name: string): void {
    if (this.#settled.includes(name)) this.violations.push(`${name} is paid again`);
    if (this.#isUnfunded || this.#facts.exhaustion !== null) this.violations.push(`${name} has no budget`);
    this.#ended.push(name);
    this.#disk.paidCount += 1;
  }

  #receiveNote(when: ScriptedTurn['note']): void {
    const disk = this.#disk;
    if (this.#scenario.turns[disk.turnCount - 1]?.note === when && this.#hasMoved === (when === 'retest'))
      disk.noteCount += 1;
  }

  #commitFiles(): Files {
    const { tree, leftover } = this.#disk;
    if (tree === 'unchanged') return { type: 'unchanged' };
    if (tree.startsWith('secret'))
      return { type: 'problem', code: 'secrets', description: 'it has a secret', instruction: 'Remove it.' };
    this.#commitCount += 1;
    const commit = toCommit(this.#commitCount);
    this.#commits.add(commit);
    return {
      type: 'change',
      commit,
      tree,
      parents: [base.commit],
      excludedPaths: leftover === 'scratch' ? ['scratch'] : [],
    };
  }

  #use({ commit, tree }: Change): void {
    if (!this.#commits.has(commit)) this.violations.push(`the commit of ${tree} is gone`);
  }

  get #facts(): Facts {
    const { isPlanning = false, maxRepairs = 2, remarks, budget = 100 } = this.#scenario;
    const { paidCount, noteCount, heardCount } = this.#disk;
    return {
      isPlanning,
      mayHaveParts: true,
      maxRepairs,
      wantsReview: remarks !== undefined,
      wantsProof: !this.#scenario.needsNoProof,
      exhaustion: paidCount >= budget ? 'the budget is spent' : null,
      isUnfunded: this.#isUnfunded,
      hasUnheardNotes: noteCount > heardCount,
      heardKeys: Array.from({ length: heardCount }, (_, index) => `note-${index}`),
    };
  }

  #save(wanted: SavePoint | null): void {
    const point = wanted && this.#fault.onSave && this.#state !== 'after' ? this.#fault.onSave(wanted) : wanted;
    if (point === null || (this.#state === 'interrupted' && this.#interruption?.how === 'kill')) return;
    const { tree, leftover } = this.#disk;
    const isKept = point.change === null && leftover !== 'stash' && leftover !== 'ignored';
    this.#checkpoint = {
      point,
      disk: { ...this.#disk, tree: point.change?.tree ?? tree, leftover: isKept ? leftover : 'nothing' },
    };
  }

  #runTurn({ request }: At<'working'>, point: SavePoint | null): Awaited<ReturnType<AttemptPorts['runTurn']>> {
    const disk = this.#disk;
    const number = disk.turnCount + 1;
    const {
      files,
      says,
      saysBefore,
      fails,
      hitsLimit,
      leaves,
      running = [],
      steps,
    } = this.#scenario.turns[disk.turnCount] ?? {};
    this.#passLong(`before turn ${number}`);
    disk.heardCount = disk.noteCount;
    if (files !== undefined) disk.tree = `half of ${number}`;
    this.#save(point);
    this.#pass(`in turn ${number}`);
    this.#pay(`turn ${number}`);
    this.steps.push(request.reason);
    disk.turnCount = number;
    if (files !== undefined) disk.tree = files === 'unchanged' ? files : `${files} ${number}`;
    disk.leftover = leaves ?? disk.leftover;
    this.#receiveNote('turn');
    disk.heardCount = disk.noteCount;
    this.#receiveNote('end');
    if (hitsLimit) return { type: 'quota', until: null, why: { code: 'usage-limit', said: 'wait' } };
    if (fails) return { type: 'failed', reason: 'it broke' };
    const turn = { message: says ?? null, isForPerson: request.reason === 'task', hasFinalAnswer: says !== undefined };
    return {
      type: 'ended',
      turn: { ...turn, messageBeforeLast: saysBefore, runningCommands: running, openSteps: steps, createdPaths: [] },
    };
  }

  #judge(tree: string): Verdict {
    if (this.#scenario.isMoved && !this.#hasMoved) return verdictWith('not-run', 'fails-on-base');
    if (tree.startsWith('unproven'))
      return { ...verdictWith('passed', 'passed'), proof: 'passes-without', addsTests: true };
    return tree.startsWith('good') ? verdictWith('passed', 'passed') : verdictWith('failed', 'failed');
  }

  readonly #ports: AttemptPorts = {
    readFacts: () => this.#facts,
    save: async (point) => this.#save(point),
    prepareTurn: async (_, { reason }) => {
      this.#pass('preparing');
      return reason;
    },
    runTurn: async (progress, point) => this.#runTurn(progress, point),
    commit: async ({ checkHistory, lost }, saveBeforeHook) => {
      this.#pass('committing');
      const { leftover } = this.#disk;
      const clone = {
        files: this.#commitFiles(),
        uncommittedPaths: leftover === 'scratch' ? ['scratch'] : [],
        strandedWork: leftover === 'stash' ? [{ location: 'the stash', paths: ['c.txt'] }] : [],
        ignoredPaths: leftover === 'ignored' ? ['logs/page.js'] : [],
        newTextFiles: leftover === 'plan-file' ? [{ path: 'plan.md', text: 'Use cents.' }] : [],
        hasUncommittedChanges: leftover === 'edits',
        largeFolders: [],
        registryPaths: [],
        hasEditedDescription: false,
        stillLost: lost.strandedWork,
      };
      if (this.#scenario.hasHook) {
        await saveBeforeHook(clone);
        this.#passLong('in the hook');
      }
      return { clone, checkHistory };
    },
    check: async ({ stage, work, checkHistory }, change, saveFirst) => {
      const { tree } = change;
      this.#pass('before the checks');
      this.#use(change);
      await saveFirst();
      const merge = { base, conflicts: [], isFutileMerge: false };
      if (tree.startsWith('conflicting'))
        return {
          check: { ...merge, merge: 'conflict', content: null, verdict: createVerdict('not-run') },
          checkHistory,
        };
      if (stage !== 'unjudged' && work?.check.content === tree) return { check: work.check, checkHistory };
      this.#passLong(`in the checks of ${tree}`);
      this.steps.push('check');
      this.#receiveNote(stage === 'unjudged' ? 'retest' : 'check');
      const verdict = this.#judge(tree);
      const failedSuiteIds = verdict.type === 'failed' ? ['unit'] : checkHistory.failedSuiteIds;
      return {
        check: { ...merge, merge: 'needless', content: tree, verdict },
        checkHistory: { ...checkHistory, failedSuiteIds },
      };
    },
    review: async ({ change }) => {
      this.#use(change);
      this.#passLong('in the review');
      if (this.#facts.exhaustion !== null) return { by: 'codex', remarks: null };
      this.#pay(`the review after turn ${this.#disk.turnCount}`);
      this.steps.push('review');
      this.#receiveNote('review');
      return { by: 'codex', remarks: this.#scenario.remarks ?? 0, details: change.tree };
    },
    setAside: async ({ change }) => {
      this.#use(change);
      return this.#disk.tree === change.tree ? [] : [this.#disk.tree];
    },
    seal: async ({ change }) => {
      this.#pass('sealing');
      this.#use(change);
      return change;
    },
    publish: async ({ work: { change, check, summary, omissions }, review, checkHistory }) => {
      this.#passLong('publishing');
      if (this.#facts.hasUnheardNotes) this.violations.push('a note is unheard');
      if (this.#scenario.isMoved && !this.#hasMoved) this.#hasMoved = true;
      else
        this.result = {
          type: 'published',
          tree: change.tree,
          excludedPaths: change.excludedPaths,
          verdict: check.verdict.type,
          summary,
          review,
          checkHistory,
          ...omissions,
        };
      return { type: 'stopped' };
    },
    end: async (ending) => {
      // After a failure, the next attempt is meant to run the agent.
      if (this.#checkpoint.point?.progress.stage !== 'new') this.#passLong('ending');
      if (ending.type !== 'wait-for-funds') this.result = ending;
      return { type: 'stopped' };
    },
  };
}
