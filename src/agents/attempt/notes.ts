import type { Task } from '../../protocol/record.ts';
import { type Note, parseCommentKey } from '../../protocol/values/notes.ts';
import type { NoteChannel } from '../executors/executor.ts';
import { formatNotes } from './prompt.ts';

/**
 * The notes that users send to the agent of one attempt. A note is first queued, then pending, then acknowledged.
 *
 * Notes are queued until the agent starts. From then on, delivery of each note is promised: the agent gets it while it
 * works, or in another run before its work is tested. Notes that arrive after the work is finished are ignored.
 */
export class Notes implements NoteChannel {
  readonly #task: Task;
  readonly #initialNotes: readonly Note[];
  /** Called with the keys of all notes whose delivery is promised. */
  readonly #onPromised: (keys: readonly string[]) => void;
  #state: 'queuing' | 'open' | 'closed' = 'queuing';
  #pending: readonly Note[];
  #acknowledged: readonly Note[] = [];
  #listener: Parameters<NoteChannel['subscribe']>[0] | null = null;

  /** `initialNotes` came with the job, so their delivery is already promised. */
  constructor(task: Task, initialNotes: readonly Note[], onPromised: (keys: readonly string[]) => void) {
    this.#task = task;
    this.#initialNotes = initialNotes;
    this.#pending = initialNotes;
    this.#onPromised = onPromised;
  }

  add(note: Note): void {
    if (this.#state === 'closed') return;
    this.#pending = [...this.#pending, note];
    if (this.#state === 'queuing') return;
    this.#reportPromised();
    this.#listener?.({ key: note.key, text: formatNotes(this.#task, [note]) });
  }

  /** Call this when the agent starts. `sessionKeys` identifies the notes that are already in the resumed session. */
  open(sessionKeys: readonly string[]): void {
    const isInSession = ({ key }: Note): boolean => sessionKeys.includes(key);
    this.#acknowledged = this.#pending.filter(isInSession);
    this.#pending = this.#pending.filter((note) => !isInSession(note));
    this.#state = 'open';
    if (this.#pending.length + this.#acknowledged.length > 0) this.#reportPromised();
  }

  /** Call this when the work is finished. Withdraws the promise for notes that the agent never received. */
  close(): void {
    if (this.#state !== 'open') return;
    this.#state = 'closed';
    const hasUndelivered = this.#pending.length > 0;
    this.#pending = [];
    if (hasUndelivered) this.#reportPromised();
  }

  /** Whether any note still has to be delivered. */
  get hasPending(): boolean {
    return this.#pending.length > 0;
  }

  /** The keys of the notes in the agent's session. */
  get acknowledgedKeys(): readonly string[] {
    return this.#acknowledged.map(({ key }) => key);
  }

  /** The ids of the GitHub comments that the work answers. */
  get comments(): readonly number[] {
    const notes = this.#state === 'queuing' ? this.#initialNotes : this.#acknowledged;
    return notes.flatMap(({ key }) => parseCommentKey(key) ?? []);
  }

  /** The text of the acknowledged notes. */
  get text(): string {
    return formatNotes(this.#task, this.#acknowledged);
  }

  /**
   * Returns the text of the acknowledged notes (`known`) and of the pending notes (`news`), then acknowledges the
   * pending notes.
   */
  take(): { readonly acknowledgedKeys: string; readonly news: string } {
    const known = this.text;
    const news = formatNotes(this.#task, this.#pending);
    for (const { key } of this.#pending) this.acknowledge(key);
    return { acknowledgedKeys: known, news };
  }

  subscribe(listener: Parameters<NoteChannel['subscribe']>[0]): () => void {
    this.#listener = listener;
    for (const note of this.#pending) listener({ key: note.key, text: formatNotes(this.#task, [note]) });
    return () => {
      this.#listener = null;
    };
  }

  acknowledge(key: string): void {
    this.#acknowledged = [...this.#acknowledged, ...this.#pending.filter((note) => note.key === key)];
    this.#pending = this.#pending.filter((note) => note.key !== key);
  }

  #reportPromised(): void {
    this.#onPromised([...this.#acknowledged, ...this.#pending].map(({ key }) => key));
  }
}
