import type { MeshState } from '../../../src/peer/core/step/io.ts';
import type { Driver } from '../pc/driver.ts';
import { type Node, textOfKey } from '../pc/node.ts';
import type { EventQueue } from '../queue.ts';
import { openedMembers } from './opened.ts';

/** How long it takes to ask at a door, and to dial again with the new key. */
const doorMs = 300;

/** Who may talk to whom: the virtual version of `src/peer/network/handshake/`. */
export class Doors {
  readonly #driver: Driver;
  readonly #queue: EventQueue;

  constructor(driver: Driver, queue: EventQueue) {
    this.#driver = driver;
    this.#queue = queue;
  }

  /**
   * The PC is off and gets into other hands. The thief only listens, like a client that has the identity of the PC: its
   * votes would prove nothing about the mesh.
   */
  steal(node: Node): void {
    const hello = node.core?.hello(this.#driver.now(node));
    if (hello === undefined) return;
    this.#driver.end(node, 'left');
    node.loot = { ...hello, role: 'client' };
  }

  /** Every peer may talk to one that has its key, and that it does not keep out. Others meet at the door. */
  mayLink(a: Node, b: Node): boolean {
    if (textOfKey(a.mesh) === textOfKey(b.mesh)) return lets(a, b) && lets(b, a);
    const isKnown = [...a.keys].some((key) => b.keys.has(key));
    if (isKnown)
      this.#queue.after(doorMs, () => {
        this.#tell(a, b);
        this.#tell(b, a);
      });
    return false;
  }

  /** The other one's list and key, as far as it may know them. */
  #tell(from: Node, to: Node): void {
    const said = from.core?.view(this.#driver.now(from)).membersFor?.(to.id);
    if (said === undefined) return;
    const message = { type: 'members', ...said, members: openedMembers(said.members), reply: false } as const;
    if (to.loot === null) this.#driver.input(to, { type: 'message', from: from.id, message });
    else if (said.key !== null) this.keepMesh(to, { key: said.key, members: said.members });
  }

  copyMesh(from: Node, to: Node): void {
    to.mesh = from.mesh;
    for (const key of from.keys) to.keys.add(key);
  }

  keepMesh(node: Node, mesh: MeshState): void {
    const isSame = membersText(node.mesh) === membersText(mesh);
    node.mesh = mesh;
    node.keys.add(textOfKey(mesh));
    // A real peer retries a refused dial on a timer. Here it redials when a new key or member can change the result.
    if (!isSame) this.#queue.after(doorMs, () => this.#driver.network.connect(node.id));
  }

  /** A removed PC is told so, and by whom. Nothing else is meant for it. */
  leak(from: Node, to: Node, what: string): void {
    if (what === 'members') return;
    this.#driver.observe({ at: this.#driver.nowMs, peer: to.name, type: 'leaked', from: from.name, what });
  }
}

const lets = (host: Node, guest: Node): boolean => (host.core?.membershipStatusOf(guest.id) ?? 'member') === 'member';

/** The beginning of the key, and each peer with the last entry about it: `07070707 +ada -bea`. */
export function membersText({ key, members }: MeshState): string {
  const last = new Map(
    openedMembers(members).map(({ body }) => [body.peer, `${body.isMember ? '+' : '-'}${body.name}`]),
  );
  return [Buffer.from(key.key).toString('hex').slice(0, 8), ...[...last.values()].sort()].join(' ');
}
