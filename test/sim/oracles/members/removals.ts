interface Removal {
  readonly by: string;
  readonly name: string;
  /** The PCs that were members for its author afterwards. */
  readonly left: readonly string[];
  /** Whether a person has invited the PC since. */
  isUndone: boolean;
}

/**
 * I21, judged only by what people did and by what each PC lists, such as `+ada -bea`:
 *
 * - A removed PC is never a member again without a later invitation, neither for the PC that removed it, nor for one that
 *   has heard of it. Only a removal by a suspect may be void: a PC that was removed before, or came in through one.
 * - After a removal, its author gains no member that no person has invited or seen named by `peer remove`, and none that
 *   only the removed PC has let in.
 * - The PC that closes the mesh lists all that it has ever met.
 * - In the end, PCs that list each other as members have the same list and key.
 */
export class LastingRemovals {
  readonly #report: (text: string) => void;
  #removals: Removal[] = [];
  readonly #suspects = new Set<string>();
  /** PCs that were invited, or that a suspect has removed. */
  readonly #mayReturn = new Set<string>();
  /** For each PC, the PCs on which a person has invited it or has seen it named. */
  readonly #vouchers = new Map<string, Set<string>>();
  readonly #lists = new Map<string, readonly string[]>();
  readonly #met = new Map<string, Set<string>>();

  constructor(report: (text: string) => void) {
    this.#report = report;
  }

  /** `name` is null if only the key has changed. `list` is that of `by` afterwards. */
  removed(by: string, name: string | null, list: readonly string[]): void {
    const before = this.#lists.get(by) ?? [];
    const left = membersIn(list);
    for (const one of left) if (!before.includes(`+${one}`)) this.#vouch(by, one);
    if (name === null) return;
    if (this.#suspects.has(by)) this.#mayReturn.add(name);
    else this.#removals.push({ by, name, left, isUndone: false });
    this.#suspects.add(name);
  }

  met(pc: string, other: string): void {
    this.#met.set(pc, (this.#met.get(pc) ?? new Set<string>()).add(other));
  }

  closed(by: string, list: readonly string[]): void {
    for (const name of this.#met.get(by) ?? [])
      if (!list.some((one) => one.slice(1) === name)) this.#report(`${by} has met ${name}, and shuts it out unasked`);
  }

  invited(by: string, name: string): void {
    this.#vouch(by, name);
    this.#mayReturn.add(name);
    for (const removal of this.#removals) removal.isUndone ||= removal.name === name;
  }

  /** It has replaced its list by that of another PC. */
  joined(name: string): void {
    this.#lists.delete(name);
    this.#removals = this.#removals.filter(({ by }) => by !== name);
  }

  shows(pc: string, list: readonly string[]): void {
    const before = this.#lists.get(pc) ?? [];
    this.#lists.set(pc, list);
    const own = this.#removals.filter(({ by, isUndone }) => by === pc && !isUndone);
    for (const name of membersIn(list)) {
      const isBack = before.includes(`-${name}`) && !this.#mayReturn.has(name);
      if (isBack || own.some((one) => one.name === name))
        this.#report(`${name} was removed, and is a member again for ${pc}`);
      const vouchers = [...(this.#vouchers.get(name) ?? [])];
      const shutOut = own.find((one) => !one.left.includes(name) && vouchers.every((by) => by === one.name));
      if (shutOut !== undefined)
        this.#report(`${pc} has removed ${shutOut.name}, and lets in ${name}, whom nobody else has invited`);
    }
  }

  /** The key and the list of each PC, long after the last fault. */
  settled(all: ReadonlyMap<string, string>): void {
    for (const [pc, known] of all)
      for (const [other, its] of all) {
        const isPair = [known, its].every((text) => text.includes(`+${pc}`) && text.includes(`+${other}`));
        if (isPair && known !== its) this.#report(`${pc} and ${other} know different members: ${known} and ${its}`);
      }
  }

  #vouch(by: string, name: string): void {
    this.#vouchers.set(name, (this.#vouchers.get(name) ?? new Set<string>()).add(by));
    if (this.#suspects.has(by)) this.#suspects.add(name);
  }
}

const membersIn = (list: readonly string[]): readonly string[] =>
  list.flatMap((one) => (one.startsWith('+') ? [one.slice(1)] : []));
