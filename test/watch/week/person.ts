import type { Review } from '../../../src/forge/reviews.ts';
import { ControlError } from '../../../src/peer/control/errors.ts';
import { tasksJson } from '../../../src/peer/control/json.ts';
import { retryTask } from '../../../src/peer/control/tasks/retry.ts';
import type { PeerService } from '../../../src/peer/service.ts';
import { parseIssueKey } from '../../../src/protocol/values/task-key.ts';
import { piecesOfWork } from '../../../src/view/work.ts';
import type { Random } from '../../sim/random.ts';
import type { Consent } from './consent.ts';
import { anna, type MemoryForge, meshAccount, type StoredIssue, type StoredPull } from './forge.ts';

/** Something that Anna has asked for. Its text has a word of its own, such as `wish7`. */
export interface Wish {
  readonly word: string;
  readonly issue: number;
  /** Matches a comment of the mesh that is about it. */
  readonly reference: RegExp;
  readonly at: number;
  isWithdrawn: boolean;
}

type Deed = () => void | Promise<void>;

/** Anna uses the mesh as people do: at any moment, and without reading the manual. */
export class Person {
  readonly wishes: Wish[] = [];
  /** How often she has put the label on an issue again. That may start a second piece of work. */
  readonly repeats = new Map<number, number>();
  /** The issues whose work she has stopped, and when. What she writes there is for people, until she gives a command again. */
  readonly #stopped = new Map<number, number>();
  /** When she last said yes, by issue. */
  readonly #consents = new Map<number, number>();
  /** When she last wrote `/peer`, put the label on or approved, by issue. She then waits for a fresh verdict. */
  readonly askedAt = new Map<number, number>();
  readonly #consent: Consent;
  readonly #forge: MemoryForge;
  readonly #service: PeerService;
  readonly #random: Random;
  readonly #tell: (line: string) => void;

  constructor(
    forge: MemoryForge,
    consent: Consent,
    service: PeerService,
    random: Random,
    tell: (line: string) => void,
  ) {
    this.#forge = forge;
    this.#consent = consent;
    this.#service = service;
    this.#random = random;
    this.#tell = (line) => tell(`Anna ${line}`);
  }

