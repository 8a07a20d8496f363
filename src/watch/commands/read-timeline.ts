import { MeshComments } from '../../forge/comments.ts';
import type { ForgeRepository } from '../../forge/server.ts';
import { markerPrefix } from '../../forge/text/marker.ts';
import { isByMesh } from '../../forge/text/replies.ts';
import type { Comment } from '../../forge/tracker.ts';
import type { Watch } from '../../protocol/watching/watch.ts';
import { findRefusal, type Refusal } from './access/authorization.ts';
import { markBot } from './access/bots.ts';
import { Refusals } from './access/refusals.ts';
import type { Writers } from './access/writers.ts';
import { readAnswers } from './answers.ts';
import { type Command, type GivenCommand, type Grammar, isMergeLabel } from './command.ts';
import { startsWithMention } from './syntax/mention.ts';
import { dropUnmeantQuotes } from './syntax/quotes.ts';
import { buildTimeline, type ForbiddenCommand, type History, listCommands, type Timeline } from './timeline.ts';

export interface TimelineDeps extends Pick<Grammar, 'isSpecialty'> {
  readonly forge: ForgeRepository;
  readonly writers: Pick<Writers, 'has'>;
  /** See `LocalPc`. */
  readonly replyRulesSince: number;
  watch(): Watch;
}

export interface ReadContext {
  /** The logins of the people whom an agent has asked. */
  readonly asked?: readonly string[];
  /** Set if the mesh no longer knows whom an agent has asked. Anybody's comment may then be meant as the answer. */
  readonly isAnybodyAsked?: boolean;
  /** Who has opened the issue. */
  readonly author?: string | undefined;
  /** Whether the history is that of a pull request that this mesh has opened. */
  readonly isOwnPull?: boolean;
}

/** Turns histories into timelines. It asks the forge only who may write, and what the mesh has refused before. */
export class TimelineReader {
  readonly #deps: TimelineDeps;
  readonly #meshComments: MeshComments;
  readonly refusals: Refusals;

  constructor(deps: TimelineDeps) {
    this.#deps = deps;
    this.#meshComments = new MeshComments(deps.forge);
    this.refusals = new Refusals(deps.forge, deps.writers);
  }

  /** @throws ForgeError */
  async read(read: History, context: ReadContext = {}): Promise<Timeline> {
    const { author, isAnybodyAsked, isOwnPull = false } = context;
    const asked = isAnybodyAsked ? read.comments.flatMap(({ by }) => by?.login ?? []) : context.asked;
    const { watch, writers, isSpecialty, replyRulesSince } = this.#deps;
    const history = { ...read, comments: dropUnmeantQuotes(read.comments, read.comments, replyRulesSince) };
    const meshComments = await this.#meshComments.filter(history.comments, markerPrefix);
    const answers = readAnswers(meshComments);
    const allowed: Command[] = [];
    const forbidden: ForbiddenCommand[] = [];
    for (const given of listCommands(history, { label: watch().label, isSpecialty }, asked)) {
      // The merge label has no horizon, so the start of the watch is its only limit.
      if (isMergeLabel(given) && given.at < watch().since) continue;
      if (given.type === 'reply' && given.at >= replyRulesSince && isForOther(given, history, author)) continue;
      const command = markBot(given, watch());
      const comment = history.comments.find(({ id }) => id === command.comment && !answers.has(id));
      const refusal = await this.#withEarlierRefusal(
        await findRefusal(command, watch(), writers, isOwnPull),
        command,
        comment,
      );
      if (refusal === null) allowed.push(command);
      else if (command.type !== 'reply') forbidden.push({ ...command, ...refusal });
    }
    return buildTimeline(history, allowed, forbidden, meshComments);
  }

  /** A bot is left out, because `--allow-bot` is meant to let its refused command through. So is a request that a listed account may still pass on. */
  async #withEarlierRefusal(
    refusal: Refusal | null,
    { type, by }: GivenCommand,
    unanswered: Comment | undefined,
  ): Promise<Refusal | null> {
    if (unanswered === undefined || type === 'reply' || by?.isBot || refusal?.isSilent) return refusal;
    if (refusal !== null) this.refusals.remember(unanswered.id);
    const isStillRefused = refusal === null && (await this.refusals.read(unanswered, type === 'stop'));
    return isStillRefused
      ? { refusal: `the mesh has refused this comment before: ${by?.login} can post it again` }
      : refusal;
  }
}

/** Whether a plain comment starts by mentioning somebody else who takes part in the issue. */
function isForOther({ by, text }: GivenCommand, { comments }: History, author: string | undefined): boolean {
  const participants = [author, ...comments.map((one) => (isByMesh(one.body) ? undefined : one.by?.login))];
  return startsWithMention(
    text,
    participants.flatMap((login) => (login === undefined || login === by?.login ? [] : login)),
  );
}
