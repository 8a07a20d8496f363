import { mkdir, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { messageOf } from '../../base/exit.ts';
import { writeFileAtomic } from '../../base/files/atomic.ts';
import { readFileOrEmpty } from '../../base/files/inspect.ts';
import { locateHome } from '../../peer/home/home.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import type { Context } from '../context.ts';
import { editFile } from './editor.ts';

/** What the user has typed for one piece of work. A file keeps it until it is sent, so a later command finds it too. */
export class UnsentText {
  readonly path: string;
  readonly #context: Context;
  #text: string;

  constructor(context: Context, workId: string) {
    this.#context = context;
    this.path = join(locateHome(context.env).unsentTexts, `${shortTaskId(workId)}.md`);
    this.#text = this.#read();
  }

  get text(): string {
    return this.#text;
  }

  /** Lets the user write or continue the text. Returns null if they send nothing. */
  async ask(question: string): Promise<string | null> {
    const { askText, err } = this.#context;
    err(`${question} Enter sends, Ctrl-G opens your editor, Ctrl-C goes back.`);
    for (;;) {
      const { text, end } = (await askText?.(this.#text)) ?? { text: this.#text, end: 'cancel' };
      const isSaved = await this.#save(text);
      if (end !== 'editor') return end === 'send' && text !== '' ? text : null;
      if (!isSaved) continue;
      // Quitting an editor does not say whether to send, so the prompt comes again.
      await editFile(this.#context, this.path);
      this.#text = this.#read();
    }
  }

  async discard(): Promise<void> {
    this.#text = '';
    await rm(this.path, { force: true }).catch(() => {});
  }

  #read(): string {
    return readFileOrEmpty(this.path).replaceAll('\r\n', '\n').trim();
  }

  /** A full disk must not keep the text from being sent. */
  async #save(text: string): Promise<boolean> {
    this.#text = text;
    try {
      await mkdir(dirname(this.path), { recursive: true, mode: 0o700 });
      await (text === '' ? this.discard() : writeFileAtomic(this.path, `${text}\n`));
      return true;
    } catch (error) {
      this.#context.err(`Your text could not be saved for later: ${messageOf(error)}`);
      return false;
    }
  }
}
