/** Generates the conversation of one issue. Anna and Bert have write access. Mallory may be the author, and Carol passes by. */
import type { Account } from '../../../src/forge/tracker.ts';
import { existingBranchOf, isPlanning } from '../../../src/protocol/task/source.ts';
import { Random } from '../../sim/random.ts';
import { anna, bert, carol, mallory, type StoredPull } from '../week/forge.ts';
import { type Channel, Channels } from './channels.ts';
import type { Planted, Standing } from './ledger.ts';
import { Mistakes } from './mistakes.ts';
import { type ConversationWorld, inWorld, type WorldOptions } from './world.ts';

export interface Outcome {
  readonly violations: readonly string[];
  readonly story: readonly string[];
  /** What each agent has got, and whether the work was merged. It must not depend on the channel. */
  readonly trace: readonly string[];
}

const critic: Account = { login: 'critic[bot]', id: 9, isBot: true };

const simulate = (seed: number, channel: Channel, options?: WorldOptions): Promise<Outcome> =>
  inWorld(async (world) => {
    const story = new Story(world, new Random(seed), channel);
    await story.live().catch(world.onBug);
    return { violations: world.ledger.violations, story: world.story, trace: story.trace };
  }, options);

/** Tells the conversation with mixed channels, and then replays it through the others. */
export async function simulateConversation(seed: number, options?: WorldOptions): Promise<Outcome> {
  const first = await simulate(seed, 'mixed', options);
  if (first.violations.length > 0) return first;
  for (const channel of ['terminal', 'comment', 'issue'] as const) {
    const replay = await simulate(seed, channel, options);
    if (replay.violations.length > 0) return replay;
    const index = first.trace.findIndex((line, at) => line !== replay.trace[at]);
    if (index >= 0)
      return {
        ...replay,
        violations: [`channel: ${channel} gives "${replay.trace[index]}", not "${first.trace[index]}"`],
      };
  }
  return first;
}

class Story {
  readonly trace: string[] = [];
  readonly #world: ConversationWorld;
  readonly #random: Random;
  readonly #replies: Channels;
  readonly #mistakes: Mistakes;
  readonly #author: Account;
  /** The description on the forge, and the one that agents must get. */
  #description: Planted;
  #admitted: Planted;
  readonly #remarks = new Map<number, Planted>();
  readonly #byAuthor: Planted[] = [];
  readonly #byBot: Planted[] = [];
  /** The standing that each text gets in the next round. */
  readonly #deferred = new Map<Planted, Standing>();
  readonly #editCounts = new Map<string, number>();
  #approvedPlan: string | null = null;
  #isOver = false;

  constructor(world: ConversationWorld, random: Random, channel: Channel) {
    this.#world = world;
    this.#random = random;
    this.#replies = new Channels(world, channel, random.fork('channels'));
    this.#mistakes = new Mistakes(world, this.#replies, random);
    this.#author = random.chance(0.35) ? mallory : anna;
    this.#description = this.#write('the description', 'due');
    this.#admitted = this.#description;
  }

