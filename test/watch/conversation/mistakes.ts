/** The mistakes that people make with their replies. None may cost words or work. */
import { isTerminal } from '../../../src/protocol/state.ts';
import type { Random } from '../../sim/random.ts';
import { anna, carol } from '../week/forge.ts';
import type { Channels } from './channels.ts';
import type { Planted, Standing } from './ledger.ts';
import type { ConversationWorld } from './world.ts';

export class Mistakes {
  readonly #world: ConversationWorld;
  readonly #replies: Channels;
  readonly #random: Random;

  constructor(world: ConversationWorld, replies: Channels, random: Random) {
    this.#world = world;
    this.#replies = replies;
    this.#random = random;
  }

  #write(what: string, standing: Standing = 'due'): Planted {
    const planted = this.#world.ledger.plant(what, standing);
    this.#world.tell(`>> ${what}: ${planted.words[0]}, ${standing}`);
    return planted;
  }

  #fail(violation: string): void {
    this.#world.ledger.violations.push(violation);
  }

  #isWorking(): boolean {
    const last = this.#world.tasks.at(-1);
    return last !== undefined && !isTerminal(last.state);
  }

  /** The working agent must get the text within two polls. */
  async #expectHeard(planted: Planted): Promise<void> {
    const { agent, ledger } = this.#world;
    await this.#world.pass();
    ledger.checkSession(agent.turn?.session.text ?? '', [planted]);
  }

  /** Answers a question without `/peer`, where the mesh has asked it, and soon says something else. */
  async correctAnswer(): Promise<void> {
    const world = this.#world;
    const { source } = world.tasks.at(-1)?.task.body ?? {};
    const place = source?.type === 'pull' ? source.number : 1;
    this.#replies.comment(this.#write('a plain answer'), '', place);
    await world.waitForAgent();
    world.forge.comment(place, anna, 'Thanks!');
    const correction = this.#write('a correction');
    this.#replies.comment(correction, 'No, wait: ', place);
    await this.#expectHeard(correction);
    if (world.agent.turn?.session.text.endsWith('Thanks!')) this.#fail('thanks have become a note');
  }

  /** Deletes a reply while its agent works, and writes the right one. `goesOn` is null if that depends on the channel. */
  async replaceReply(goesOn: boolean | null): Promise<void> {
    const world = this.#world;
    const wrong = this.#write('a wrong reply', 'free');
    const id = this.#replies.comment(wrong);
    wrong.awaitsReply = true;
    await world.waitForAgent();
    await world.pass(1);
    const heardBefore = world.agent.turn?.session.text.length;
    world.tell('>> deletes it');
    world.deleteComment(id);
    if (this.#random.chance(0.6)) {
      await world.pass();
      if (goesOn !== null && this.#isWorking() !== goesOn)
        this.#fail(goesOn ? 'a deleted answer has ended its round' : 'a deleted request goes on');
      if (!this.#isWorking()) await world.endTurn('stopped');
    }
    const right = this.#write('the right reply');
    this.#replies.comment(right);
    await world.pass();
    if (!this.#isWorking() || world.agent.turn?.job.task.id !== world.tasks.at(-1)?.task.id)
      await world.endTurn('stopped');
    const session = (await world.waitForAgent()) ?? '';
    world.ledger.checkSession(session, [right]);
    const isStillValid = session.includes(wrong.text) && !/no longer counts/.test(session.slice(heardBefore));
    if (isStillValid) this.#fail('the agent still believes a deleted reply');
  }

  /**
   * Edits a reply while its agent works. Returns false if only the next follow-up has got the new text. That depends on
   * the channel of earlier replies, so the conversation cannot be compared any further.
   */
  async editReply(): Promise<boolean> {
    const world = this.#world;
    const { pull } = world;
    const wrong = this.#write('a reply with a typing error', 'free');
    const id = this.#replies.comment(wrong, '/peer ', this.#random.pick([1, pull?.number ?? 1]));
    await world.waitForAgent();
    await world.pass(1);
    const right = Object.assign(this.#write('an edited reply', 'free'), { awaitsReply: true });
    world.editComment(id, `/peer ${right.text}`);
    await world.pass();
    const fate = this.#random.pick(['passed', 'asks', 'quits'] as const);
    if (pull !== undefined && !world.agent.turn?.session.text.includes(right.text)) {
      await world.endTurn(fate);
      await world.waitForAgent();
    }
    right.standing = 'due';
    world.ledger.checkSession(world.agent.turn?.session.text ?? '', [right]);
    return pull === undefined;
  }

  /** Deletes a note to the working agent, which goes on. */
  async deleteNote(): Promise<void> {
    const world = this.#world;
    const id = this.#replies.comment(this.#write('a wrong note', 'free'));
    await world.pass();
    const heardBefore = world.agent.turn?.session.text.length;
    world.deleteComment(id);
    await world.pass();
    if (!this.#isWorking()) this.#fail('a deleted note has ended its task');
    else if (!world.agent.turn?.session.text.slice(heardBefore).includes('no longer counts'))
      this.#fail('the agent still believes a deleted note');
  }

  /** Passes on a stranger's comment. */
  async quoteStranger(): Promise<void> {
    const planted = this.#write("a stranger's comment that is quoted");
    this.#world.forge.comment(this.#world.pull?.number ?? 1, carol, planted.text);
    this.#replies.quote(planted);
  }

  /** A mail program quotes the comment that Anna happens to reply to. */
  retryByMail(): void {
    const { forge, pull } = this.#world;
    const { text } = this.#write("a stranger's comment in an e-mail", 'barred');
    forge.comment(pull?.number ?? 1, carol, text);
    forge.comment(pull?.number ?? 1, anna, `On Monday, Carol <carol@example.org> wrote:\n\n> ${text}\n\n/peer`);
  }

  /** Types a command into the box for the agent. */
  async typeCommand(): Promise<void> {
    const world = this.#world;
    const [taskCount, answer] = [world.tasks.length, this.#random.pick(['/peer merge', '/peer stop', '/peer retry'])];
    world.tell(`>> types ${answer}`);
    await world.useTerminal({ answer });
    if (world.tasks.length > taskCount) this.#fail(`an agent has started for ${answer} in a terminal`);
  }

  /** Merges while an agent works on a request. */
  async mergeTooEarly(): Promise<void> {
    const world = this.#world;
    const { pull } = world;
    if (pull === undefined) return;
    await this.#replies.send(this.#write('a request before the merge'));
    await world.waitForAgent();
    world.forge.end(pull, anna);
    await world.pass();
    await world.endTurn('stopped');
    if (!/was merged before/.test(world.saidOn(pull.number))) this.#fail('a merge has dropped a request in silence');
  }
}
