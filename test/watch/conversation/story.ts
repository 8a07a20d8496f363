/** Generates the conversation of one issue. Anna and Bert have write access. Mallory may be the author, and Carol passes by. */
import type { Account } from '../../../src/forge/tracker.ts';
import { isPlanning } from '../../../src/protocol/task/source.ts';
import { Random } from '../../sim/random.ts';
import { anna, bert, carol, mallory } from '../week/forge.ts';
import type { Planted, Standing } from './ledger.ts';
import { inWorld, type World, type WorldOptions } from './world.ts';

export const simulateConversation = (seed: number, options?: WorldOptions): Promise<World> =>
  inWorld(async (world) => {
    await new Story(world, new Random(seed)).live().catch(world.onBug);
    return world;
  }, options);

class Story {
  readonly #world: World;
  readonly #random: Random;
  readonly #author: Account;
  /** The description on the forge, and the one that agents must get. */
  #description: Planted;
  #admitted: Planted;
  readonly #remarks = new Map<number, Planted>();
  readonly #requests: Planted[] = [];
  readonly #outdated: Planted[] = [];
  readonly #byAuthor: Planted[] = [];
  readonly #byTerminal: Planted[] = [];
  readonly #editedTasks = new Set<string>();
  #approvedPlan: string | null = null;

  constructor(world: World, random: Random) {
    this.#world = world;
    this.#random = random;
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
    for (let turns = random.whole(3, 8); world.ledger.violations.length === 0; turns -= 1) {
      const session = await world.waitForAgent();
      if (session === null) return void world.ledger.violations.push('no agent has started');
      if (!session.includes(this.#approvedPlan ?? '')) world.ledger.violations.push('unheard: the approved plan');
      if (turns === 0) return;
      if (random.chance(0.4)) await this.#interrupt();
      if (random.chance(0.1)) await world.restartPoller();
      world.agent.losesSession = random.chance(0.25);
      await this.#endTurnAndGoOn();
    }
  }

  #write(what: string, standing: Standing, mayBeLong = true): Planted {
    const logLength = mayBeLong && this.#random.chance(0.2) ? this.#random.magnitude(2_500, 22_000) : 0;
    const planted = this.#world.ledger.plant(what, standing, logLength);
    this.#world.tell(`>> ${what}: ${planted.words[0]}, ${standing}, ${planted.text.length} characters`);
    return planted;
  }

  #writeRequest(what: string): Planted {
    const planted = this.#write(what, 'due');
    planted.awaitsReply = this.#world.pull !== undefined;
    this.#requests.push(planted);
    return planted;
  }

