import type { RepositoryName } from '../../forge/names.ts';
import type { PeerService } from '../../peer/service.ts';
import type { Repository } from '../../protocol/task/repository.ts';
import type { TaskId, TaskKey } from '../../protocol/values/ids.ts';
import { parseIssueKey } from '../../protocol/values/task-key.ts';
import { watchKeyOf } from '../../protocol/watching/watch.ts';
import type { OtherSide } from '../../watch/other-side.ts';

/** Reads the other side's work from this peer's claims. `server` is the id of this PC's forge. */
export class ClaimedWork implements OtherSide {
  readonly #service: PeerService;
  readonly #server: string | undefined;

  constructor(service: PeerService, server: string | undefined) {
    this.#service = service;
    this.#server = server;
  }

  exists(): boolean {
    return this.#service.view().isApart();
  }

  async readClaims(name: RepositoryName, maxAgeMs = 0): Promise<void> {
    if (this.exists())
      await this.#service.sendCommand({ type: 'read-claims', repository: this.#toRepository(name), maxAgeMs });
  }

  hasUnreadClaims(name: RepositoryName): boolean {
    return this.#service.view().hasUnreadClaims(this.#toRepository(name));
  }

  async confirmPoll(name: RepositoryName): Promise<void> {
    await this.#service.sendCommand({ type: 'polled', key: watchKeyOf(name) });
  }

  findWorker(name: RepositoryName, numbers: readonly (number | undefined)[]): string | null {
    const view = this.#service.view();
    const holders = numbers.flatMap((number) => (number && view.remoteHolder(this.#toRepository(name), number)) || []);
    return holders[0]?.name ?? null;
  }

  listIssueKeys(name: RepositoryName): readonly TaskKey[] {
    const holders = this.#service.view().remoteHolders(this.#toRepository(name));
    return holders.flatMap(({ key }) => (parseIssueKey(key) === null ? [] : key));
  }

  knowsEndOf(task: TaskId): boolean {
    return !['open', 'unknown'].includes(this.#service.view().retentionStatus(task));
  }

  #toRepository({ owner, name }: RepositoryName): Repository {
    return { type: 'github', owner, name, ...(this.#server !== undefined && { server: this.#server }) };
  }
}
