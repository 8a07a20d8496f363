import { canRunTests } from '../../../src/election/placement/authors.ts';
import { taskJson } from '../../../src/peer/control/json.ts';
import { draftOf, type Task } from '../../../src/protocol/record.ts';
import { isTerminal } from '../../../src/protocol/state.ts';
import { type TaskId, type TaskKey, wallMs } from '../../../src/protocol/values/ids.ts';
import { addTimestampToKey, pullKey, recheckedHeadOf } from '../../../src/protocol/values/task-key.ts';
import type { WatchKey } from '../../../src/protocol/watching/watch.ts';
import { chooseNextAnswer } from '../../../src/view/concerns/answers.ts';
import { piecesOfWork } from '../../../src/view/work.ts';
import type { OpenPull } from '../../../src/watch/follow-up/open-pull.ts';
import { findNeed, toPullSource } from '../../../src/watch/follow-up/pull-to-task.ts';
import type { Observation, ObservationOf, Observer } from '../observers/observation.ts';
import { isRecheckTask } from '../oracles/money/rechecks.ts';
import { peerIdOf, type World } from '../world.ts';
import { authorCommand } from './checks.ts';
import type { Comment, Pull, VirtualForge } from './forge.ts';

/**
 * Looks after the open pull requests of watched repositories: the product's `Follower` in virtual time, with the same
 * decisions.
 */
export class FollowUps implements Observer {
  readonly #world: World;
  readonly #forge: VirtualForge;
  readonly #author: string | null;
  /** By the number of a pull request: the task that opened it. */
  readonly #openers = new Map<number, TaskId>();
  /** By the number of a pull request. */
  readonly #keys = new Map<number, Set<TaskKey>>();

  /** `author` is the PC with a test command that no other PC can run. */
  constructor(world: World, forge: VirtualForge, author: string | null = null) {
    this.#author = author;
    this.#world = world;
    this.#forge = forge;
  }

