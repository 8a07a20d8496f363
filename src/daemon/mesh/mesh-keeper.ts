import { nameText } from '../../base/console-text.ts';
import { messageOf, usageError } from '../../base/exit.ts';
import { secrets } from '../../base/secrets/secrets.ts';
import { spawn } from '../../base/supervisor.ts';
import type { MeshState } from '../../peer/core/step/io.ts';
import type { Home } from '../../peer/home/home.ts';
import type { MeshCredentials } from '../../peer/home/join-code.ts';
import { keepMesh, keysOf, withMembers } from '../../peer/home/mesh.ts';
import type { PeerService } from '../../peer/service.ts';

/** Keeps mesh.json up to date while the peer runs. */
export class MeshKeeper {
  readonly #home: Home;
  #mesh: MeshCredentials;
  #writing: Promise<void> = Promise.resolve();
  #retries = new AbortController();
  #removedBy: string | undefined;

  constructor(home: Home, mesh: MeshCredentials) {
    this.#home = home;
    this.#mesh = mesh;
    this.#learn(mesh);
  }

  get mesh(): MeshCredentials {
    return this.#mesh;
  }

  keep({ key, members }: MeshState): void {
    this.#mesh = withMembers(this.#mesh, key, members);
    this.#learn(this.#mesh);
    this.#retries.abort();
    this.#retries = new AbortController();
    spawn('saving the members of the mesh', () => this.#write(), { retryUntil: this.#retries.signal });
  }

  /** Waits until the last change is on disk. Returns why it is not, or null. */
  whyNotSaved(): Promise<string | null> {
    return this.#writing.then(() => null, messageOf);
  }

  /** A PC that was removed must not go on alone: the others do its work now. Returns a function that unsubscribes. */
  endWhenRemoved(service: PeerService, end: (error: unknown) => void): () => void {
    const look = (): void => {
      const own = service
        .view()
        .members()
        .find(({ peer }) => peer === service.self);
      if (own === undefined || own.isMember) return;
      unsubscribe();
      const by = own.by ?? 'another PC';
      const text = `${nameText(by)} has removed this PC from the mesh ${nameText(this.#mesh.name)}`;
      this.#removedBy = by;
      // If the file cannot be written, the others say it again after the next start.
      spawn('leaving the mesh', () =>
        this.#write()
          .finally(() => service.stop())
          .finally(() => end(usageError(text))),
      );
    };
    const unsubscribe = service.subscribe((event) => {
      if (event.type === 'member-removed') look();
    });
    // The event can come before the subscription.
    look();
    return unsubscribe;
  }

  #write(): Promise<void> {
    const write = (): Promise<void> => keepMesh(this.#home, this.#mesh, this.#removedBy);
    this.#writing = this.#writing.then(write, write);
    return this.#writing;
  }

  #learn(mesh: MeshCredentials): void {
    for (const one of keysOf(mesh)) secrets.learn('the key of the mesh', one);
  }
}
