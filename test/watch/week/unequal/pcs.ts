/** Three PCs whose checks differ. One real core still holds the tasks, and this file says which PC has run each. */
import { vi } from 'vitest';
import * as connect from '../../../../src/daemon/watching/connect-mesh.ts';
import * as authors from '../../../../src/election/placement/authors.ts';
import { toWaitingVerdict } from '../../../../src/project/judge/borrowed.ts';
import { toTestReport } from '../../../../src/project/judge/retest.ts';
import { createVerdict, isChangeAtFault, type Verdict } from '../../../../src/project/judge/verdict.ts';
import type { AgentReport, Job } from '../../../../src/protocol/agent.ts';
import { resultBranchOf } from '../../../../src/protocol/task/branch-names.ts';
import { checkIdOf } from '../../../../src/protocol/task/findings.ts';
import { authorRunOf } from '../../../../src/protocol/task/source.ts';
import type { TestCommands } from '../../../../src/protocol/task/test-commands.ts';
import type { CommitId, PeerId, TaskId } from '../../../../src/protocol/values/ids.ts';
import { isRecheck, parsePullKey } from '../../../../src/protocol/values/task-key.ts';
import type { Tester } from '../../../../src/view/concerns/answers.ts';
import { noCommand } from '../../../../src/view/concerns/objections.ts';
import type { Random } from '../../../sim/random.ts';
import { peerIdOf } from '../../../sim/world.ts';
import { nameOf } from '../agents.ts';
import { type Commit, historyOf } from '../forge.ts';

/**
 * - `equal`: every PC finds every bug.
 * - `skipping`: only `desktop` finds the hidden bugs. Elsewhere their test skips itself, which the runner may not count.
 * - `author`: only the `verify` of `desktop` finds them. `laptop` cannot run it, and `tower` has a `verify` of its own.
 */
export type MeshKind = 'equal' | 'skipping' | 'author';

export const pcNames = ['desktop', 'laptop', 'tower'] as const;
type PcName = (typeof pcNames)[number];

const command = { name: 'make check', id: checkIdOf('make check') };
const towerCommandId = checkIdOf('npm test');

interface Finding {
  readonly pc: PcName;
  readonly branch: string;
  readonly commit: CommitId;
  readonly at: number;
  readonly isWait: boolean;
}

export class Pcs {
  readonly kind: MeshKind;
  readonly on = new Set<PcName>(pcNames);
  /** While it is set, the command of `desktop` has no result even there. */
  lacksProgram = false;
  /** Whether the runner counts the test that skips itself. */
  countsSkips = false;
  readonly #random: Random;
  readonly #tell: (line: string) => void;
  readonly #fixes = new Set<CommitId>();
  readonly #objections = new Map<TaskId, Finding>();
  readonly #failures: Finding[] = [];
  readonly #absences: { readonly pc: PcName; readonly from: number; until: number }[] = [];
  readonly #workers = new Map<TaskId, PeerId>();

  constructor(kind: MeshKind, random: Random, tell: (line: string) => void) {
    this.kind = kind;
    this.#random = random;
    this.#tell = tell;
  }

  /** A bot's rebase brings the bug back, and any other commit keeps it unless that commit is a fix. */
  hasBug = (branch: string, commit: Commit): boolean =>
    this.#random.fork(`bug ${branch}`).chance(0.6) && !historyOf(commit).some(({ id }) => this.#fixes.has(id));

