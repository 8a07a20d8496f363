import type { RepositoryName } from '../../forge/names.ts';
import type { Order } from '../../protocol/parts/orders.ts';
import type { Draft } from '../../protocol/task/draft.ts';
import type { Trigger } from '../../protocol/task/source.ts';
import type { Note } from '../../protocol/values/attempt/notes.ts';
import type { TaskId, WallMs } from '../../protocol/values/ids.ts';
import type { Watch } from '../../protocol/watch.ts';
import type { Work } from '../../view/work.ts';
import type { IssueSnapshot } from '../conversation/read-issue.ts';

/** An order that no poller has written down yet: see `protocol/parts/orders.ts`. */
export interface OpenOrder {
  readonly task: TaskId;
  readonly round: number;
  readonly parent: number;
  readonly order: Order;
  readonly plan: string;
  readonly words: string;
  /** The parent's title and text, as the plan's agent has read them. */
  readonly title: string;
  readonly text: string;
  readonly at: WallMs;
  /** Who gave the order on the forge. Null for the page or a terminal, on the PC `pc`. */
  readonly by: string | null;
  readonly pc: string;
  /** Who last asked for work on the forge. */
  readonly asker: string | null;
}

/** The task of a part or of the last agent. Its text comes from the record. */
export interface PreparedTask {
  readonly issue: IssueSnapshot;
  readonly role: Pick<Draft, 'part' | 'afterParts'>;
  readonly specialties: readonly string[];
  /** The task's text without its context. */
  readonly ownText: string;
}

export interface PartsMesh {
  /** Lists the issues that the tasks show to be built in parts, and not yet closed. */
  listParents(repository: RepositoryName): readonly number[];
  listOrders(repository: RepositoryName): readonly OpenOrder[];
  /** Returns the repository's pieces of work by issue, oldest first. Without live progress. */
  listWork(repository: RepositoryName): ReadonlyMap<number, readonly Work[]>;
  /** Starts a new round, unless the issue has got a task beside the `knownTasks`. */
  start(watch: Watch, task: PreparedTask, trigger: Trigger, knownTasks: readonly TaskId[]): Promise<void>;
  cancel(task: TaskId, reason: string): Promise<void>;
  /** Sends the note, unless the task has it, or its prompt has the `heading` of these words. */
  tell(task: TaskId, note: Note, heading: string): Promise<void>;
  /** Keeps an older PC from starting the whole issue when it reads this trigger on the parent. */
  markSeen(repository: RepositoryName, parent: number, trigger: Trigger): Promise<void>;
  warn(repository: RepositoryName, parent: number, problem: string): void;
  nameOf(peer: string | null): string;
}
