/** Carries Anna's replies to the mesh. The same conversation can be told through each channel. */
import type { Random } from '../../sim/random.ts';
import { anna } from '../week/forge.ts';
import type { Planted } from './ledger.ts';
import type { ConversationWorld } from './world.ts';

/** `issue` is the wrong place while a pull request is open. `mixed` draws a channel for each reply. */
export const channels = ['mixed', 'comment', 'issue', 'terminal'] as const;
export type Channel = (typeof channels)[number];

export class Channels {
  readonly #world: ConversationWorld;
  readonly #channel: Channel;
  /** Apart from the story's own, so that the channel changes nothing else in the story. */
  readonly #random: Random;
  readonly #sent: Planted[] = [];
  readonly #typed: Planted[] = [];

  constructor(world: ConversationWorld, channel: Channel, random: Random) {
    this.#world = world;
    this.#channel = channel;
    this.#random = random;
  }

  get #place(): number {
    return this.#world.pull?.number ?? 1;
  }

  #draw(): Exclude<Channel, 'mixed'> {
    return this.#channel === 'mixed' ? this.#random.weighted({ comment: 3, issue: 1, terminal: 2 }) : this.#channel;
  }

  /** A terminal takes only short notes. */
  async send(planted: Planted, mayBeTyped = true): Promise<void> {
    const channel = this.#draw();
    if (channel !== 'terminal' || !mayBeTyped)
      return void this.comment(planted, '/peer ', channel === 'issue' ? 1 : undefined);
    this.#sent.push(planted);
    this.#typed.push(planted);
    await this.#world.useTerminal({ answer: planted.text });
  }

  /** On an open pull request, a review and a line comment are requests too. */
  async requestChange(planted: Planted): Promise<void> {
    const way = this.#channel === 'mixed' ? this.#random.weighted({ review: 1, line: 1, other: 3 }) : 'other';
    if (way === 'other') return this.send(planted);
    this.#record(planted);
    if (way === 'review') this.#world.review(anna, planted.text);
    else this.#world.commentOnLine(anna, planted.text);
  }

  /** Only a comment can be deleted, edited or quoted, so those stay comments in every channel. Returns its id. */
  comment(planted: Planted, prefix = '/peer ', place = this.#place): number {
    this.#record(planted);
    return this.#world.forge.comment(place, anna, prefix + planted.text);
  }

  /** Presses "Quote reply", and types only `/peer`. */
  quote(planted: Planted): void {
    this.#record(planted);
    this.#world.forge.comment(this.#place, anna, `${planted.text.replaceAll(/^/gm, '> ')}\n\n/peer`);
  }

  async command(verb: 'retry' | 'approve'): Promise<void> {
    this.#world.tell(`>> ${verb}`);
    const channel = this.#draw();
    if (channel === 'terminal') await this.#world.useTerminal(verb === 'approve' ? { approve: true } : {});
    else this.#world.forge.comment(channel === 'issue' ? 1 : this.#place, anna, `/peer ${verb}`);
  }

  #record(planted: Planted): void {
    planted.awaitsReply = this.#world.pull !== undefined;
    this.#sent.push(planted);
  }

  /** The agent has replied to the requests on the pull request. */
  settle(): void {
    for (const planted of this.#sent) planted.awaitsReply = false;
  }

  giveUp(): void {
    for (const planted of this.#sent) planted.isGivenUp = true;
    for (const planted of this.#typed) planted.standing = 'free';
  }
}
