import type { Environment } from '../../base/process-context.ts';
import { ForgeError } from '../../forge/errors.ts';
import { forgeAddress } from '../../forge/http/address.ts';
import { openForge } from '../../forge/open.ts';
import type { ConversationReader, Reread } from '../../peer/control/tasks/retry.ts';
import type { TaskView } from '../../peer/core/step/io.ts';
import type { Log } from '../../peer/driver.ts';
import type { PeerService } from '../../peer/service.ts';
import { draftOf } from '../../protocol/record.ts';
import { priorityOf } from '../../protocol/state.ts';
import { conversationOf, withConversation } from '../../protocol/task/conversation.ts';
import type { Draft } from '../../protocol/task/draft.ts';
import { type Passage, passagesOf } from '../../protocol/task/passages.ts';
import { formatTaskKey } from '../../protocol/values/task-key.ts';
import { findWatchOf } from '../../protocol/watch.ts';
import { withOwnAccounts } from '../../watch/commands/access/restriction.ts';
import { writersOf } from '../../watch/commands/access/writers.ts';
import { withFittedPassages } from '../../watch/conversation/fit.ts';
import { historyOf, passagesWithNotes } from '../../watch/conversation/history.ts';
import { type Rereading, type RereadRequest, rereadConversation } from '../../watch/conversation/reread.ts';

/** A person waits for the command, whose own request times out after 30 s. */
const readTimeoutMs = 15_000;

/** Returns an ended task's request, as the start of its next round. */
export const requestToRetry = ({ task, state }: TaskView): Draft => ({
  ...draftOf(task),
  priority: priorityOf(task.body, state),
});

/** Reads conversations with this PC's login, for comments, terminals and the page alike. */
export class Conversations implements ConversationReader {
  readonly #env: Environment;
  readonly #service: Pick<PeerService, 'view'>;
  readonly #log: Log;

  constructor(env: Environment, service: Pick<PeerService, 'view'>, log: Log) {
    this.#env = env;
    this.#service = service;
    this.#log = log;
  }

  forRetry(last: TaskView): Promise<Reread> {
    return this.#rereadOrKeep(requestToRetry(last), passagesWithNotes(last));
  }

  async forBranch(draft: Draft, last: TaskView): Promise<Reread> {
    if (draft.source.type !== 'issue') return { draft, notices: [] };
    // A follow-up has had less room for the passages that cannot be read again.
    const kept = passagesOf(draft).filter(({ kind }) => kind === 'kept');
    const known = new Map([...historyOf(last), ...kept].map((passage) => [passage.id, passage]));
    return this.#rereadOrKeep(withConversation(draft, { replies: [] }), [...known.values()]);
  }

  async forRestart(draft: Draft): Promise<Reread> {
    return this.#listPulls(draft).length === 0 ? { draft, notices: [] } : this.#rereadOrKeep(draft, passagesOf(draft));
  }

  /** Like `forRestart`, for a poller, which can try again. @throws ForgeError */
  async withClosedPulls(draft: Draft): Promise<Draft> {
    return this.#listPulls(draft).length === 0 ? draft : (await this.reread(draft, { known: passagesOf(draft) })).draft;
  }

  /** A repair gets no newer text, because an earlier approval to merge covers its commit. @throws ForgeError */
  async reread(draft: Draft, request: RereadRequest): Promise<Rereading> {
    const { source, repository } = draft;
    const isRequest = source.type === 'issue' || (source.type === 'pull' && source.why === 'reviews');
    if (!isRequest || repository.type !== 'github')
      return { draft: withFittedPassages(draft, request.known), issue: null, isRewritten: false };
    if (repository.server !== forgeAddress(this.#env).id)
      throw new ForgeError('invalid', 'this PC uses another forge', 'answer on a PC that uses the same one', null);
    const watch = findWatchOf(repository, this.#service.view().watches());
    const forge = withOwnAccounts(openForge(this.#env).repository(watch ?? repository), () => watch ?? {});
    return rereadConversation(
      forge,
      writersOf(forge, () => watch),
      draft,
      { ...request, restriction: watch ?? undefined, earlierPulls: this.#listPulls(draft) },
    );
  }

  #listPulls({ key, source }: Draft): readonly number[] {
    const rounds = source.type === 'issue' ? this.#service.view().rounds(key) : [];
    const pulls = rounds.flatMap(({ end }) => (end?.name === 'done' ? (end.result.pullRequest?.number ?? []) : []));
    return [...new Set(pulls)].sort((a, b) => a - b);
  }

  async #rereadOrKeep(earlier: Draft, known: readonly Passage[]): Promise<Reread> {
    const name = formatTaskKey(earlier.key) ?? 'the conversation';
    const timeout = Promise.withResolvers<never>();
    const lateError = new ForgeError('network', 'the forge does not answer', 'check the network', null);
    const timer = setTimeout(() => timeout.reject(lateError), readTimeoutMs);
    try {
      const { draft } = await Promise.race([this.reread(earlier, { known }), timeout.promise]);
      return { draft, notices: listUnreadNotices(draft, name) };
    } catch (error) {
      if (!(error instanceof ForgeError)) throw error;
      const reason = `the agent gets the earlier text of ${name}, which could not be read again: ${error.message}`;
      this.#log('warn', 'watch', { reason });
      return { draft: withFittedPassages(earlier, known), notices: [reason] };
    } finally {
      clearTimeout(timer);
    }
  }
}

function listUnreadNotices(draft: Draft, name: string): readonly string[] {
  const { hasUnreadEdit, hasUnreadReply } = conversationOf(draft);
  const edit = `somebody without write access may have edited ${name}, so the agent keeps the earlier description: to pass the new text on, send it yourself`;
  const reply = `the author of ${name} has no write access, so the agent does not get their later comments: to pass one on, send it yourself`;
  return [...(hasUnreadEdit ? [edit] : []), ...(hasUnreadReply ? [reply] : [])];
}
