/**
 * I23: PCs that nobody removed end with the same list and key. It is judged only by what people did.
 *
 * A removal is also meant for the PCs that its author cannot tell from a thief's. So it covers those that the removed PC
 * invited, unless the author listed them, and those that only had the old key.
 */
export class KeptMembers {
  readonly #report: (text: string) => void;
  readonly #founders: ReadonlySet<string>;
  readonly #invitations: { readonly by: string; readonly name: string }[] = [];
  readonly #removals: { readonly name: string; readonly list: readonly string[] }[] = [];

  constructor(founders: readonly string[], report: (text: string) => void) {
    this.#founders = new Set(founders);
    this.#report = report;
  }

  invited(by: string, name: string): void {
    this.#invitations.push({ by, name });
  }

  /** `list` is that of the removal's author afterwards, such as `+ada -bea`. */
  removed(name: string, list: readonly string[]): void {
    this.#removals.push({ name, list });
  }

  /** The key and the list of each PC, long after the last fault. */
  settled(all: ReadonlyMap<string, string>): void {
    const kept = [...this.#entitled()].filter((pc) => !this.#removals.some(({ name }) => name === pc));
    const [first = ''] = kept;
    for (const pc of kept)
      if (all.get(pc) !== all.get(first))
        this.#report(`nobody removed ${first} or ${pc}, but they end with ${all.get(first)} and ${all.get(pc)}`);
  }

  /** The founders, and whom they invited, directly or not. */
  #entitled(): ReadonlySet<string> {
    const entitled = new Set(this.#founders);
    for (const { by, name } of this.#invitations) {
      const isCovered = this.#removals.some((removal) => removal.name === by && !removal.list.includes(`+${name}`));
      // A guest takes over the list of its host, whatever it had before.
      if (entitled.has(by) && !isCovered) entitled.add(name);
      else entitled.delete(name);
    }
    return entitled;
  }
}
