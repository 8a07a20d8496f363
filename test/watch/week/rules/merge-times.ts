import { tasksJson } from '../../../../src/peer/control/json.ts';
import { isTerminal } from '../../../../src/protocol/state.ts';
import { mergeWaitText } from '../../../../src/view/text/merge/merge-text.ts';
import { piecesOfWork } from '../../../../src/view/work.ts';
import { ciOf, isConflictRepair, type MemoryForge, meshAccount, type StoredPull } from '../forge.ts';
import type { Mesh } from '../mesh.ts';
import type { Consent, Yes } from '../people/consent.ts';

const maxWaitMinutes = 10;

/** Watches that the mesh merges neither before a workflow has finished, nor long after CI has passed. */
export class MergeTimes {
  readonly early: string[] = [];
  readonly late: string[] = [];
  readonly #forge: MemoryForge;
  readonly #mesh: Mesh;
  readonly #consent: Consent;
  /** By pull request, head and approval: for how many minutes in a row nothing has stood in the way. */
  #minutes = new Map<string, number>();

  constructor(forge: MemoryForge, mesh: Mesh, consent: Consent, isPolled: () => boolean) {
    this.#forge = forge;
    this.#mesh = mesh;
    this.#consent = consent;
    const everyMinute = (): void => {
      // An agent or a recheck may take any time.
      const isIdle = [...mesh.archive.values()].every(({ state }) => isTerminal(state));
      this.#countMinute(isPolled() && isIdle ? forge.openPulls() : []);
      setTimeout(everyMinute, 60_000);
    };
    setTimeout(everyMinute, 60_000);
  }

  noteMerge({ number, head }: StoredPull): void {
    // After a night, a run of a few minutes looks overdue, and Anna may accept that like any other warning.
    const comments = this.#forge.commentsOn(number);
    const notice = comments.find(
      ({ by, body }) => by === meshAccount && /has waited an hour|waiting for approval|without any job/.test(body),
    );
    const isOverridden = comments.some(
      ({ id, body }) => id > (notice?.id ?? Infinity) && body.startsWith('/peer merge'),
    );
    if (!this.#forge.workflow.hasPassed(head.id) && !isOverridden)
      this.early.push(`#${number} was merged before its workflow had passed`);
  }

  #countMinute(pulls: readonly StoredPull[]): void {
    const before = this.#minutes;
    this.#minutes = new Map();
    for (const pull of pulls) {
      const { number, head, author } = pull;
      const yes = this.#consent.findYes(pull);
      const isGreen = ciOf(head) === 'passed' && this.#forge.workflow.hasPassed(head.id);
      if (author !== null || yes === undefined || !isGreen || pulls.some((other) => this.#keepsTurn(other))) continue;
      const key = `${number} ${head.id} ${yes.id}`;
      // The first count comes less than a minute after the wait has begun.
      const minutes = (before.get(key) ?? -1) + 1;
      this.#minutes.set(key, minutes);
      if (minutes === maxWaitMinutes && !this.#isExplained(pull, yes))
        this.late.push(`#${number} is approved and green, and ${minutes} minutes later neither merged nor explained`);
    }
  }

  /** An approved pull request keeps its turn while CI runs on its repair. */
  #keepsTurn(pull: StoredPull): boolean {
    const { head, pushes } = pull;
    const isRecent = this.#forge.now() - (pushes.at(-1)?.at ?? 0) < 3_600_000;
    return (
      isConflictRepair(head) &&
      isRecent &&
      [head.ci, head.lint?.state].includes('running') &&
      !!this.#consent.findYes(pull)
    );
  }

  /** A `/peer merge` needs an answer on the pull request. For other approvals, the line in `peer status` is enough. */
  #isExplained({ number }: StoredPull, yes: Yes): boolean {
    const hasAnswer = this.#forge
      .commentsOn(number)
      .some(
        ({ id, by, body }) =>
          by === meshAccount &&
          ((id > yes.id && body.includes('has not merged')) || /has waited an hour|has not started/.test(body)),
      );
    if (hasAnswer || yes.isComment) return hasAnswer;
    const status = piecesOfWork(tasksJson(this.#mesh.view())).find(({ pull }) => pull?.number === number)?.pull;
    return status != null && mergeWaitText(status)?.startsWith('waits for you') === true;
  }
}
