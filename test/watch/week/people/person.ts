import type { Review } from '../../../../src/forge/reviews.ts';
import type { Comment } from '../../../../src/forge/tracker.ts';
import { ControlError } from '../../../../src/peer/control/errors.ts';
import { tasksJson } from '../../../../src/peer/control/json.ts';
import type { PeerService } from '../../../../src/peer/service.ts';
import { parseIssueKey } from '../../../../src/protocol/values/task-key.ts';
import { piecesOfWork } from '../../../../src/view/work.ts';
import type { Random } from '../../../sim/random.ts';
import { anna, type Commit, type MemoryForge, meshAccount, type StoredIssue, type StoredPull } from '../forge.ts';
import type { Settings } from '../settings.ts';
import { typeReply } from '../terminal.ts';
import { type Deeds, onOneOf } from './choice.ts';
import type { Consent } from './consent.ts';
import { asEmail, ownWordsOf } from './email.ts';

/** Something that Anna has asked for. Its text has a word of its own, such as `wish7`. */
export interface Wish {
  readonly word: string;
  readonly issue: number;
  /** Matches a comment of the mesh that is about it. */
  readonly reference: RegExp;
  readonly at: number;
  /** Set on somebody else's pull request, while only a review has asked the mesh to work there. */
  readonly isUnfollowed?: boolean;
  isWithdrawn: boolean;
}

interface Surroundings {
  readonly forge: MemoryForge;
  readonly consent: Consent;
  readonly service: PeerService;
  readonly settings: Settings;
  readonly random: Random;
  readonly tell: (number: number, line: string) => void;
}

const requestWords = { request: '/peer add', approval: '> The plan\n/peer approve\n\nMind' };

/** Anna uses the mesh as people do: at any moment, and without reading the manual. */
export class Person {
  readonly wishes: Wish[] = [];
  /** How often she has put the label on an issue again. That may start a second piece of work. */
  readonly repeats = new Map<number, number>();
  /** The issues whose work she has stopped, and when. What she writes there is for people, until she gives a command again. */
  readonly #stopped = new Map<number, number>();
  /** The issues on which she has deleted a command. It counts only if the mesh has seen it. */
  readonly #doubtful = new Set<number>();
  /** The issues that she has filed with the label `peer:plan`. */
  readonly #planned = new Set<number>();
  /** Where she has given a command. On somebody else's pull request, her reviews are for its author until then. */
  readonly commanded = new Set<number>();
  /** Where a comment or a label has asked for work since the last stop. */
  readonly #followed = new Set<number>();
  /** When she last said yes, by issue. */
  readonly #consents = new Map<number, number>();
  /** When she last wrote `/peer`, put the label on or approved, by issue. She then waits for a fresh verdict. */
  readonly askedAt = new Map<number, number>();
  /** Hears whenever she asks for work on an issue, or approves its pull request. */
  onAct: (issue: number) => void = () => {};
  readonly #consent: Consent;
  readonly #forge: MemoryForge;
  readonly #service: PeerService;
  readonly #settings: Settings;
  readonly #random: Random;
  readonly #tell: (number: number, line: string) => void;

  constructor({ forge, consent, service, settings, random, tell }: Surroundings) {
    this.#forge = forge;
    this.#consent = consent;
    this.#service = service;
    this.#settings = settings;
    this.#random = random;
    this.#tell = (number, line) => tell(number, `Anna ${line}`);
  }