  #request(what: string, place = this.#world.pull?.number ?? 1): Planted {
    const planted = this.#writeRequest(what);
    this.#world.forge.comment(place, anna, `/peer ${planted.text}`);
    return planted;
  }

  #command(text: string): void {
    this.#world.tell(`>> ${text}`);
    this.#world.forge.comment(this.#world.pull?.number ?? 1, anna, text);
  }

  async #type(what: string, mayBeLong = true): Promise<Planted> {
    const planted = this.#write(`${what} in a terminal`, 'due', mayBeLong);
    this.#byTerminal.push(planted);
    await this.#world.useTerminal({ answer: planted.text });
    return planted;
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
    for (const planted of this.#byTerminal) planted.standing = 'free';
    this.#world.agent.unpublishedFiles = [];
    this.#approvedPlan = null;
  }

  /** What people write while no agent works. None of it starts one. */
  async #chat(): Promise<void> {
    const [{ forge, pull }, random] = [this.#world, this.#random];
    const taskCount = this.#world.tasks.length;
    const place = (): number => random.pick([1, pull?.number ?? 1]);
    if (random.chance(0.35)) this.#editDescription(random.pick([anna, this.#author]));
    if (random.chance(0.3)) forge.comment(place(), carol, this.#write("a stranger's comment", 'barred').text);
    if (random.chance(0.3) && this.#author === mallory) {
      const planted = this.#write("the author's comment", 'barred');
      this.#byAuthor.push(planted);
      forge.comment(1, mallory, planted.text);
    }
    if (random.chance(0.25) && this.#remarks.size > 0) this.#changeRemark();
    if (random.chance(0.4)) {
      const planted = this.#write('a remark', 'due');
      this.#remarks.set(forge.comment(place(), bert, planted.text), planted);
    }
    await this.#world.pass(1);
    if (this.#world.tasks.length > taskCount) this.#world.ledger.violations.push('an agent has started unasked');
  }

  #changeRemark(): void {
    const { forge } = this.#world;
    const [id, old] = this.#random.pick([...this.#remarks]);
    const comment = forge.comments.get(id);
    if (comment === undefined) return;
    old.standing = 'barred';
    if (this.#random.chance(0.4)) return forge.deleteComment(comment, bert);
    const planted = this.#write('an edited remark', 'due');
    this.#remarks.set(id, planted);
    forge.editComment(comment, bert, planted.text);
  }

  /** What people write to a working agent. */
  async #interrupt(): Promise<void> {
    const { agent, pull, ledger } = this.#world;
    const task = agent.turn?.job.task.id ?? '';
    const kind = this.#random.weighted({ comment: 2, terminal: 1, edit: pull || this.#editedTasks.has(task) ? 0 : 2 });
    if (kind === 'edit') this.#editedTasks.add(task);
    const earlier = this.#admitted;
    // A comment on the pull request reaches only a follow-up at once, and otherwise the next agent.
    const place = agent.turn?.job.task.body.source.type === 'pull' ? pull?.number : 1;
    const planted =
      kind === 'edit'
        ? this.#editDescription(this.#random.pick([anna, this.#author]))
        : kind === 'comment'
          ? this.#request('a note', place)
          : await this.#type('a note', false);
    if (earlier !== this.#admitted) {
      // Another attempt of this task gets its first text, and then the note.
      earlier.standing = 'free';
      this.#outdated.push(earlier);
    }
    await this.#world.pass();
    ledger.checkSession(agent.turn?.session.text ?? '', [planted]);
  }

  async #endTurnAndGoOn(): Promise<void> {
    const world = this.#world;
    const { job } = world.agent.turn ?? {};
    const isFirstAttempt = job?.attempt === 1;
    const fate = this.#random.weighted({ asks: 4, quits: 3, passed: 3, crashes: isFirstAttempt ? 1 : 0 });
    await world.endTurn(fate);
    if (fate === 'crashes') return;
    for (const planted of this.#outdated) planted.standing = 'barred';
    await this.#chat();
    if (world.pull === undefined && this.#random.chance(0.1)) return this.#stopAndRestart();
    if (fate === 'quits') return this.#retry();
    if (job && isPlanning(job.task.body) && this.#random.chance(0.7)) return this.#approve();
    if (fate === 'passed' && world.pull !== undefined) return this.#askForMore();
    if (this.#random.chance(0.35)) await this.#type('an answer');
    else this.#request('an answer');
  }

  async #stopAndRestart(): Promise<void> {
    this.#command('/peer stop');
    await this.#world.pass(this.#random.pick([0, 2]));
    this.#startAnew();
    this.#command('/peer');
  }

  async #retry(): Promise<void> {
    const way = this.#random.pick(['bare comment', 'comment', 'bare terminal', 'terminal']);
    if (way === 'bare comment') this.#command('/peer retry');
    if (way === 'comment') this.#request('a hint');
    if (way === 'bare terminal') await this.#world.useTerminal({});
    if (way === 'terminal') await this.#type('a hint');
  }

  async #approve(): Promise<void> {
    this.#approvedPlan = this.#world.tasks.at(-1)?.story.find(({ event }) => event === 'plan')?.detail ?? 'no plan';
    if (this.#random.chance(0.5)) this.#command('/peer approve');
    else await this.#world.useTerminal({ approve: true });
  }

  async #askForMore(): Promise<void> {
    const world = this.#world;
    const { forge, pull } = world;
    world.agent.unpublishedFiles = [];
    this.#approvedPlan = null;
    for (const request of this.#requests) request.awaitsReply = false;
    const way = this.#random.pick(['comment', 'issue', 'review', 'line', 'terminal', 'close']);
    if (way === 'comment') this.#request('a request');
    if (way === 'issue') this.#request('a request on the issue', 1);
    if (way === 'review') world.review(anna, this.#writeRequest('a review').text);
    if (way === 'line') world.commentOnLine(anna, this.#writeRequest('a line comment').text);
    if (way === 'terminal') await this.#type('a request');
    if (way !== 'close' || pull === undefined) return;
    forge.comment(pull.number, anna, this.#write('the reason for closing', 'due').text);
    forge.end(pull, null);
    await world.pass();
    this.#startAnew();
    this.#command('/peer');
  }
}
