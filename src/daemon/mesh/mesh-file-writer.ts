import PQueue from 'p-queue';
import { sanitizeName } from '../../base/console-text.ts';
import { messageOf, usageError } from '../../base/exit.ts';
import { secrets } from '../../base/secrets/secrets.ts';
import { spawnJob } from '../../base/supervisor.ts';
import type { MeshState } from '../../peer/core/step/io.ts';
import type { Home } from '../../peer/home/home.ts';
import type { MeshCredentials } from '../../peer/home/join-code.ts';
import { allKeysOf, saveMesh, withKeyAndMembers } from '../../peer/home/mesh.ts';
import type { PeerService } from '../../peer/service.ts';

/** Persists key and membership changes to mesh.json while the peer runs. */
export class MeshFileWriter {
  readonly #home: Home;
  #mesh: MeshCredentials;
  readonly #writes = new PQueue({ concurrency: 1 });
  #pendingWrite: Promise<void> = Promise.resolve();
  #retryController = new AbortController();
  #removedBy: string | undefined;

  constructor(home: Home, mesh: MeshCredentials) {
    this.#home = home;
    this.#mesh = mesh;
    this.#registerSecrets(mesh);
  }

  get mesh(): MeshCredentials {
    return this.#mesh;
  }

  save({ key, members }: MeshState): void {
    this.#mesh = withKeyAndMembers(this.#mesh, key, members);
    this.#registerSecrets(this.#mesh);
    this.#retryController.abort();
    this.#retryController = new AbortController();
    spawnJob('saving the members of the mesh', () => this.#write(), { retryUntil: this.#retryController.signal });
  }

  /** Waits for the latest write. Returns its error message, or null on success. */
  waitForSave(): Promise<string | null> {
    return this.#pendingWrite.then(() => null, messageOf);
  }

  /**
   * Stops the peer and calls `onFatal` when this PC is removed from the mesh. The other PCs take over its work. Returns
   * a function that unsubscribes.
   */
  stopWhenRemoved(service: PeerService, onFatal: (error: unknown) => void): () => void {
    const checkMembership = (): void => {
      const selfMember = service
        .view()
        .members()
        .find(({ peer }) => peer === service.self);
      if (selfMember === undefined || selfMember.isMember) return;
      unsubscribe();
      const removedBy = selfMember.by ?? 'another PC';
      const text = `${sanitizeName(removedBy)} has removed this PC from the mesh ${sanitizeName(this.#mesh.name)}`;
      this.#removedBy = removedBy;
      // Stop even if the write fails: the other peers report the removal again after the next start.
      spawnJob('leaving the mesh', () =>
        this.#write()
          .finally(() => service.stop())
          .finally(() => onFatal(usageError(text))),
      );
    };
    const unsubscribe = service.subscribe((event) => {
      if (event.type === 'member-removed') checkMembership();
    });
    // Check now too: the removal may have happened before the subscription.
    checkMembership();
    return unsubscribe;
  }

  #write(): Promise<void> {
    this.#pendingWrite = this.#writes.add(() => saveMesh(this.#home, this.#mesh, this.#removedBy));
    return this.#pendingWrite;
  }

  #registerSecrets(mesh: MeshCredentials): void {
    for (const key of allKeysOf(mesh)) secrets.register('the key of the mesh', key);
  }
}