  listDeeds(random: Random): Deeds {
    const forge = this.#forge;
    const issues = forge.openIssues();
    const recent = issues.filter(({ author, openedAt }) => author === anna && openedAt >= this.#consent.since);
    const label = random.fork('label').chance(0.15) ? 'peer:plan' : 'peer';
    const [isBroken, renames] = [random.fork('breaks').chance(0.6), random.fork('renames').chance(0.3)];
    return {
      file: [recent.length < 2 ? 12 : 1, () => this.file(label)],
      'push to main': [forge.main.isBroken ? 8 : 3, () => this.pushToMain(isBroken && !forge.main.isBroken, renames)],
      ...onOneOf(random, issues, (issue) => ({
        'file a blocked issue': [this.#settings.hasBlockers ? 6 : 0, () => this.file(label, issue.number)],
        ...this.#deedsOnIssue(issue),
      })),
      ...onOneOf(random, forge.openPulls(), (pull) => this.#deedsOnPull(pull, random)),
    };
  }

  approveAll(): void {
    for (const pull of this.#forge.openPulls()) {
      this.review(pull, 'approved');
      if (this.#forge.isTokenShared || this.#random.fork(`approve ${pull.number}`).chance(0.5)) this.sayMerge(pull);
    }
  }

  findObjection(pull: StoredPull, heard: ReadonlySet<string>): string | null {
    const { issue, openedAt } = pull;
    const isStopped = !this.#doubtful.has(issue) && (this.#stopped.get(issue) ?? 0) > openedAt + 1_000;
    // A `/peer merge` after the stop is a new wish.
    if (isStopped && !this.#consent.hasMergeCommand(pull)) return 'Anna has stopped it';
    // With two pull requests for one issue, a wish may be about the other one.
    if (this.repeats.get(issue)) return null;
    const since = Math.max(openedAt + 1_000, this.#consents.get(issue) ?? 0);
    const isRefused = ({ reference }: Wish): boolean =>
      this.#forge.commentsOn(issue).some(({ body }) => reference.test(body) && body.includes('did not start work'));
    const wish = this.wishes.find(
      (one) => one.issue === issue && one.at >= since && !one.isWithdrawn && !heard.has(one.word) && !isRefused(one),
    );
    return wish === undefined ? null : `${wish.word} waits`;
  }

  pushToMain(isBroken: boolean, renames = false): void {
    this.#tell(0, 'pushes to main');
    this.#forge.moveMain({ isBroken, version: this.#forge.main.version + Number(renames) });
  }

  /** Her commit on main conflicts with every open pull request. */
  pushConflict(): void {
    this.pushToMain(false);
    for (const pull of this.#forge.openPulls()) pull.hasConflict = true;
  }

  #deedsOnIssue(issue: StoredIssue): Deeds {
    const { number, labels } = issue;
    const isPlanned = this.#planned.has(number);
    return {
      request: [6, () => this.request(number)],
      'approve the plan': [isPlanned || labels.includes('peer:plan') ? 4 : 0, () => this.request(number, 'approval')],
      resume: [1, () => this.say(number, '/peer')],
      stop: [1, () => this.stop(number)],
      'toggle the label': [1, () => this.toggleLabel(number, isPlanned ? 'peer:plan' : 'peer')],
      'toggle peer:plan': [
        this.#settings.hasSecondLabel && !isPlanned ? 4 : 0,
        () => this.toggleLabel(number, 'peer:plan'),
      ],
      close: [this.#settings.hasBlockers ? 3 : 1, () => this.#closeIssue(issue)],
      'answer on the page': [3, () => this.answerOnPage(number)],
      remark: [1, () => this.remark(number)],
      'delete a command': this.#deletionOn(number),
    };
  }

  #deedsOnPull(pull: StoredPull, random: Random): Deeds {
    const { number, author, lineComments } = pull;
    const isMergeable = this.#forge.canMerge(pull);
    const details = random.fork('details');
    const thread = lineComments.findLast(({ body }) => !body.includes('<!--'))?.thread;
    return {
      'request a change': [4, () => this.request(number)],
      'review with a request': [3, () => this.review(pull, 'changes-requested', 'Please add')],
      approve: [5, () => this.review(pull, 'approved')],
      'approve with a request': [1, () => this.review(pull, 'approved', 'Good.\n\n/peer add')],
      'comment on a line': [3, () => this.commentOnLine(pull, details.chance(0.4) ? thread : undefined)],
      push: [3, () => this.push(pull, details.chance(0.8) ? 'passed' : 'failed')],
      merge: [isMergeable ? 3 : 0, () => this.end(pull, 'merges')],
      end: [1, () => this.end(pull, details.pick(['closes', 'deletes', 'deletes the branch of']))],
      'stop there': [2, () => this.stop(number)],
      'resume there': [author === null ? 1 : 4, () => this.say(number, '/peer')],
      'toggle the label there': [author === null ? 0 : 8, () => this.toggleLabel(number, 'peer')],
      'ask and merge': [Number(isMergeable), () => this.#askAndMerge(pull)],
      'edit the description': [1, () => this.#editDescription(pull)],
      'say merge': [7, () => this.sayMerge(pull)],
      'remark there': [3, () => this.remark(number)],
      'toggle a hold': [1, () => this.#toggleHold(pull)],
      'update the branch': [1, () => this.#updateBranch(pull)],
      'change a request': [4, () => this.#changeRequest(pull, details.pick(['edits', 'deletes']))],
      'delete a command there': this.#deletionOn(number),
    };
  }

  file(label = 'peer', blocker?: number): number {
    const number = this.#forge.openIssue(anna);
    if (label === 'peer:plan') this.#planned.add(number);
    if (blocker !== undefined) {
      this.#forge.issues.get(number)?.blockedBy.push(blocker);
      this.#tell(number, `opens #${number}, which is blocked by #${blocker}`);
    }
    this.toggleLabel(number, label);
    this.repeats.set(number, 0);
    return number;
  }

  toggleLabel(number: number, label: string): void {
    const forge = this.#forge;
    const isLabelled = forge.hasLabel(number, label);
    this.#tell(number, `${isLabelled ? 'removes' : 'adds'} the label ${label} on #${number}`);
    // Once the plan has become a pull request, or while the other label stays, removing its label only tidies up.
    const hasPull = forge.openPulls().some((pull) => pull.issue === number);
    const isTidying = label === 'peer:plan' && (hasPull || forge.hasLabel(number, 'peer'));
    if (isLabelled && !isTidying) this.#callOff(number);
    // She may have asked for a second plan, which the removal does stop.
    if (isLabelled && isTidying && this.repeats.get(number) !== 0) this.#withdraw(({ issue }) => issue === number);
    if (!isLabelled) {
      // The plan label resumes nothing.
      if (label === 'peer' || !hasPull) this.#ask(number);
      this.repeats.set(number, (this.repeats.get(number) ?? 0) + 1);
    }
    forge.setLabel(number, label, !isLabelled, anna);
  }

  #closeIssue(issue: StoredIssue): void {
    this.#tell(issue.number, `closes #${issue.number}`);
    this.#callOff(issue.number);
    this.#forge.closeIssue(issue, anna);
  }

  stop(place: number): void {
    this.say(place, '/peer stop');
    this.#callOff(this.#forge.timelineOf(place));
  }

  #callOff(issue: number): void {
    this.#stopped.set(issue, this.#forge.exactNow());
    this.#doubtful.delete(issue);
    this.#followed.delete(issue);
    this.#withdraw((wish) => wish.issue === issue);
  }

  #ask(issue: number, isInReview = false): void {
    if (!isInReview) this.#followed.add(issue);
    this.#stopped.delete(issue);
    this.commanded.add(issue);
    this.onAct(issue);
    this.askedAt.set(issue, this.#forge.exactNow());
  }

  /** She deletes her last command in that place. */
  #deletionOn(place: number): Deeds[string] {
    const isCommand = ({ by, body }: Comment): boolean => by === anna && /^\/peer/m.test(ownWordsOf(body));
    const comment = this.#forge.commentsOn(place).findLast(isCommand);
    if (comment === undefined || !this.#settings.hasDeletions) return [0, () => {}];
    const deed = (): void => {
      const issue = this.#forge.timelineOf(place);
      this.#tell(place, `deletes ${comment.id} on #${place}`);
      this.#forge.deleteComment(comment, anna);
      this.#withdraw(({ word }) => comment.body.includes(`${word} `));
      this.#doubtful.add(issue);
      this.#followed.delete(issue);
    };
    return [10, deed];
  }

  #withdraw(applies: (wish: Wish) => boolean): void {
    for (const wish of this.wishes.filter(applies)) wish.isWithdrawn = true;
  }

  say(place: number, words: string): number {
    this.#ask(this.#forge.timelineOf(place));
    return this.#post(place, words);
  }

  #post(place: number, words: string): number {
    const { hasEmails, hasBareEmails } = this.#settings;
    const random = this.#random.fork(`e-mail ${performance.now()}`);
    const isEmail = (/^\/peer( stop| merge)?$/.test(words) ? hasBareEmails : hasEmails) && random.chance(0.6);
    const id = this.#forge.comment(place, anna, isEmail ? asEmail(words, random.whole(0, 9)) : words);
    this.#tell(place, `writes ${id} on #${place}${isEmail ? ' by e-mail' : ''}: ${words}`);
    return id;
  }

  #askAndMerge(pull: StoredPull): void {
    this.commentOnLine(pull);
    this.end(pull, 'merges');
  }

  remark(place: number, words = 'Wait, I want to look at it again.'): void {
    this.#post(place, words);
  }

  sayMerge(pull: StoredPull): void {
    this.#consent.note(this.#post(pull.number, '/peer merge'), pull);
    this.#consents.set(pull.issue, this.#forge.exactNow());
    this.onAct(pull.issue);
  }

  #toggleHold(pull: StoredPull): void {
    const isHeld = pull.labels.includes('do-not-merge');
    this.#tell(pull.number, `${isHeld ? 'removes' : 'adds'} the label do-not-merge on #${pull.number}`);
    this.#forge.setLabel(pull.number, 'do-not-merge', !isHeld, anna);
  }

  #updateBranch({ number, branch, head, hasConflict }: StoredPull): void {
    if (hasConflict) return;
    const { quality, calls, renames, files } = head;
    const commit = Object.assign(this.#forge.commit(head, quality), { calls, renames, files, isCleanMerge: true });
    this.#tell(number, `merges main into #${number}: ${commit.id.slice(0, 7)}`);
    this.#forge.push(branch, commit);
  }

  /** She changes her last request on the pull request, unless the mesh has replied to it. */
  #changeRequest(pull: StoredPull, how: 'edits' | 'deletes'): void {
    const { now } = this.#forge;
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
    this.#tell(pull.number, `${how} ${post.id} on #${pull.number}${how === 'edits' ? `: ${body}` : ''}`);
    if (how === 'edits') {
      const place = 'thread' in post ? `${post.position}\\b` : `issuecomment-${post.id}\\)`;
      this.#wish(pull.issue, `could act on[^]*${place}`).isWithdrawn ||= wish.isWithdrawn;
    }
    wish.isWithdrawn = true;
    const changed = <Post>(one: Post): Post[] => (how === 'edits' ? [{ ...one, body, editedAt: now() }] : []);
    if ('thread' in post) pull.lineComments = pull.lineComments.flatMap((one) => (one === post ? changed(one) : one));
    else if (how === 'edits') this.#forge.editComment(post, anna, body);
    else this.#forge.deleteComment(post, anna);
  }

  #nextWord = (): string => `wish${this.wishes.length + 1}`;

  #wish(issue: number, reference: string): Wish {
    const wish = {
      word: this.#nextWord(),
      issue,
      at: this.#forge.exactNow(),
      reference: new RegExp(reference),
      isUnfollowed: this.#forge.pulls.has(issue) && !this.#followed.has(issue),
      isWithdrawn: this.#stopped.has(issue) || (this.#forge.pulls.has(issue) && !this.commanded.has(issue)),
    };
    this.wishes.push(wish);
    return wish;
  }

  request(place: number, kind: keyof typeof requestWords = 'request'): void {
    const id = this.say(place, `${requestWords[kind]} ${this.#nextWord()} please`);
    this.#wish(this.#forge.timelineOf(place), `issuecomment-${id}\\)`);
  }

  /** An approval withdraws what the reviewer's earlier reviews asked for, unless that was a command. */
  review(pull: StoredPull, wanted: Review['verdict'], words?: string): void {
    const verdict = this.#forge.isTokenShared && pull.author === null ? 'commented' : wanted;
    if (verdict === 'commented' && words === undefined) return;
    const [id, body] = [this.#forge.nextId(), words === undefined ? '' : `${words} ${this.#nextWord()}`];
    this.#tell(pull.number, `reviews #${pull.number} (${id}, ${verdict}): ${body}`);
    const earlier = pull.reviews.filter((review) => verdict === 'approved' && review.verdict === 'changes-requested');
    this.#withdraw(({ word }) => earlier.some((review) => review.body.endsWith(word)));
    if (body.includes('/peer')) this.#ask(pull.issue, true);
    if (verdict === 'approved') this.askedAt.set(pull.issue, this.#forge.exactNow());
    if (words !== undefined) this.#wish(pull.issue, `pullrequestreview-${id}\\)`);
    pull.reviews.push({ id, by: anna.login, body, at: this.#forge.now(), verdict, commit: pull.head.id });
    this.#consent.note(id, pull);
    if (verdict === 'approved') this.onAct(pull.issue);
    this.#forge.noteActivity(null);
    if (verdict === 'approved') this.#consents.set(pull.issue, this.#forge.exactNow());
  }

  commentOnLine({ number, issue, lineComments }: StoredPull, repliesTo?: number): void {
    const [id, at, body] = [this.#forge.nextId(), this.#forge.now(), `Rename it to ${this.#nextWord()}`];
    const thread = repliesTo ?? id;
    const position = `line ${thread}`;
    this.#tell(number, `writes ${id} on ${position} of #${number}: ${body}`);
    lineComments.push({ id, thread, by: anna.login, body, at, editedAt: at, path: 'a.ts', position, hunk: '+a' });
    this.#wish(issue, `${position}\\b`);
    this.#forge.noteActivity(null);
  }

  push({ number, branch, head }: StoredPull, quality: Commit['quality']): void {
    const commit = this.#forge.commit(head, quality);
    this.#tell(number, `pushes ${commit.id.slice(0, 7)} to #${number}`);
    this.#forge.push(branch, commit);
  }

  #editDescription(pull: StoredPull): void {
    this.#tell(pull.number, `adds a line to the description of #${pull.number}`);
    pull.body += '\r\n\r\nA note by Anna.';
  }

  /** To delete a pull request is to throw its work away, with what was asked of it. */
  end(pull: StoredPull, how: 'merges' | 'closes' | 'deletes' | 'deletes the branch of'): void {
    this.#tell(pull.number, `${how} #${pull.number}`);
    this.#forge.end(pull, how === 'merges' ? anna : null);
    if (how === 'deletes the branch of') this.#forge.branches.delete(pull.branch);
    if (how !== 'deletes') return;
    pull.isDeleted = true;
    for (const { id } of this.#forge.commentsOn(pull.number)) this.#forge.comments.delete(id);
    this.#withdraw(({ issue }) => issue === pull.issue);
  }

  /** A refusal is an answer too: she sees it at once. */
  #findCurrentTask(issue: number) {
    const view = this.#service.view();
    const work = piecesOfWork(tasksJson(view)).findLast(({ origin }) => parseIssueKey(origin.key)?.number === issue);
    return work && view.task(work.current.id);
  }

  /** Runs `peer retry` with the task's id, which alone continues dismissed work. */
  async retryById(issue: number): Promise<void> {
    const task = this.#findCurrentTask(issue);
    if (!task) return;
    this.#tell(issue, `retries #${issue} in a terminal`);
    await typeReply(this.#service, this.#forge, task.task.id, {});
  }

  async answerOnPage(issue: number): Promise<void> {
    const task = this.#findCurrentTask(issue);
    if (!task) return;
    const wish = this.#wish(issue, `could act on[^]*${this.#nextWord()}\\b`);
    const answer = `Add ${wish.word}`;
    this.#tell(issue, `answers #${issue} on the page: ${answer}`);
    const { reply } = await typeReply(this.#service, this.#forge, task.task.id, { answer }).catch((error: unknown) => {
      if (error instanceof ControlError) return { reply: { type: 'refused' } };
      throw error;
    });
    if (reply.type !== 'refused') return;
    this.#tell(issue, `sees that ${wish.word} is refused`);
    wish.isWithdrawn = true;
  }
}