  async live(): Promise<void> {
    const [world, random] = [this.#world, this.#random];
    world.forge.openIssue(this.#author, 'A task', this.#description.text);
    await this.#chat();
    this.#startAnew();
    world.forge.setLabel(1, random.chance(0.25) ? 'peer:plan' : 'peer', true, anna);
    for (let turns = random.whole(3, 8); world.ledger.violations.length === 0 && !this.#isOver; turns -= 1) {
      const session = await world.waitForAgent();
      if (session === null) return void world.ledger.violations.push('no agent has started');
      if (!session.includes(this.#approvedPlan ?? '')) world.ledger.violations.push('unheard: the approved plan');
      this.#recordTurn(session);
      if (turns === 0) return;
      if (random.chance(0.4)) await this.#interrupt();
      if (this.#isOver) return;
      if (random.chance(0.1)) await world.restartPoller();
      world.agent.losesSession = random.chance(0.25);
      await this.#endTurnAndGoOn();
    }
  }

  #recordTurn(session: string): void {
    const { agent, ledger } = this.#world;
    const body = agent.turn?.job.task.body;
    const traits = [body && isPlanning(body) && 'plans', body && existingBranchOf(body)?.mergesTarget && 'merges main'];
    this.trace.push([...traits, ...ledger.listHeard(session), ...agent.unpublishedFiles].filter(Boolean).join(' '));
  }

  #write(what: string, standing: Standing, mayBeLong = true): Planted {
    const logLength = mayBeLong && this.#random.chance(0.2) ? this.#random.magnitude(2_500, 22_000) : 0;
    const planted = this.#world.ledger.plant(what, standing, logLength);
    this.#world.tell(`>> ${what}: ${planted.words[0]}, ${standing}, ${planted.text.length} characters`);
    return planted;
  }

  #command(text: string): void {
    this.#world.tell(`>> ${text}`);
    this.#world.forge.comment(this.#world.pull?.number ?? 1, anna, text);
  }

  /** Once a stranger has changed the description, a writer's edit may contain the stranger's words. */
  #editDescription(by: Account): Planted {
    const isAdmitted = by === anna && this.#description === this.#admitted;
    // If a stranger overwrites a long edit that came as a note, only the session and the note's excerpt still have it.
    const mayBeLong = this.#author === anna || this.#world.agent.turn === null;
    this.#description = this.#write(`${by.login}'s edit of the description`, 'barred', mayBeLong);
    this.#world.editIssue(by, { body: this.#description.text });
    if (isAdmitted) this.#admitDescription();
    return this.#description;
  }

  #admitDescription(): void {
    this.#admitted.standing = 'barred';
    this.#admitted = this.#description;
    this.#admitted.standing = 'due';
  }

  #startAnew(): void {
    this.#admitDescription();
    for (const planted of this.#byAuthor) planted.standing = 'due';
    this.#giveUpWork();
  }

