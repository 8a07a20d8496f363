/** The checks of the simulated repositories: the tests and one more job of CI. The product's own code judges the verdicts. */
import { toWaitingVerdict } from '../../../src/project/judge/borrowed.ts';
import { blamesChange, type CheckReport, createVerdict, type Verdict } from '../../../src/project/judge/verdict.ts';
import type { Task } from '../../../src/protocol/record.ts';
import { formatRepository } from '../../../src/protocol/task/repository.ts';
import type { CommitId } from '../../../src/protocol/values/ids.ts';
import type { Random } from '../random.ts';
import type { Lack, Pc } from '../result.ts';
import { peerIdOf } from '../world.ts';

/** The share of a task's time that its checks take. */
export const checksShare = 0.1;

export interface CheckTraits {
  /** The share of repositories whose tests fail on every PC. */
  readonly brokenRepositories: number;
  /** The share of tasks whose first version has a bug that only the job finds. */
  readonly bugs: number;
}

export const flawless: CheckTraits = { brokenRepositories: 0, bugs: 0 };

/** The `verify` of a PC with the role `author`. It finds every bug. */
export const authorCommand = { name: 'make check', id: 2 } as const;

const testCount = 20;
const ownCommandId = 1;
const base = { branch: 'main', commit: '0'.repeat(40) as CommitId };
const failure = { command: 'pytest', folder: '', exitDescription: 'ended with exit code 1', output: '' };

export class VirtualChecks {
  readonly #pcs: readonly Pc[];
  readonly #random: Random;
  readonly #traits: CheckTraits;

  constructor(pcs: readonly Pc[], random: Random, traits: CheckTraits) {
    this.#pcs = pcs;
    this.#random = random;
    this.#traits = traits;
  }

  pc(name: string): Pc | undefined {
    return this.#pcs.find((pc) => pc.name === name);
  }

  hasBug({ body }: Task): boolean {
    return this.#random.fork(`bug ${body.key}`).chance(this.#traits.bugs);
  }

  /** The PCs on which all checks work. */
  ablePcs(task: Task): readonly Pc[] {
    return this.#isBroken(task) ? [] : this.#pcs.filter(({ lacks }) => lacks === undefined);
  }

  run(peer: string, task: Task, hasBug: boolean): Verdict {
    const { lacks, commandRole } = this.pc(peer) ?? {};
    if (commandRole === 'author') return runAsAuthor(hasBug);
    const verdict = this.#runOwnChecks(lacks, task, hasBug);
    return commandRole === 'borrower' ? this.#withBorrowedCommand(verdict) : verdict;
  }

  #runOwnChecks(lacks: Lack | undefined, task: Task, hasBug: boolean): Verdict {
    const areTestsBroken = lacks === 'tests' || this.#isBroken(task);
    const tests: CheckReport = areTestsBroken
      ? { name: 'pytest', folder: '', result: 'fails-on-base' }
      : { name: 'pytest', folder: '', result: 'passed', passedCount: testCount - (lacks === 'some tests' ? 2 : 0) };
    const problem = areTestsBroken ? ({ code: 'fails-on-base', subject: 'pytest' } as const) : null;
    if (lacks === 'all but its command') {
      const testCommands = { ids: [ownCommandId], isOnly: true };
      return createVerdict(problem ? 'failed' : 'passed', { checks: [tests], base, problem, testCommands });
    }
    const jobResult = lacks === 'job' ? 'fails-on-base' : hasBug ? 'failed' : 'passed';
    const testCommands = { ids: [], isOnly: false };
    const details = {
      checks: [tests, { name: 'pictures', folder: '', result: jobResult } as const],
      base,
      testCommands,
    };
    if (jobResult === 'failed') return createVerdict('failed', { ...details, failures: [failure] });
    return createVerdict(problem ? 'failed' : 'passed', { ...details, problem });
  }

  #withBorrowedCommand(own: Verdict): Verdict {
    const verdict = { ...own, testCommands: { ids: [authorCommand.id], isOnly: false } };
    if (blamesChange(verdict)) return verdict;
    const pc = this.#pcs.find(({ commandRole }) => commandRole === 'author')?.name ?? 'away';
    const cause = { code: 'missing-program', subject: 'make' };
    const check = { ...authorCommand, pc, peer: peerIdOf(pc), outcome: 'waiting', cause } as const;
    return toWaitingVerdict({ ...verdict, borrowedChecks: [check] }, [{ check, row: undefined }]);
  }

  #isBroken({ body }: Task): boolean {
    return this.#random.fork(`broken ${formatRepository(body.repository)}`).chance(this.#traits.brokenRepositories);
  }
}

function runAsAuthor(hasBug: boolean): Verdict {
  const { name, id } = authorCommand;
  const result = hasBug ? 'failed' : 'passed';
  return createVerdict(result, {
    base,
    checks: [{ name, folder: '', result }],
    failures: hasBug ? [{ ...failure, command: name }] : [],
    testCommands: { ids: [id], isOnly: true },
  });
}