  async act(): Promise<void> {
    const issues = [...this.#forge.issues.values()].filter(({ state }) => state === 'open');
    const pulls = this.#forge.openPulls();
    const deeds: (readonly [weight: number, Deed])[] = [
      [issues.length < 2 ? 12 : 1, () => this.#file()],
      [this.#forge.main.isBroken ? 8 : 3, () => this.#pushToMain()],
      ...(issues.length > 0 ? this.#deedsOnIssue(this.#random.pick(issues)) : []),
      ...(pulls.length > 0 ? this.#deedsOnPull(this.#random.pick(pulls)) : []),
    ];
    await this.#random.pick(deeds.flatMap(([weight, deed]) => Array<Deed>(weight).fill(deed)))();
  }

  approveAll(): void {
    for (const pull of this.#forge.openPulls()) {
      this.#review(pull, 'approved');
      if (this.#forge.isTokenShared || this.#random.chance(0.5)) this.#sayMerge(pull);
    }
  }

  findObjection({ issue, openedAt }: StoredPull, heard: ReadonlySet<string>): string | null {
    if ((this.#stopped.get(issue) ?? 0) > openedAt + 1_000) return 'Anna has stopped it';
    // With two pull requests for one issue, a wish may be about the other one.
    if (this.repeats.get(issue) !== 0) return null;
    const since = Math.max(openedAt + 1_000, this.#consents.get(issue) ?? 0);
    const isRefused = ({ reference }: Wish): boolean =>
      this.#forge.commentsOn(issue).some(({ body }) => reference.test(body) && body.includes('has started nothing'));
    const wish = this.wishes.find(
      (one) => one.issue === issue && one.at >= since && !one.isWithdrawn && !heard.has(one.word) && !isRefused(one),
    );
    return wish === undefined ? null : `${wish.word} waits`;
  }

  #pushToMain(): void {
    const { isBroken, version } = this.#forge.main;
    this.#tell('pushes to main');
    this.#forge.moveMain({
      isBroken: !isBroken && this.#random.chance(0.6),
      version: version + Number(this.#random.chance(0.3)),
    });
  }

  #deedsOnIssue(issue: StoredIssue): (readonly [number, Deed])[] {
    const { number } = issue;
    return [
      [6, () => this.#request(number, number, '/peer add')],
      [issue.label === 'peer' ? 0 : 4, () => this.#request(number, number, '> The plan\n/peer approve\n\nMind')],
      [1, () => void this.#say(number, number, '/peer')],
      [1, () => this.#stop(number, number)],
      [1, () => this.#toggleLabel(issue)],
      [1, () => this.#closeIssue(issue)],
      [3, () => this.#answerOnPage(number)],
      [1, () => this.#remark(number)],
    ];
  }

  #deedsOnPull(pull: StoredPull): (readonly [number, Deed])[] {
    const { number, issue } = pull;
    return [
      [4, () => this.#request(issue, number, '/peer add')],
      [3, () => this.#review(pull, 'changes-requested', 'Please add')],
      [5, () => this.#review(pull, 'approved')],
      [1, () => this.#review(pull, 'approved', 'Good.\n\n/peer add')],
      [3, () => this.#commentOnLine(pull)],
      [3, () => this.#push(pull)],
      [this.#forge.canMerge(pull) ? 3 : 0, () => this.#end(pull, 'merges')],
      [1, () => this.#end(pull, this.#random.pick(['closes', 'deletes', 'deletes the branch of']))],
      [2, () => this.#stop(issue, number)],
      [1, () => void this.#say(issue, number, '/peer')],
      [this.#forge.canMerge(pull) ? 1 : 0, () => this.#askAndMerge(pull)],
      [1, () => this.#editDescription(pull)],
      [7, () => this.#sayMerge(pull)],
      [3, () => this.#remark(number)],
      [1, () => this.#toggleHold(pull)],
      [1, () => this.#updateBranch(pull)],
      [4, () => this.#changeRequest(pull, this.#random.pick(['edits', 'deletes']))],
    ];
  }

  #file(): void {
    const label = this.#random.chance(0.15) ? 'peer:plan' : 'peer';
    const issue = { number: this.#forge.nextNumber(), state: 'open', isLabelled: false, label, closer: null } as const;
    this.#forge.issues.set(issue.number, issue);
    this.#toggleLabel(issue);
  }

  #toggleLabel(issue: StoredIssue): void {
    const { number, isLabelled, label } = issue;
    this.#tell(`${isLabelled ? 'removes' : 'adds'} the label ${label} on #${number}`);
    // Once the plan has become a pull request, removing its label only tidies up.
    const hasPull = this.#forge.openPulls().some((pull) => pull.issue === number);
    const isTidying = label === 'peer:plan' && hasPull && this.repeats.get(number) === 0;
    if (isLabelled && !isTidying) this.#callOff(number);
    if (!isLabelled) {
      this.#stopped.delete(number);
      this.askedAt.set(number, Date.now());
      this.repeats.set(number, (this.repeats.get(number) ?? -1) + 1);
    }
    this.#forge.setLabel(issue, !isLabelled);
  }

  #closeIssue(issue: StoredIssue): void {
    this.#tell(`closes #${issue.number}`);
    this.#callOff(issue.number);
    this.#forge.closeIssue(issue, null);
  }

  #stop(issue: number, place: number): void {
    this.#say(issue, place, '/peer stop');
    this.#callOff(issue);
  }

  #callOff(issue: number): void {
    this.#stopped.set(issue, Date.now());
    this.#withdraw((wish) => wish.issue === issue);
  }

  #withdraw(applies: (wish: Wish) => boolean): void {
    for (const wish of this.wishes.filter(applies)) wish.isWithdrawn = true;
  }

  #say(issue: number, place: number, body: string): number {
    this.#stopped.delete(issue);
    this.askedAt.set(issue, Date.now());
    return this.#post(place, body);
  }

  #post(place: number, body: string): number {
    const id = this.#forge.comment(place, anna, body);
    this.#tell(`writes ${id} on #${place}: ${body}`);
    return id;
  }

  #askAndMerge(pull: StoredPull): void {
    this.#commentOnLine(pull);
    this.#end(pull, 'merges');
  }

  #remark(place: number): void {
    this.#post(place, 'Wait, I want to look at it again.');
  }

  #sayMerge(pull: StoredPull): void {
    this.#consent.note(this.#post(pull.number, '/peer merge'), pull);
    this.#consents.set(pull.issue, Date.now());
  }

  #toggleHold(pull: StoredPull): void {
    pull.labels = pull.labels.length > 0 ? [] : ['do-not-merge'];
    this.#tell(`leaves #${pull.number} with the labels: ${pull.labels}`);
  }

  #updateBranch({ number, branch, head, hasConflict }: StoredPull): void {
    if (hasConflict) return;
    const { quality, calls, renames } = head;
    const commit = Object.assign(this.#forge.commit(head, quality), { calls, renames, isCleanMerge: true });
    this.#tell(`merges main into #${number}: ${commit.id.slice(0, 7)}`);
    this.#forge.push(branch, commit);
  }

  /** She changes her last request on the pull request, unless the mesh has replied to it. */
  #changeRequest(pull: StoredPull, how: 'edits' | 'deletes'): void {
    const { comments, now } = this.#forge;
    const conversation = this.#forge.commentsOn(pull.number);
    const posts = [...conversation.filter(({ by }) => by === anna), ...pull.lineComments];
    const post = posts
      .filter(({ body }) => /wish\d+/.test(body))
      .sort((a, b) => a.id - b.id)
      .at(-1);
    const wish = this.wishes.find(({ word }) => post?.body.match(/wish\d+/)?.[0] === word);
    if (post === undefined || wish === undefined) return;
    const hasReply =
      conversation.some(({ by, body }) => by === meshAccount && wish.reference.test(body)) ||
      conversation.some(({ body }) => body.includes(`issuecomment-${post.id})`)) ||
      ('thread' in post && pull.lineComments.some(({ thread, id }) => thread === post.thread && id > post.id));
    if (hasReply) return;
    const body = post.body.replace(wish.word, this.#nextWord());
    this.#tell(`${how} ${post.id} on #${pull.number}${how === 'edits' ? `: ${body}` : ''}`);
    if (how === 'edits') {
      const place = 'thread' in post ? `${post.position}\\b` : `issuecomment-${post.id}\\)`;
      this.#wish(pull.issue, `not carried out[^]*${place}`).isWithdrawn ||= wish.isWithdrawn;
    }
    wish.isWithdrawn = true;
    const changed = <Post>(one: Post): Post[] => (how === 'edits' ? [{ ...one, body, editedAt: now() }] : []);
    if ('thread' in post) pull.lineComments = pull.lineComments.flatMap((one) => (one === post ? changed(one) : one));
    else {
      comments.delete(post.id);
      for (const comment of changed(post)) comments.set(post.id, comment);
    }
  }

  #nextWord = (): string => `wish${this.wishes.length + 1}`;

  #wish(issue: number, reference: string): Wish {
    const wish = {
      word: this.#nextWord(),
      issue,
      at: Date.now(),
      reference: new RegExp(reference),
      isWithdrawn: this.#stopped.has(issue),
    };
    this.wishes.push(wish);
    return wish;
  }

  #request(issue: number, place: number, words: string): void {
    this.#wish(issue, `issuecomment-${this.#say(issue, place, `${words} ${this.#nextWord()} please`)}\\)`);
  }

  /** An approval withdraws what the reviewer's earlier reviews asked for, unless that was a command. */
  #review(pull: StoredPull, wanted: Review['verdict'], words?: string): void {
    const verdict = this.#forge.isTokenShared ? 'commented' : wanted;
    if (verdict === 'commented' && words === undefined) return;
    const [id, body] = [this.#forge.nextId(), words === undefined ? '' : `${words} ${this.#nextWord()}`];
    this.#tell(`reviews #${pull.number} (${id}, ${verdict}): ${body}`);
    const earlier = pull.reviews.filter((review) => verdict === 'approved' && review.verdict === 'changes-requested');
    this.#withdraw(({ word }) => earlier.some((review) => review.body.endsWith(word)));
    if (body.includes('/peer')) this.#stopped.delete(pull.issue);
    if (body.includes('/peer') || verdict === 'approved') this.askedAt.set(pull.issue, Date.now());
    if (words !== undefined) this.#wish(pull.issue, `pullrequestreview-${id}\\)`);
    pull.reviews.push({ id, by: anna.login, body, at: this.#forge.now(), verdict, commit: pull.head.id });
    this.#consent.note(id, pull);
    if (verdict === 'approved') this.#consents.set(pull.issue, Date.now());
  }

  #commentOnLine({ number, issue, lineComments }: StoredPull): void {
    const [id, at, body] = [this.#forge.nextId(), this.#forge.now(), `Rename it to ${this.#nextWord()}`];
    const thread = lineComments.length > 0 && this.#random.chance(0.4) ? this.#random.pick(lineComments).thread : id;
    const position = `line ${thread}`;
    this.#tell(`writes ${id} on ${position} of #${number}: ${body}`);
    lineComments.push({ id, thread, by: anna.login, body, at, editedAt: at, path: 'a.ts', position, hunk: '+a' });
    this.#wish(issue, `${position}\\b`);
  }

  #push({ number, branch, head }: StoredPull): void {
    const commit = this.#forge.commit(head, this.#random.chance(0.8) ? 'passed' : 'failed');
    this.#tell(`pushes ${commit.id.slice(0, 7)} to #${number}`);
    this.#forge.push(branch, commit);
  }

  #editDescription(pull: StoredPull): void {
    this.#tell(`adds a line to the description of #${pull.number}`);
    pull.body += '\r\n\r\nA note by Anna.';
  }

  /** To delete a pull request is to throw its work away, with what was asked of it. */
  #end(pull: StoredPull, how: 'merges' | 'closes' | 'deletes' | 'deletes the branch of'): void {
    this.#tell(`${how} #${pull.number}`);
    this.#forge.end(pull, how === 'merges' ? anna : null);
    if (how === 'deletes the branch of') this.#forge.branches.delete(pull.branch);
    if (how !== 'deletes') return;
    pull.isDeleted = true;
    for (const { id } of this.#forge.commentsOn(pull.number)) this.#forge.comments.delete(id);
    this.#withdraw(({ issue }) => issue === pull.issue);
  }

  /** A refusal is an answer too: she sees it at once. */
  async #answerOnPage(issue: number): Promise<void> {
    const view = this.#service.view();
    const work = piecesOfWork(tasksJson(view)).findLast(({ origin }) => parseIssueKey(origin.key)?.number === issue);
    const task = work && view.task(work.current.id);
    if (!task) return;
    const wish = this.#wish(issue, `not carried out[^]*${this.#nextWord()}\\b`);
    const answer = `Add ${wish.word}`;
    this.#tell(`answers #${issue} on the page: ${answer}`);
    const { reply } = await retryTask(this.#service, task, { answer, allowWorkflows: false }).catch(
      (error: unknown) => {
        if (error instanceof ControlError) return { reply: { type: 'refused' } };
        throw error;
      },
    );
    if (reply.type !== 'refused') return;
    this.#tell(`sees that ${wish.word} is refused`);
    wish.isWithdrawn = true;
  }
}
