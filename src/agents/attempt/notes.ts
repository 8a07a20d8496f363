import { spawnJob } from '../../base/supervisor.ts';
import type { Task } from '../../protocol/record.ts';
import type { NotedComment } from '../../protocol/values/attempt/notes.ts';
import { type Note, parseCommentKey, versionOfNote } from '../../protocol/values/attempt/notes.ts';
import type { PassageVersion } from '../../protocol/values/attempt/passage-version.ts';
import type { NoteChannel } from '../executors/executor.ts';
import { formatNotes } from '../prompt/task-text.ts';

/**
 * Tracks the notes (messages from users) for the agent of one attempt.
 *
 * Notes are queued until the workspace is open. From then on, each note is accepted: the agent receives it in the
 * current run, or in an extra run before the tests if time and budget allow. A note is pending until the agent
 * acknowledges it. Notes that arrive after the work is finished are ignored.
 */
export class Notes implements NoteChannel {
  readonly #task: Task;
  readonly #initialNotes: readonly Note[];
  /** Called with the keys of all accepted notes, whether pending or acknowledged. */
  readonly #onAccepted: (keys: readonly string[]) => void;
  #state: 'queuing' | 'open' | 'closed' = 'queuing';
  #pending: readonly Note[];
  #acknowledged: readonly Note[] = [];
  #listener: Parameters<NoteChannel['subscribe']>[0] | null = null;
  #complete: (note: Note) => Promise<Note> = async (note) => note;
  /** The notes with all their text, by their keys. */
  readonly #completed = new Map<string, Note>();
  #completing: Promise<void> = Promise.resolve();

  /** `initialNotes` arrived with the job and count as already accepted. */
  constructor(task: Task, initialNotes: readonly Note[], onAccepted: (keys: readonly string[]) => void) {
    this.#task = task;
    this.#initialNotes = initialNotes;
    this.#pending = initialNotes;
    this.#onAccepted = onAccepted;
  }

  add(note: Note): void {
    if (this.#state === 'closed') return;
    this.#pending = [...this.#pending, note];
    if (this.#state === 'queuing') return;
    this.#reportAccepted();
    if (this.#listener !== null) spawnJob('reading a message', () => this.#completeAll());
  }

  /** Sets how the rest of a note and its attachments are fetched. `complete` must not throw. */
  completeWith(complete: (note: Note) => Promise<Note>): void {
    this.#complete = complete;
  }

  /** Completes one note after the other, so that a short note does not overtake a long one. */
  #completeAll(): Promise<void> {
    this.#completing = this.#completing.then(async () => {
      for (const note of [...this.#acknowledged, ...this.#pending]) {
        if (this.#completed.has(note.key)) continue;
        this.#completed.set(note.key, await this.#complete(note));
        if (this.#pending.includes(note)) this.#listener?.({ key: note.key, text: this.#format([note]) });
      }
    });
    return this.#completing;
  }

  #format(notes: readonly Note[]): string {
    return formatNotes(
      this.#task,
      notes.map((note) => this.#completed.get(note.key) ?? note),
    );
  }

  get #deliverable(): readonly Note[] {
    return this.#pending.filter(({ key }) => this.#completed.has(key));
  }

  /** Starts to accept notes. `heardKeys` lists the notes that the agent of an earlier attempt has received. */
  open(heardKeys: readonly string[] = []): void {
    if (this.#state === 'open') return;
    for (const key of heardKeys) this.acknowledge(key);
    this.#state = 'open';
    if (this.#pending.length + this.#acknowledged.length > 0) this.#reportAccepted();
  }

  /**
   * Call this when the work is finished. Drops the notes that the agent never received, and stops reporting them as
   * accepted.
   */
  close(): void {
    if (this.#state !== 'open') return;
    this.#state = 'closed';
    const hasUndelivered = this.#pending.length > 0;
    this.#pending = [];
    if (hasUndelivered) this.#reportAccepted();
  }

  /** Whether any note still has to be delivered. */
  get hasPending(): boolean {
    return this.#pending.length > 0;
  }

  /** The keys of the notes in the agent's session. */
  get acknowledgedKeys(): readonly string[] {
    return this.#acknowledged.map(({ key }) => key);
  }

  /** What the session has whole. The next round sends a comment again if the agent got only its excerpt. */
  get heardVersions(): readonly PassageVersion[] {
    const notes = this.#acknowledged.map((note) => this.#completed.get(note.key) ?? note);
    return this.#acknowledged.filter((_, index) => !notes[index]?.about?.isCut).map(versionOfNote);
  }

  /** The comments on the forge that the notes came from. */
  get comments(): readonly NotedComment[] {
    const notes = this.#state === 'queuing' ? this.#initialNotes : this.#acknowledged;
    return notes.flatMap(({ key, about }) => {
      const id = parseCommentKey(key);
      return id === null ? [] : { id, issue: about?.issue };
    });
  }

  /** The acknowledged notes, formatted for a prompt. */
  get acknowledgedText(): string {
    return this.#format(this.#acknowledged);
  }

  /** Returns the acknowledged and the pending notes as prompt text, then marks the pending notes as acknowledged. */
  async takePromptText(): Promise<{ readonly acknowledgedText: string; readonly pendingText: string }> {
    await this.#completeAll();
    const acknowledgedText = this.acknowledgedText;
    const pendingText = this.#format(this.#deliverable);
    for (const { key } of this.#deliverable) this.acknowledge(key);
    return { acknowledgedText, pendingText };
  }

  subscribe(listener: Parameters<NoteChannel['subscribe']>[0]): () => void {
    this.#listener = listener;
    for (const note of this.#deliverable) listener({ key: note.key, text: this.#format([note]) });
    spawnJob('reading a message', () => this.#completeAll());
    return () => {
      this.#listener = null;
    };
  }

  acknowledge(key: string): void {
    this.#acknowledged = [...this.#acknowledged, ...this.#pending.filter((note) => note.key === key)];
    this.#pending = this.#pending.filter((note) => note.key !== key);
  }

  #reportAccepted(): void {
    this.#onAccepted([...this.#acknowledged, ...this.#pending].map(({ key }) => key));
  }
}
