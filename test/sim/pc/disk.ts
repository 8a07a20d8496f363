import type {
  DurableRecord,
  StoredPeer,
  StoredQuota,
  StoredRegister,
  StoredState,
  StoredTaskState,
} from '../../../src/peer/core/step/stored.ts';
import { originGenerationId } from '../../../src/protocol/coordination/generation.ts';
import type { SignedRecord } from '../../../src/protocol/record.ts';
import type { Tombstone } from '../../../src/protocol/tombstone.ts';
import { compareStrings } from '../../../src/protocol/values/compare-strings.ts';
import type { GenerationId, PeerId, TaskId } from '../../../src/protocol/values/ids.ts';
import type { WatchEntry, WatchKey } from '../../../src/protocol/watching/watch.ts';

/**
 * A peer's disk. What was written survives a crash. Lazy records are written together with the next one that is not
 * lazy.
 */
export class DiskImage {
  readonly #tasks = new Map<TaskId, SignedRecord>();
  readonly #registers = new Map<string, { readonly task: TaskId; readonly register: StoredRegister }>();
  readonly #knowledge = new Map<TaskId, StoredTaskState>();
  readonly #submissions = new Set<TaskId>();
  readonly #spend = new Map<number, number>();
  readonly #quotas = new Map<string, StoredQuota>();
  readonly #peers = new Map<PeerId, StoredPeer>();
  readonly #tombstones = new Map<TaskId, Tombstone>();
  readonly #watches = new Map<WatchKey, WatchEntry>();

  #kept: DurableRecord[] = [];

  write(record: DurableRecord, lazy: boolean): void {
    this.#kept.push(record);
    if (!lazy) this.flush();
  }

  flush(): void {
    for (const record of this.#kept.splice(0)) this.#apply(record);
  }

  crash(): void {
    this.#kept = [];
  }

  #apply(record: DurableRecord): void {
    switch (record.kind) {
      case 'task':
        this.#tasks.set(record.task, record.record);
        return;
      case 'register':
        this.#registers.set(keyOf(record.task, record.register.initial?.generation?.id), record);
        return;
      case 'knowledge':
        this.#knowledge.set(record.task, record.knowledge);
        return;
      case 'submission':
        if (record.pending) this.#submissions.add(record.task);
        else this.#submissions.delete(record.task);
        return;
      case 'peer':
        this.#peers.set(record.peer, withoutKind(record));
        return;
      case 'forget-peer':
        this.#peers.delete(record.peer);
        return;
      case 'spend':
        if (record.usd > 0) this.#spend.set(record.day, record.usd);
        else this.#spend.delete(record.day);
        return;
      case 'quota':
        if (record.quota !== null) this.#quotas.set(record.executor, record.quota);
        else this.#quotas.delete(record.executor);
        return;
      case 'forget':
        this.#tasks.delete(record.task);
        for (const id of record.generations) this.#registers.delete(keyOf(record.task, id));
        this.#knowledge.delete(record.task);
        this.#submissions.delete(record.task);
        return;
      case 'tombstone':
        this.#tombstones.set(record.tombstone.task, record.tombstone);
        return;
      case 'forget-tombstone':
        this.#tombstones.delete(record.task);
        return;
      case 'watch':
        if (record.entry !== null) this.#watches.set(record.key, record.entry);
        else this.#watches.delete(record.key);
    }
  }

  load(): { readonly stored: StoredState; readonly records: readonly SignedRecord[] } {
    const stored: StoredState = {
      tasks: sorted(this.#tasks).map(([task, record]) => ({ task, record })),
      registers: sorted(this.#registers).map(([, { task, register }]) => ({ task, register })),
      knowledge: sorted(this.#knowledge).map(([task, knowledge]) => ({ task, knowledge })),
      submissions: [...this.#submissions].sort(compareStrings),
      peers: sorted(this.#peers).map(([, peer]) => peer),
      spend: [...this.#spend].map(([day, usd]) => ({ day, usd })),
      quotas: sorted(this.#quotas).map(([executor, quota]) => ({ executor, quota })),
      tombstones: sorted(this.#tombstones).map(([, tombstone]) => tombstone),
      watches: sorted(this.#watches).map(([, entry]) => entry),
    };
    return { stored, records: stored.tasks.map(({ record }) => record) };
  }
}

const keyOf = (task: TaskId, generation: GenerationId = originGenerationId): string =>
  generation === originGenerationId ? task : `${task}.${generation}`;

const sorted = <K extends string, V>(map: ReadonlyMap<K, V>): readonly (readonly [K, V])[] =>
  [...map].sort(([a], [b]) => compareStrings(a, b));

function withoutKind({ kind: _, ...peer }: Extract<DurableRecord, { kind: 'peer' }>): StoredPeer {
  return peer;
}
