import { ForgeError } from '../../../forge/errors.ts';
import type { ForgeServer } from '../../../forge/server.ts';
import { passagesOf } from '../../../protocol/conversation/passages.ts';
import { draftOf } from '../../../protocol/record.ts';
import { priorityOf } from '../../../protocol/state.ts';
import { conversationOf } from '../../../protocol/stored/requires.ts';
import type { Draft } from '../../../protocol/task/draft.ts';
import { existingBranchOf } from '../../../protocol/task/source.ts';
import { formatTaskKey } from '../../../protocol/values/task-key.ts';
import { findWatchOf } from '../../../protocol/watching/watch.ts';
import { withOwnAccounts } from '../../commands/access/restriction.ts';
import { writersOf } from '../../commands/access/writers.ts';
import type { Mesh } from '../../mesh/mesh.ts';
import { lookupOf } from '../../mesh/mesh-tasks.ts';
import { hasAsked, type KnownRound, type KnownTask } from '../../tasks/known-task.ts';
import { withFittedPassages } from '../fit.ts';
import { isOpinionPassage } from '../opinions.ts';
import { readPullContext, withOpinionsAsReply } from './read-pull.ts';
import { type Rereading, type RereadRequest, rereadConversation } from './reread.ts';

/** A person waits for the command, whose own request times out after 30 s. */
const readTimeoutMs = 15_000;

/** Returns an ended task's request, as the start of its next round. */
export const requestToRetry = ({ task, state }: KnownTask): Draft => ({
  ...draftOf(task),
  priority: priorityOf(task.body, state),
});

/** `notices` say what the person should know about the reading. */
export interface NoticedReading extends Rereading {
  readonly notices: readonly string[];
}

/** Reads conversations with this PC's login, for comments, terminals and the page alike. */
export class ConversationReader {
  readonly #mesh: Mesh;
  readonly #openForge: () => ForgeServer;

  constructor(mesh: Mesh, openForge: () => ForgeServer) {
    this.#mesh = mesh;
    this.#openForge = openForge;
  }

  /** A repair without a person's words gets no newer text, because an earlier approval to merge covers its commit. @throws ForgeError */
  async read(draft: Draft, request: RereadRequest): Promise<Rereading> {
    const { source, repository } = draft;
    const { requestedAt, hasWords } = request;
    const isOnPull = requestedAt !== undefined && Boolean(existingBranchOf(draft)?.pull);
    const isRequest =
      source.type === 'pull' ? source.why === 'reviews' || hasWords : source.type === 'issue' || isOnPull;
    if (!isRequest || repository.type !== 'github') return keep(draft, request);
    if (repository.server !== this.#mesh.pc.server)
      throw new ForgeError('invalid', 'this PC uses another forge', 'answer on a PC that uses the same one', null);
    const watch = findWatchOf(repository, this.#mesh.view().watches());
    const forge = withOwnAccounts(this.#openForge().repository(watch ?? repository), () => watch ?? {});
    const writers = writersOf(forge, () => watch);
    const context = isOnPull ? await readPullContext(forge, writers, watch ?? {}, draft, requestedAt) : null;
    if (source.type === 'prompt')
      return keep(context ? withOpinionsAsReply(context.draft, context.opinions) : draft, request);
    return rereadConversation(forge, writers, context?.draft ?? draft, {
      ...request,
      ...(context && {
        known: [...request.known.filter((passage) => !isOpinionPassage(passage)), ...context.opinions],
      }),
      restriction: watch ?? undefined,
      earlierPulls: this.#listPulls(draft),
    });
  }

  /** For a person at a terminal, who cannot wait for the next poll. If the forge fails, the draft has the last text. */
  async readOrKeep(earlier: Draft, request: RereadRequest): Promise<NoticedReading> {
    const name = formatTaskKey(earlier.key) ?? 'the conversation';
    const timeout = Promise.withResolvers<never>();
    const lateError = new ForgeError('network', 'the forge does not answer', 'check the network', null);
    const timer = setTimeout(() => timeout.reject(lateError), readTimeoutMs);
    try {
      const reading = await Promise.race([this.read(earlier, request), timeout.promise]);
      return { ...reading, notices: listUnreadNotices(reading.draft, name) };
    } catch (error) {
      if (!(error instanceof ForgeError)) throw error;
      const problem = `the agent gets the earlier text of ${name}, which could not be read again: ${error.message}`;
      this.#mesh.warn(problem);
      return { ...keep(earlier, request), notices: [problem] };
    } finally {
      clearTimeout(timer);
    }
  }

  /** Adds the closed pull requests, the questions and the plans of an issue that starts from nothing. @throws ForgeError */
  async withEarlierRounds(draft: Draft): Promise<Draft> {
    const request = this.#requestForEarlierRounds(draft);
    return request === null ? draft : (await this.read(draft, request)).draft;
  }

  /** Like `withEarlierRounds`, for `peer submit --again`. */
  async withEarlierRoundsOrKeep(draft: Draft): Promise<Pick<NoticedReading, 'draft' | 'notices'>> {
    const request = this.#requestForEarlierRounds(draft);
    return request === null ? { draft, notices: [] } : this.readOrKeep(draft, request);
  }

  /** Returns null if those rounds have left nothing to read. */
  #requestForEarlierRounds(draft: Draft): RereadRequest | null {
    const askingTasks = this.#listRounds(draft).flatMap(({ task, end }) => (hasAsked(end) ? task : []));
    return askingTasks.length + this.#listPulls(draft).length === 0 ? null : { known: passagesOf(draft), askingTasks };
  }

  #listRounds({ key, source }: Draft): readonly KnownRound[] {
    return source.type === 'issue' ? lookupOf(this.#mesh).rounds(key) : [];
  }

  #listPulls(draft: Draft): readonly number[] {
    const rounds = this.#listRounds(draft);
    const pulls = rounds.flatMap(({ end }) => (end?.name === 'done' ? (end.result.pullRequest?.number ?? []) : []));
    return [...new Set(pulls)].sort((a, b) => a - b);
  }
}

const keep = (draft: Draft, { known }: RereadRequest): Rereading => ({
  draft: withFittedPassages(draft, known),
  issue: null,
  isRewritten: false,
});

function listUnreadNotices(draft: Draft, name: string): readonly string[] {
  const { hasUnreadEdit, hasUnreadReply } = conversationOf(draft);
  const edit = `somebody without write access may have edited ${name}, so the agent keeps the earlier description: to pass the new text on, send it yourself`;
  const reply = `the author of ${name} has no write access, so the agent does not get their later comments: to pass one on, send it yourself`;
  return [...(hasUnreadEdit ? [edit] : []), ...(hasUnreadReply ? [reply] : [])];
}
