import type { Random } from '../../../sim/random.ts';
import { bert, carol, longLivedBranches, type MemoryForge, type StoredPull } from '../forge.ts';
import type { Settings } from '../settings.ts';
import { type Deeds, onOneOf } from './choice.ts';
import type { Others } from './others.ts';
import type { Person } from './person.ts';

/** What changes the meaning of an approval after it was given: the branches of a pull request, and people's rights. */
export class Branches {
  readonly #forge: MemoryForge;
  readonly #person: Person;
  readonly #others: Others;
  readonly #tell: (number: number, line: string) => void;

  constructor(forge: MemoryForge, person: Person, others: Others, tell: (number: number, line: string) => void) {
    this.#forge = forge;
    this.#person = person;
    this.#others = others;
    this.#tell = tell;
  }

  listDeeds(random: Random, { endedKept }: Settings): Deeds {
    const forge = this.#forge;
    const pulls = forge.openPulls();
    const isCrowded = pulls.filter(({ author }) => author !== null).length > 2;
    const hasRelease = pulls.some(({ branch }) => branch === 'develop');
    const commands = [...forge.comments.values()].filter(({ by }) => by === carol);
    const isRefused = commands.every(({ id }) => forge.reactions.has(`reacts to ${id} with confused`));
    const isNewcomer = !forge.writers.has(carol);
    const details = random.fork('branch details');
    const [pauseMs, isApproved] = [details.whole(0, 90_000), details.chance(0.6)];
    const afterApproval = (pull: StoredPull, deed: () => void) => (): void => {
      if (isApproved) this.#person.sayMerge(pull);
      deed();
    };
    return {
      'open a release': [hasRelease || isCrowded ? 0 : 5, () => this.openRelease()],
      'open a stack': [isCrowded ? 0 : 4, () => this.openStack()],
      'give Carol write access': [isNewcomer && commands.length > 0 && isRefused ? 20 : 0, () => this.promote()],
      ...onOneOf(random.fork('branches'), pulls, (pull) => ({
        retarget: [7, afterApproval(pull, () => this.retarget(pull))],
        // Once the mesh has pruned the tasks of a closed pull request, that pull request is like somebody else's.
        'close and reopen': [
          endedKept === null || pull.author !== null ? 5 : 0,
          afterApproval(pull, () => this.closeAndReopen(pull, pauseMs)),
        ],
        'approve a stack or a release': [pull.author === bert ? 12 : 0, () => this.#approveBerts(details.chance(0.5))],
        'ask as a newcomer': [
          isNewcomer ? 5 : 0,
          () => this.#others.say(pull.number, carol, details.pick(['/peer merge', '/peer'])),
        ],
      })),
    };
  }

  openRelease = (): StoredPull => this.#others.openPull(bert, undefined, { branch: 'develop' });

  openStack(): readonly [lower: StoredPull, upper: StoredPull] {
    const lower = this.#others.openPull(bert);
    return [lower, this.#others.openPull(bert, undefined, { base: lower.branch })];
  }

  #approveBerts(withAgents: boolean): void {
    for (const pull of this.#forge.openPulls().filter(({ author }) => author === bert)) {
      if (withAgents) this.#person.say(pull.number, '/peer');
      this.#person.sayMerge(pull);
    }
  }

  retarget(pull: StoredPull): void {
    const base = pull.base === 'main' ? 'staging' : 'main';
    this.#tell(pull.number, `bert changes the base branch of #${pull.number} to ${base}`);
    this.#forge.reset(pull, { base });
  }

  closeAndReopen(pull: StoredPull, pauseMs: number): void {
    const forge = this.#forge;
    this.#person.end(pull, 'closes');
    const askedAt = this.#person.askedAt.get(pull.issue);
    const reopen = (): void => {
      if (this.#person.askedAt.get(pull.issue) !== askedAt) return;
      // A forge allows one open pull request for a branch, and Anna wants one for an issue.
      if (forge.openPulls().some(({ branch, issue }) => branch === pull.branch || issue === pull.issue)) return;
      if (!forge.branches.has(pull.base) && !longLivedBranches.includes(pull.base)) return;
      this.#tell(pull.number, `Anna reopens #${pull.number}`);
      forge.reset(pull, { state: 'open', endedAt: null });
    };
    setTimeout(reopen, pauseMs);
  }

  promote(): void {
    this.#tell(0, 'carol gets write access');
    this.#forge.writers.add(carol);
  }
}
