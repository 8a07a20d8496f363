/** Connects `peer answer`, `peer retry` and the web page to `watch/replies/`. */
import type { Environment } from '../../base/process-context.ts';
import { openForge } from '../../forge/open.ts';
import { ControlError } from '../../peer/control/errors.ts';
import { foundTaskJson, tasksJson } from '../../peer/control/json.ts';
import type { ReplyService } from '../../peer/control/tasks/handlers.ts';
import { awaitLastSave } from '../../peer/control/tasks/last-save.ts';
import { requireWithinReach } from '../../peer/control/tasks/remote-work.ts';
import type { Log } from '../../peer/driver.ts';
import type { PeerService } from '../../peer/service.ts';
import type { ContinuedBranch } from '../../protocol/task/source.ts';
import type { TaskId } from '../../protocol/values/ids.ts';
import { setBounded } from '../../protocol/values/set-bounded.ts';
import { recheckHint, warnAboutRepeating } from '../../view/task/follow-ups.ts';
import { findAskingTask, piecesOfWork, workWithStep } from '../../view/work.ts';
import type { ReplyDecision } from '../../watch/replies/decide.ts';
import { formatReplyRefusal, type ReplyRefusal } from '../../watch/replies/refusals.ts';
import { Replies } from '../../watch/replies/replies.ts';
import { replyFromTerminal } from '../../watch/replies/reply.ts';
import type { LiveSettings } from '../settings/live-settings.ts';
import { connectMesh } from '../watching/connect-mesh.ts';

/** The API has released these as errors. Any other refusal is a response of the type `refused`. */
const errorCodes: Partial<Record<ReplyRefusal['type'], ControlError['code']>> = {
  'order-unread': 'conflict',
  'not-ended': 'conflict',
  'just-ended': 'conflict',
  publishing: 'conflict',
  full: 'conflict',
  'long-note': 'bad-request',
};

const maxRememberedRequests = 1_000;

/** Gives a repeated request the reply of the first one. After a refusal or an error, the request is judged anew. */
function oncePerRequest(send: ReplyService['send']): ReplyService['send'] {
  const sent = new Map<string, ReturnType<ReplyService['send']>>();
  return async (task, { requestId, ...request }) => {
    if (requestId === undefined) return send(task, request);
    const sending = sent.get(requestId) ?? send(task, request);
    setBounded(sent, requestId, sending, maxRememberedRequests);
    const outcome = await sending.catch(() => null);
    if (outcome === null || outcome.reply.type === 'refused') sent.delete(requestId);
    return sending;
  };
}

/** Says whether the retry of a draft pays an agent. */
function explainRetry({ branch, pull, testsFirst, onlyTests, author }: ContinuedBranch, service: PeerService): string {
  const place = pull === null ? `the branch ${branch}` : `pull request #${pull.number}`;
  if (onlyTests) {
    const name = author && (new Map(service.view().names()).get(author.peer) ?? service.name);
    return `${name ?? 'the mesh'} tests ${place}. An agent starts only if the tests find a fault in the change`;
  }
  if (testsFirst) return `the mesh tests ${place} again. An agent starts only if the checks still fail`;
  return `an agent will continue the work on ${place}${pull === null ? '' : `. ${recheckHint}`}`;
}

export function createReplyService(
  env: Environment,
  service: PeerService,
  log: Log,
  settings?: LiveSettings,
): ReplyService {
  const replies = new Replies(connectMesh(env, service, log, { settings }), () => openForge(env));
  const findRepeatWarning = (id: TaskId): string | null => {
    const view = service.view().task(id);
    return view && warnAboutRepeating(foundTaskJson(service.view(), { type: 'found', view }));
  };
  const findOutdatedView = (task: TaskId, askedBy: string | null): ReplyDecision | null => {
    const work = workWithStep(piecesOfWork(tasksJson(service.view())), task);
    const asking = work ? findAskingTask(work) : null;
    if (asking === askedBy) return null;
    return { type: 'refusal', refusal: { type: asking === null ? 'question-closed' : 'new-question' } };
  };
  return {
    send: oncePerRequest(async (task, { askedBy, ...request }) => {
      const reply = replyFromTerminal(request);
      const decision = (askedBy === undefined ? null : findOutdatedView(task, askedBy)) ?? replies.decide(task, reply);
      if (decision.type === 'note') requireWithinReach(service, decision.task.task.id, '/peer');
      const isBareRetry = decision.type === 'branch' && reply.intent === 'retry';
      const warning =
        decision.type === 'next-round'
          ? findRepeatWarning(decision.task.task.id)
          : isBareRetry && explainRetry(decision.continues, service);
      const continuesWork = decision.type === 'next-round' && decision.task.state.phase.name !== 'done';
      const saveNotices = continuesWork ? await awaitLastSave(service, decision.task.task.body.key) : [];
      const outcome = await replies.carryOut(decision, reply);
      if (outcome.type === 'sent') {
        const { result, notices } = outcome;
        if (result.type !== 'submitted') return { reply: result, notices };
        return { reply: result, notices: [...notices, ...saveNotices, ...(warning ? [warning] : [])] };
      }
      if (outcome.type !== 'refusal') throw new ControlError('not-found', 'the task is not known here');
      const [code, reason] = [errorCodes[outcome.refusal.type], formatReplyRefusal(outcome.refusal)];
      if (code !== undefined) throw new ControlError(code, reason);
      return { reply: { type: 'refused', reason }, notices: [] };
    }),
    completeRestart: (draft) => replies.reader.withEarlierRoundsOrKeep(draft),
  };
}
