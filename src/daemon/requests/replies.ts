/** Connects `peer answer`, `peer retry` and the web page to `watch/replies/`. */
import type { Environment } from '../../base/process-context.ts';
import { openForge } from '../../forge/open.ts';
import { ControlError } from '../../peer/control/errors.ts';
import { foundTaskJson } from '../../peer/control/json.ts';
import type { ReplyService } from '../../peer/control/tasks/handlers.ts';
import { requireWithinReach } from '../../peer/control/tasks/remote-work.ts';
import type { Log } from '../../peer/driver.ts';
import type { PeerService } from '../../peer/service.ts';
import type { ContinuedBranch } from '../../protocol/task/source.ts';
import type { TaskId } from '../../protocol/values/ids.ts';
import { recheckHint, warnAboutRepeating } from '../../view/follow-ups.ts';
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
  return {
    send: async (task, request) => {
      const reply = replyFromTerminal(request);
      const decision = replies.decide(task, reply);
      if (decision.type === 'note') requireWithinReach(service, decision.task.task.id, '/peer');
      const isBareRetry = decision.type === 'branch' && reply.intent === 'retry';
      const warning =
        decision.type === 'next-round'
          ? findRepeatWarning(decision.task.task.id)
          : isBareRetry && explainRetry(decision.continues, service);
      const outcome = await replies.carryOut(decision, reply);
      if (outcome.type === 'sent') {
        const { result, notices } = outcome;
        return { reply: result, notices: result.type === 'submitted' && warning ? [...notices, warning] : notices };
      }
      if (outcome.type !== 'refusal') throw new ControlError('not-found', 'the task is not known here');
      const [code, reason] = [errorCodes[outcome.refusal.type], formatReplyRefusal(outcome.refusal)];
      if (code !== undefined) throw new ControlError(code, reason);
      return { reply: { type: 'refused', reason }, notices: [] };
    },
    completeRestart: (draft) => replies.reader.withEarlierRoundsOrKeep(draft),
  };
}
