import { isBlockedComment } from '../../../../src/forge/text/marker.ts';
import { isTerminal } from '../../../../src/protocol/state.ts';
import { type Decision, numberOf } from '../decisions.ts';
import { type Activity, anna, type MemoryForge, meshAccount } from '../forge.ts';
import type { Mesh } from '../mesh.ts';
import { ownWordsOf } from '../people/email.ts';

interface Surroundings {
  readonly forge: MemoryForge;
  readonly mesh: Mesh;
  readonly decisions: readonly Decision[];
  /** Resolves once the mesh has had enough polls to act. */
  readonly waitForPolls: () => Promise<void>;
}

const isCommand = (event: Activity): boolean =>
  event.type === 'comment'
    ? /^\/peer/m.test(ownWordsOf(event.body))
    : event.type === 'closed' || ('label' in event && event.label.startsWith('peer'));

/** Follows each of Anna's commands until it has got an action or an answer. */
export class Commands {
  readonly #ignored: { readonly comment: number | null; readonly text: string }[] = [];
  readonly #world: Surroundings;
  readonly #lastByTimeline = new Map<number, Activity>();

  constructor(world: Surroundings) {
    this.#world = world;
    world.forge.activityListeners.push((event) => {
      if (event === null || event.by !== anna || !isCommand(event)) return;
      this.#lastByTimeline.set(world.forge.timelineOf(event.issue), event);
      if (!(event.type === 'comment' && event.previousBody !== null)) void this.#follow(event);
    });
  }

  /** Lists the commands that have got neither. A reply that names the comment counts, however late it is. */
  listIgnored(): readonly string[] {
    const isAnswered = (comment: number | null): boolean =>
      this.#world.forge.writes.some((line) => line.includes(`issuecomment-${comment})`));
    return this.#ignored.flatMap(({ comment, text }) => (isAnswered(comment) ? [] : text));
  }

  async #follow(event: Activity): Promise<void> {
    const { forge, decisions, waitForPolls } = this.#world;
    const timeline = forge.timelineOf(event.issue);
    const isHere = (number: number): boolean => forge.timelineOf(number) === timeline;
    const listTasks = () => this.#listOpenTasks(isHere);
    const [decisionCount, changeCount, lastId] = [decisions.length, forge.changes.length, forge.lastId];
    const [tasksBefore, pullsBefore] = [listTasks(), forge.openPulls().filter(({ number }) => isHere(number))];
    await waitForPolls();
    const hasClosedPull = pullsBefore.some(
      ({ state, resets }) =>
        state !== 'open' || resets.some(({ type, sequence }) => type === 'reopened' && sequence > lastId),
    );
    const isOvertaken = this.#lastByTimeline.get(timeline) !== event || hasClosedPull;
    const hasAction = decisions
      .slice(decisionCount)
      .some(({ kind, number }) => !['deed', 'refusal'].includes(kind) && isHere(number));
    const hasNewComment = [...forge.comments.values()].some(
      ({ id, by, issue }) => id > lastId && by === meshAccount && isHere(issue),
    );
    if (isOvertaken || hasAction || hasNewComment) return;
    if (event.type === 'comment') {
      const isAcknowledged = forge.reactions.has(`reacts to ${event.comment} with eyes`);
      const words = ownWordsOf(event.body).replaceAll('\n', ' ');
      if (!isAcknowledged && forge.comments.has(event.comment))
        this.#ignored.push({
          comment: event.comment,
          text: `${event.comment} on #${event.issue} got no action and no answer: ${words}`,
        });
      return;
    }
    // A label that asks for what is the case needs nothing. A reaction does not say which change of a label it is for.
    const isAtWork =
      this.#saysThatItWaits(event.issue) || tasksBefore.length > 0 || pullsBefore.some(({ author }) => author === null);
    const isMoot =
      event.type === 'labeled'
        ? isAtWork
        : !listTasks().some((task) => tasksBefore.includes(task)) || this.#mayStopNothing(event);
    const hasEdit = forge.changes.slice(changeCount).some(({ by, issue }) => by === meshAccount && isHere(issue));
    if (!isMoot && !hasEdit)
      this.#ignored.push({
        comment: null,
        text: `${event.isPull ? 'the pull request ' : ''}#${event.issue} was ${event.type} without an action or an answer`,
      });
  }

  #saysThatItWaits(issue: number): boolean {
    return this.#world.forge.commentsOn(issue).some(({ by, body }) => by === meshAccount && isBlockedComment(body));
  }

  #listOpenTasks(isHere: (number: number) => boolean): readonly string[] {
    const tasks = [...this.#world.mesh.archive.values()];
    return tasks.flatMap(({ task, state }) => (!isTerminal(state) && isHere(numberOf(task)) ? task.id : []));
  }

  /** These are the exceptions: a merge that closes the issue, and a `peer:plan` that has done its job. */
  #mayStopNothing(event: Activity): boolean {
    return 'label' in event ? event.label === 'peer:plan' : Boolean(this.#world.forge.issues.get(event.issue)?.closer);
  }
}
