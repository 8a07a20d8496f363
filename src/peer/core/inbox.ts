import { isTerminal } from '../../protocol/state.ts';
import type { PeerId, TaskId } from '../../protocol/values/ids.ts';
import type { Machines } from './machines.ts';
import type { ReceivedGossip, ReceivedMessage } from './step/io.ts';
import type { Step } from './step/step.ts';
import { isTooOldToAccept } from './tasks/age.ts';

/**
 * Dispatches a message to the state machine that handles it, and notifies the state machines that depend on the result.
 */
export function dispatchMessage(machines: Machines, from: PeerId, message: ReceivedMessage, step: Step): void {
  const { registers, seats, generations, leaders, worker, bidder, taskUpdates, submissions, requests, sync } = machines;
  switch (message.type) {
    case 'task':
      return taskUpdates.onRecord(from, message.task, step);
    case 'stored':
      return submissions.onStored(from, message.task, step);
    case 'need-task':
      return sendTaskRecord(machines, from, message.task, step);
    case 'preflight':
      return step.send(from, { type: 'preflight-ok', nonce: message.nonce });
    case 'preflight-ok':
      return submissions.onPreflightOk(from, message, step);
    case 'prepare':
      if (registers.onPrepare(from, message, step)) seats.onPromised(from, message.task, step);
      return;
    case 'accept':
      if (registers.onAccept(from, message, step)) seats.onAccepted(message, step);
      return;
    case 'release':
      if (registers.onRelease(from, message)) seats.onReleased(message.task, step);
      return;
    case 'promise':
    case 'prepare-reject':
      // An elector's reply implies that it has the task on disk.
      submissions.onStored(from, message.task, step);
      return leaders.onElectionReply(from, message, step);
    case 'accepted':
    case 'accept-reject':
      return leaders.onElectionReply(from, message, step);
    case 'installed':
      generations.onMessage(from, message, step);
      return leaders.onElectorReady(message.task, from, step);
    case 'need-install':
    case 'install':
    case 'read':
    case 'read-answer':
      return generations.onMessage(from, message, step);
    case 'leaving':
      generations.onMessage(from, message, step);
      return leaders.reevaluateAll(step);
    case 'call': {
      const entry = machines.catalogue.get(message.task);
      if (entry === undefined) return machines.catalogue.requestRecord(from, message.task, step);
      return bidder.answerCallForBids(entry.task, message.attempt, from, step);
    }
    case 'answer':
      seats.onAnswer(from, message, step);
      return leaders.reevaluate(message.task, step);
    case 'assign': {
      // I8: the task's end can overtake its assignment. No later message would stop that agent.
      const state = machines.catalogue.get(message.task)?.state;
      if (state !== undefined && isTerminal(state)) return registers.sendSummary(from, message.task, step);
      bidder.clearBids(message.task);
      return worker.onAssign(from, message, bidder.termsFor(message.task, message.attempt, step), step);
    }
    case 'report':
      return worker.onReportRequest(from, message, step);
    case 'heartbeat':
    case 'publish-request':
    case 'outcome':
      return leaders.onWorkerMessage(from, message, step);
    case 'heartbeat-ack':
      return worker.onHeartbeatAck(from, message, step);
    case 'publish-grant':
      return worker.onGrant(message, step);
    case 'outcome-ack':
      return worker.onOutcomeAck(message, step);
    case 'cancel':
      seats.onCancel(from, message, step);
      return leaders.reevaluate(message.task, step);
    case 'note':
      seats.onNote(from, message, step);
      return leaders.reevaluate(message.task, step);
    case 'prioritize':
      seats.onPrioritize(from, message, step);
      return leaders.reevaluate(message.task, step);
    case 'prioritized':
      return requests.onPrioritized(message, step);
    case 'take':
      return worker.onTakeover(message, step);
    case 'note-answer':
      return requests.onNoteAnswer(message, step);
    case 'cancel-answer':
      return requests.onCancelAnswer(message, step);
    case 'sync-root':
      return sync.onRoot(from, message, step);
    case 'sync-buckets':
      return sync.onBuckets(from, message, step);
    case 'sync-entries':
      return sync.onEntries(from, message, step);
    case 'watches':
      return machines.watches.onEntries(from, message, step);
    case 'resolutions':
      return machines.resolutions.onMissed(from, message, step);
    case 'end-query':
      return machines.resolutions.onEndQuery(from, message.pulls, step);
    case 'members':
      machines.members.onMembers(from, message.members, message, step);
      return machines.claimKeeper.onPeersChanged(step);
    case 'incompatible-peer':
      return machines.incompatiblePeers.onRelayedIntroduction(message, step);
    case 'summary':
      return taskUpdates.onSummary(from, message.summary, step);
    case 'committed':
      return taskUpdates.onCommitted(from, message, step);
    case 'need-summary':
      return registers.sendSummary(from, message.task, step);
    case 'claim':
      return machines.claimKeeper.onAnnouncement(message, step);
    case 'salvaged':
      return machines.salvage.onOffer(message, step);
    case 'tombstone':
      return machines.pruning.onTombstone(message.tombstone, step);
    case 'submit': {
      const requester = { type: 'client', peer: from, request: message.request } as const;
      return submissions.submit(message.draft, message.again, requester, step);
    }
    case 'submit-answer':
      return requests.onSubmitAnswer(message, step);
    case 'advert':
    case 'progress':
    case 'watch':
    case 'pulls':
    case 'waiting-issues':
    case 'parts':
    case 'resolution':
      return dispatchGossip(machines, from, message, step);
    default:
      return message satisfies never;
  }
}

/**
 * Sends a task's record to a peer that lacks it, then resends the messages that the peer could not handle without the
 * record. Sends a tombstone instead if the task is pruned or too old. An elector that the task has moved to gets even
 * an old task's record.
 */
function sendTaskRecord(
  { config, catalogue, generations, leaders }: Machines,
  to: PeerId,
  id: TaskId,
  step: Step,
): void {
  const entry = catalogue.get(id);
  const isRecipientElector = entry?.state.generation?.electorate.includes(to) ?? false;
  const shouldWithholdRecord =
    entry === undefined || (isTooOldToAccept(entry.task, step, config.timing) && !isRecipientElector);
  if (shouldWithholdRecord) return catalogue.sendTombstone(to, id, step);
  step.send(to, { type: 'task', record: entry.task.signed });
  generations.moves.onRecordSent(id, to, step);
  leaders.onElectorReady(id, to, step);
}

export function dispatchGossip(machines: Machines, from: PeerId, gossip: ReceivedGossip, step: Step): void {
  const { catalogue, adverts, taskUpdates } = machines;
  switch (gossip.type) {
    case 'task':
      return taskUpdates.onRecord(null, gossip.task, step);
    case 'advert':
      return adverts.onAdvert(from, gossip.advert, step);
    case 'summary':
      return taskUpdates.onSummary(from, gossip.summary, step);
    case 'progress':
      return catalogue.updateProgress(gossip.task, gossip.attempt, gossip.progress, step);
    case 'watch':
      return machines.watches.applyRemote([gossip.entry], step);
    case 'pulls':
      return machines.resolutions.onPulls(gossip.pulls, step);
    case 'waiting-issues':
    case 'parts':
      return machines.resolutions.onReport(gossip, step);
    case 'resolution':
      return machines.resolutions.record(gossip.task, gossip.resolution, step);
  }
}