  see(observation: Observation): void {
    if (observation.type !== 'told-end') return;
    const { phase } = observation.state;
    const number = phase.name === 'done' ? phase.result.pullRequest?.number : undefined;
    if (number !== undefined && !this.#openers.has(number)) this.#openers.set(number, observation.task);
  }

  /** Submits and cancels what the pull requests of this repository need, as far as this peer knows. */
  poll(name: string, watch: WatchKey): void {
    for (const { pull, opener } of this.#pullsOf(watch)) {
      const keys = this.#keys.get(pull.number) ?? new Set();
      const open = [...keys].flatMap((key) => this.#world.rounds(name, key)).filter(({ end }) => end === null);
      if (pull.state !== 'open')
        for (const { task } of open) this.#world.command(name, { type: 'cancel', task, reason: 'it was closed' });
      else if (open.length === 0 && !(this.#hasNews(pull) && this.#submit(name, pull, opener)))
        this.#askAuthor(name, pull, opener);
    }
  }

  /** What must have started work by the end of a run: the last comment without a reply, and failed checks. */
  events(living: readonly string[]): ObservationOf<'watched'>['labelled'] {
    const watches = new Set(living.flatMap((name) => this.#world.watches(name).map(({ key }) => key)));
    return [...watches].flatMap((watch) =>
      this.#pullsOf(watch).flatMap(({ pull, opener }) => {
        if (pull.state !== 'open' || !living.every((name) => this.#world.phase(name, opener) === 'done')) return [];
        const comment = pull.comments.findLast((one) => isUnanswered(one, pull));
        const events = [
          ...(comment === undefined ? [] : [`review:${comment.id}`]),
          ...(this.#forge.isRed(pull.head) ? [`checks:${pull.head}`] : []),
        ];
        const keys = events.map((event) => `github:${watch}!${pull.number}:${event}` as TaskKey);
        return keys.map((key) => ({ watch, key, isKnown: living.every((name) => this.#isKnown(name, key)) }));
      }),
    );
  }

  /** Returns whether the pull request needs a follow-up. */
  #submit(name: string, pull: Pull, opener: TaskId): boolean {
    const first = this.#world.task(name, opener);
    if (first === null || !isTerminal(first.state)) return false;
    const facts = this.#factsOf(pull, first.task);
    const need = findNeed(facts, {
      now: wallMs(Math.round(this.#world.nowMs)),
      effectiveKey: (key) => key,
      isHandled: (key) => this.#isKnown(name, key),
      hasReply: () => false,
      canRequestWork: () => true,
      isAdmitted: () => true,
      checkFixCount: 0,
    });
    if (need === null) return false;
    const { key } = need;
    this.#keys.set(pull.number, new Set([...(this.#keys.get(pull.number) ?? []), key]));
    const draft = {
      ...draftOf(first.task),
      key,
      title: 'Follow up',
      source: toPullSource(facts, need),
      base: facts.base,
    };
    this.#world.command(name, { type: 'submit', draft, again: false });
    return true;
  }

  /** Submits the recheck of a head that waits for the author, once that PC takes work. */
  #askAuthor(name: string, pull: Pull, opener: TaskId): void {
    const [author, first] = [this.#author, this.#world.task(name, opener)];
    if (author === null || first === null) return;
    const tasks = this.#world.tasks(name).toSorted((a, b) => a.task.body.createdAt - b.task.body.createdAt);
    const steps = tasks.filter(({ state: { phase } }) => phase.name === 'done' && phase.result.commit === pull.head);
    const work = piecesOfWork(steps.map((step) => taskJson(step))).find(({ head }) => head?.wait);
    if (work === undefined) return;
    const peerView = this.#world.peerView(name, author);
    const isAvailable =
      peerView !== undefined &&
      (peerView.self || peerView.connected) &&
      canRunTests(peerView.advert, first.task.body.repository);
    const step = chooseNextAnswer(work, [{ peer: peerIdOf(author), command: authorCommand.id, isAvailable }]);
    const tries = tasks.filter(({ task }) => isRecheckTask(task) && recheckedHeadOf(task.body) === pull.head);
    if (step?.type !== 'ask' || !tries.every(({ state }) => isTerminal(state))) return;
    const facts = this.#factsOf(pull, first.task);
    const firstKey = pullKey(facts.repository, pull.number, { kind: 'recheck', id: pull.head });
    const draft = {
      ...draftOf(first.task),
      key: tries.length === 0 ? firstKey : addTimestampToKey(firstKey, tries.length),
      title: 'Recheck',
      source: { ...toPullSource(facts, { kind: 'recheck' }), author: step.run },
      base: facts.base,
      priority: 'high',
    } as const;
    this.#world.command(name, { type: 'submit', draft, again: false });
  }

  #isKnown(name: string, key: TaskKey): boolean {
    return this.#world.rounds(name, key).length > 0;
  }

  #hasNews(pull: Pull): boolean {
    return this.#forge.isRed(pull.head) || pull.comments.some((comment) => isUnanswered(comment, pull));
  }

  #pullsOf(watch: WatchKey): readonly { readonly pull: Pull; readonly opener: TaskId }[] {
    return [...this.#openers].flatMap(([number, opener]) => {
      const pull = this.#forge.pull(number);
      return pull?.place.startsWith(`${watch}:`) === true ? [{ pull, opener }] : [];
    });
  }

  #factsOf({ number, place, head, comments }: Pull, task: Task): OpenPull {
    const [owner = '', name = ''] = place.slice(0, place.indexOf(':')).split('/');
    const state = this.#forge.isRed(head) ? 'failed' : 'passed';
    return {
      repository: { owner, name },
      number,
      title: task.body.title,
      url: `https://forge.test/${place}`,
      author: 'mesh-bot',
      isEmpty: false,
      body: '',
      conversation: [],
      relatedComments: [],
      posts: [],
      labels: [],
      openedAt: wallMs(0),
      areChecksComplete: true,
      isDraft: false,
      autoMergeBy: null,
      decisions: [],
      fork: null,

      branch: place.slice(place.indexOf(':') + 1),
      head,
      base: 'main',
      isMergeable: true,
      reviews: [],
      reviewDecision: null,
      pendingReviewerCount: 0,
      isBehind: false,
      checks: [{ name: 'test', state, url: null, jobId: null, annotatedRunId: null, outputText: '' }],
      comments: comments.map(({ id, thread, at, by }) => ({
        id,
        thread,
        at: wallMs(Math.round(at)),
        editedAt: wallMs(Math.round(at)),
        by: 'rev',
        path: 'a.ts',
        position: 'line 1',
        hunk: '',
        body: by === null ? 'Why?' : `Done. <!-- issue-mesh: event ${by} -->`,
      })),
    };
  }
}

const isUnanswered = ({ thread, by }: Comment, { comments }: Pull): boolean =>
  by === null && comments.every((other) => other.thread !== thread || other.by === null);