  /** When a PC has found the branch's hidden bug, or has waited for the PC that finds it. */
  findingsOn = (branch: string): readonly Finding[] =>
    [...this.#objections.values()].filter((one) => one.branch === branch);

  /** Every failure, whatever its cause. */
  failuresOn = (branch: string): readonly Finding[] => this.#failures.filter((one) => one.branch === branch);

  setOn(pc: PcName, isOn: boolean): void {
    if (this.on.has(pc) === isOn) return;
    const absence = this.#absences.findLast((one) => one.pc === pc);
    if (isOn && absence) absence.until = Date.now();
    if (!isOn) this.#absences.push({ pc, from: Date.now(), until: Number.POSITIVE_INFINITY });
    this.on[isOn ? 'add' : 'delete'](pc);
  }

  /** Whether `setOn` had the PC off at any time in this period. */
  wasOff = (pc: PcName, from: number, until: number): boolean =>
    this.#absences.some((one) => one.pc === pc && one.from <= until && one.until >= from);

  fix(commit: Commit): void {
    this.#fixes.add(commit.id);
  }

  /** Turns the verdict of the checks that every PC has into that of the PC which has taken the job. */
  check = (job: Job, commit: Commit, common: Verdict, report: (report: AgentReport) => void): Verdict => {
    const { task } = job;
    const random = this.#random.fork(`${nameOf(task)} ${job.attempt}`);
    const [pc, branch] = [this.#choosePc(job, random), resultBranchOf(task)];
    const seesBug = this.kind === 'equal' || pc === 'desktop';
    // An agent that cannot see the bug can only guess.
    const isRepair = parsePullKey(task.body.key)?.event.kind === 'checks' && !isRecheck(task.body);
    if (isRepair && random.fork('fix').chance(seesBug ? 0.9 : 0.4)) this.#fixes.add(commit.id);
    const hasBug = this.hasBug(branch, commit);
    const verdict = { ...this.#judge(pc, common, hasBug && seesBug), tester: peerIdOf(pc), pcName: pc };
    const hasFoundBug = seesBug && isChangeAtFault(verdict);
    // A later attempt starts anew if somebody has pushed meanwhile. The commit of the earlier one is never published.
    if (job.attempt > 1 && this.#objections.get(task.id)?.commit !== commit.id) this.#objections.delete(task.id);
    const finding = { pc, branch, commit: commit.id, at: Date.now() };
    if (hasBug && (hasFoundBug || verdict.borrowedChecks !== undefined))
      this.#objections.set(task.id, { ...finding, isWait: !hasFoundBug });
    if (isChangeAtFault(verdict)) this.#failures.push({ ...finding, isWait: false });
    this.#tell(
      `${pc} tests ${commit.id.slice(0, 7)}${hasBug ? ', with its bug' : ''}: ${verdict.problem?.code ?? verdict.type}`,
    );
    this.#workers.set(task.id, peerIdOf(pc));
    report({ type: 'tested', report: toTestReport(verdict, null) });
    return verdict;
  };

  #choosePc({ task: { body } }: Job, random: Random): PcName {
    const { source } = body;
    const wanted =
      authorRunOf(body)?.peer ??
      (source.type === 'pull' && source.isRejectedAgain && source.objections?.rejectedBy.at(-1));
    const reserved = pcNames.find((name) => peerIdOf(name) === wanted);
    return reserved && (isRecheck(body) || this.on.has(reserved)) ? reserved : random.pick([...this.on].sort());
  }

  #judge(pc: PcName, common: Verdict, findsBug: boolean): Verdict {
    const { base } = common;
    const testCommands = this.#commandsOf(pc);
    if (this.kind === 'author' && pc === 'desktop' && this.lacksProgram) {
      const problem = { code: 'missing-program', subject: command.name } as const;
      const checks = [{ name: command.name, folder: '', result: 'not-run', cause: problem }] as const;
      return createVerdict('not-run', { base, problem, checks, testCommands });
    }
    if (findsBug) {
      const failure = { command: 'npm test', folder: '', exitDescription: 'fails', output: '' };
      const checks = [{ name: 'npm test', folder: '', result: 'failed' }] as const;
      return createVerdict('failed', { base, checks, failures: [failure], testCommands });
    }
    if (this.kind === 'skipping' && this.countsSkips && pc !== 'desktop' && common.type === 'passed')
      return { ...common, checks: [{ name: 'npm test', folder: '', result: 'passed', skippedCount: 1 }], testCommands };
    if (this.kind !== 'author' || pc !== 'laptop' || isChangeAtFault(common)) return { ...common, testCommands };
    const check = { ...command, pc: 'desktop', peer: peerIdOf('desktop'), outcome: 'waiting' } as const;
    return toWaitingVerdict({ ...common, testCommands, borrowedChecks: [check] }, [{ check, row: undefined }]);
  }

  #commandsOf(pc: PcName): TestCommands {
    if (this.kind !== 'author') return { ids: [], isOnly: false };
    return { ids: [pc === 'tower' ? towerCommandId : command.id], isOnly: pc !== 'laptop' };
  }

  #listTesters(): readonly Tester[] {
    return pcNames.map((name) => {
      const { ids, isOnly } = this.#commandsOf(name);
      return { peer: peerIdOf(name), command: (isOnly && ids[0]) || noCommand, isAvailable: this.on.has(name) };
    });
  }

  /** With `isAnonymous`, the poller takes all results for those of one PC. */
  showToPoller(isAnonymous: boolean): Disposable {
    const { connectMesh } = connect;
    const isOn = (peer: PeerId | undefined): boolean => [...this.on].some((name) => peerIdOf(name) === peer);
    const spies = [
      // The one core stands for every PC that is on.
      vi.spyOn(authors, 'reservedPcOf').mockImplementation((draft) => {
        const peer = authorRunOf(draft)?.peer;
        return peer === undefined || isOn(peer) ? null : peer;
      }),
      vi.spyOn(connect, 'connectMesh').mockImplementation((...args) => {
        const mesh = connectMesh(...args);
        return {
          ...mesh,
          listTesters: () => this.#listTesters(),
          toJson: (known, rounds) => {
            const worker = isAnonymous ? peerIdOf('desktop') : this.#workers.get(known.task.id);
            return { ...mesh.toJson(known, rounds), ...(worker && { worker }) };
          },
        };
      }),
    ];
    return {
      [Symbol.dispose]() {
        for (const spy of spies) spy.mockRestore();
      },
    };
  }
}