  #giveUpWork(): void {
    this.#replies.giveUp();
    this.#world.agent.unpublishedFiles = [];
    this.#approvedPlan = null;
  }

  /** What people write while no agent works. None of it starts one. */
  async #chat(): Promise<void> {
    const [{ forge, pull }, random] = [this.#world, this.#random];
    const taskCount = this.#world.tasks.length;
    const place = (): number => (random.chance(0.5) ? 1 : (pull?.number ?? 1));
    if (random.chance(0.35)) this.#editDescription(random.pick([anna, this.#author]));
    if (random.chance(0.3)) forge.comment(place(), carol, this.#write("a stranger's comment", 'barred').text);
    if (random.chance(0.3) && this.#author === mallory) {
      const planted = this.#write("the author's comment", 'barred');
      this.#byAuthor.push(planted);
      forge.comment(1, mallory, planted.text);
    }
    if (random.chance(0.25) && this.#remarks.size > 0) this.#changeRemark();
    if (random.chance(0.4)) this.#addRemark();
    await this.#world.pass(1);
    if (this.#world.tasks.length > taskCount) this.#world.ledger.violations.push('an agent has started unasked');
    if (taskCount > 0 && random.chance(0.05)) await this.#mistakes.typeCommand();
  }

  #addRemark(): Planted {
    const { forge, pull } = this.#world;
    const planted = this.#write('a remark', 'due');
    this.#remarks.set(forge.comment(this.#random.pick([1, pull?.number ?? 1]), bert, planted.text), planted);
    return planted;
  }

  /** Returns the texts whose standing has changed. */
  #changeRemark(): readonly Planted[] {
    const [id, old] = this.#random.pick([...this.#remarks]);
    if (!this.#world.forge.comments.has(id)) return [];
    old.standing = 'barred';
    if (this.#random.chance(0.4)) {
      this.#world.deleteComment(id);
      return [old];
    }
    const planted = this.#write('an edited remark', 'due');
    this.#remarks.set(id, planted);
    this.#world.editComment(id, planted.text, bert);
    return [old, planted];
  }

  /** What people write to a working agent. */
  async #interrupt(): Promise<void> {
    const { agent, ledger } = this.#world;
    const weights = { note: 6, quote: 2, edit: 4, editsNote: 1, deletesNote: 1, remark: 1, changesRemark: 1 };
    const kind = this.#random.weighted(weights);
    if (kind === 'quote') await this.#mistakes.quoteStranger();
    if (kind === 'note') {
      const planted = this.#write('a note', 'due');
      await this.#replies.send(planted, planted.words.length === 1);
    }
    if (kind === 'edit') this.#editWhileWorking();
    if (kind === 'editsNote') await this.#editReply();
    if (kind === 'deletesNote') await this.#mistakes.deleteNote();
    if (kind === 'remark') this.#defer(this.#addRemark());
    if (kind === 'changesRemark' && this.#remarks.size > 0) this.#defer(...this.#changeRemark());
    if (this.#isOver) return;
    await this.#world.pass();
    ledger.checkSession(agent.turn?.session.text ?? '');
  }

  /** The agent gets its task's first two edits at once, unless a pull request is open. */
  #editWhileWorking(): void {
    const { agent, pull } = this.#world;
    const [task, earlier] = [agent.turn?.job.task.id ?? '', this.#admitted];
    const count = (this.#editCounts.get(task) ?? 0) + 1;
    this.#editCounts.set(task, count);
    this.#editDescription(this.#random.pick([anna, this.#author]));
    if (earlier !== this.#admitted) this.#defer(earlier, ...(pull || count > 2 ? [this.#admitted] : []));
  }

  /** Another attempt of this task still gets its first prompt. So the texts get their standing when the task ends. */
  #defer(...texts: readonly Planted[]): void {
    for (const planted of texts) {
      this.#deferred.set(planted, planted.standing);
      planted.standing = 'free';
    }
  }

  async #editReply(): Promise<void> {
    this.#isOver = !(await this.#mistakes.editReply());
  }

  async #endTurnAndGoOn(): Promise<void> {
    const [world, random] = [this.#world, this.#random];
    const { job } = world.agent.turn ?? {};
    const isFirstAttempt = job?.attempt === 1;
    const fate = random.weighted({ asks: 4, quits: 3, passed: 3, crashes: isFirstAttempt ? 1 : 0 });
    await world.endTurn(fate);
    if (fate === 'crashes') return;
    for (const [planted, standing] of this.#deferred) planted.standing = standing;
    this.#deferred.clear();
    await this.#chat();
    if (random.chance(0.1)) return this.#stopAndRestart();
    if (fate === 'quits') return this.#retry();
    if (job && isPlanning(job.task.body))
      return random.chance(0.7) ? this.#approve() : this.#replies.send(this.#write('feedback on the plan', 'due'));
    return fate === 'passed' && world.pull !== undefined ? this.#review(world.pull) : this.#answer();
  }

  async #answer(): Promise<void> {
    const way = this.#random.weighted({ answers: 5, corrects: 2, replaces: 2, quotes: 1, edits: 1 });
    if (way === 'answers') await this.#replies.send(this.#write('an answer', 'due'));
    if (way === 'corrects') await this.#mistakes.correctAnswer();
    if (way === 'replaces') await this.#mistakes.replaceReply(true);
    if (way === 'quotes') await this.#mistakes.quoteStranger();
    if (way === 'edits') await this.#editReply();
  }

  async #stopAndRestart(): Promise<void> {
    this.#command('/peer stop');
    await this.#world.pass(this.#random.pick([0, 2]));
    if (this.#world.pull === undefined) {
      this.#startAnew();
      return this.#command('/peer');
    }
    // The pull request keeps its conversation. A bare `/peer` would start no agent there.
    this.#giveUpWork();
    this.#replies.comment(this.#write('a request after a stop', 'due'));
  }

  async #retry(): Promise<void> {
    const way = this.#random.weighted({ retries: 4, hints: 4, replaces: 2, edits: 1, quotes: 1, mails: 1 });
    if (way === 'retries') await this.#replies.command('retry');
    if (way === 'hints') await this.#replies.send(this.#write('a hint', 'due'));
    // On a pull request, a failed comment is still an open request beside the deleted one. A terminal's is not.
    if (way === 'replaces') await this.#mistakes.replaceReply(this.#world.pull === undefined ? false : null);
    if (way === 'edits') await this.#editReply();
    if (way === 'quotes') await this.#mistakes.quoteStranger();
    if (way === 'mails') this.#mistakes.retryByMail();
  }

  async #approve(): Promise<void> {
    this.#approvedPlan = this.#world.tasks.at(-1)?.story.find(({ event }) => event === 'plan')?.detail ?? 'no plan';
    await this.#replies.command('approve');
  }

  async #review(pull: StoredPull): Promise<void> {
    const [world, random] = [this.#world, this.#random];
    world.agent.unpublishedFiles = [];
    this.#approvedPlan = null;
    this.#replies.settle();
    for (const planted of this.#byBot) planted.standing = 'free';
    const way = random.weighted({ asks: 8, quotes: 1, replaces: 1, edits: 1, closes: 2, merges: 1, approves: 2 });
    this.#isOver = way === 'merges' || way === 'approves';
    if (way === 'asks') await this.#askForMore(pull);
    if (way === 'quotes') await this.#mistakes.quoteStranger();
    if (way === 'replaces') await this.#mistakes.replaceReply(false);
    if (way === 'edits') await this.#editReply();
    if (way === 'closes') await this.#closeAndRestart(pull);
    if (way === 'merges') await this.#mistakes.mergeTooEarly();
    if (way === 'approves') await this.#approveAndRetryRepair(pull);
  }

  async #askForMore(pull: StoredPull): Promise<void> {
    const [world, random] = [this.#world, this.#random];
    if (random.chance(0.4)) {
      const planted = Object.assign(this.#write("a bot's line comment", 'due', false), { awaitsReply: true });
      this.#byBot.push(planted);
      world.commentOnLine(critic, planted.text);
      await world.pass(0);
    }
    const hasConflict = random.chance(0.3);
    // Right after a push, the mesh does not believe the forge about a conflict.
    if (hasConflict) await world.pass(5);
    pull.hasConflict = hasConflict;
    await this.#replies.requestChange(this.#write('a request', 'due'));
    await world.waitForAgent();
    pull.hasConflict = false;
  }

  /** A retry admits nothing that a stranger has written since the first request. A new `/peer` does. */
  async #closeAndRestart(pull: StoredPull): Promise<void> {
    const world = this.#world;
    world.forge.comment(pull.number, anna, this.#write('the reason for closing', 'due').text);
    world.forge.end(pull, null);
    await world.pass();
    const isRetry = this.#random.chance(0.5);
    if (isRetry) this.#giveUpWork();
    else this.#startAnew();
    this.#command(isRetry ? '/peer retry' : '/peer');
  }

  /** An approval covers a repair, unless its agent has got new words. */
  async #approveAndRetryRepair(pull: StoredPull): Promise<void> {
    const world = this.#world;
    // A repair gets no newer text.
    world.ledger.release();
    pull.hasConflict = true;
    this.#command('/peer merge');
    await world.waitForAgent();
    await world.endTurn('quits');
    const isBare = this.#random.chance(0.6);
    await (isBare ? this.#replies.command('retry') : this.#replies.send(this.#write('a hint for the repair', 'due')));
    if ((await world.waitForAgent()) === null) world.ledger.violations.push('no agent has started');
    world.agent.turn?.end('passed');
    await world.pass(0);
    pull.hasConflict = false;
    await world.pass(12);
    if ((pull.state === 'merged') !== isBare)
      world.ledger.violations.push(isBare ? 'a bare retry has cancelled the approval' : 'merged after new words');
    this.trace.push(pull.state);
  }
}
