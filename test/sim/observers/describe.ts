import { type Ballot, describeVersion, type Version } from '../../../src/protocol/coordination/ballot.ts';
import { originGenerationId } from '../../../src/protocol/coordination/generation.ts';
import type { Gossip, Message } from '../../../src/protocol/messages.ts';
import type { Phase, TaskState } from '../../../src/protocol/state.ts';
import type { GenerationId } from '../../../src/protocol/values/ids.ts';
import { shortPeerId, shortTaskId } from '../../../src/protocol/values/short-ids.ts';
import type { WatchEntry } from '../../../src/protocol/watching/watch.ts';

/** Describes a message on one line for logs, transcripts and traces: short, greppable, without secrets. */
export function describeMessage(message: Message | Gossip): string {
  const { type } = message;
  switch (message.type) {
    case 'task':
      return `${type} (${message.record.bytes.length} bytes)`;
    case 'stored':
    case 'need-task':
    case 'outcome-ack':
    case 'need-summary':
      return `${type} ${shortTaskId(message.task)}`;
    case 'preflight':
    case 'preflight-ok':
    case 'leaving':
      return type;
    case 'prepare':
    case 'release':
      return `${type} ${shortTaskId(message.task)}${inGeneration(message.generation)} ${ballotText(message.ballot)}`;
    case 'promise': {
      const found = message.accepted === null ? 'nothing accepted' : acceptedText(message.accepted);
      return `${type} ${shortTaskId(message.task)}${inGeneration(message.generation)} ${ballotText(message.ballot)}, ${found}`;
    }
    case 'prepare-reject': {
      const why = message.holder === null ? 'promised higher' : `held by ${shortPeerId(message.holder.peer)}`;
      return `${type} ${shortTaskId(message.task)} ${ballotText(message.ballot)}, ${why}`;
    }
    case 'accept': {
      const what = message.value === null ? 'renewal' : stateText(message.value);
      return `${type} ${shortTaskId(message.task)}${inGeneration(message.generation)} ${describeVersion(message.version)}, ${what}`;
    }
    case 'accepted':
      return `${type} ${shortTaskId(message.task)}${inGeneration(message.generation)} ${describeVersion(message.version)}`;
    case 'committed':
      return `${type} ${shortTaskId(message.task)} ${describeVersion(message.version)}`;
    case 'accept-reject':
      return `${type} ${shortTaskId(message.task)} ${describeVersion(message.version)}, ${message.reason}`;
    case 'need-install':
    case 'installed':
      return `${type} ${shortTaskId(message.task)}${inGeneration(message.generation)}`;
    case 'install':
      return `${type} ${shortTaskId(message.task)} ${stateText(message.state)}`;
    case 'read':
      return `${type} ${shortTaskId(message.task)}`;
    case 'read-answer':
      return `${type} ${shortTaskId(message.task)} ${stateText(message.state)}`;
    case 'call':
    case 'assign':
    case 'report':
      return `${type} ${shortTaskId(message.task)} attempt ${message.attempt}`;
    case 'answer': {
      const { answer } = message;
      const what = answer.type === 'bid' ? `bid ${answer.score.toFixed(3)}` : answer.why.code;
      return `${type} ${shortTaskId(message.task)} attempt ${message.attempt}, ${what}`;
    }
    case 'heartbeat':
    case 'progress':
      return `${type} ${shortTaskId(message.task)} attempt ${message.attempt}${message.progress === null ? '' : `, ${message.progress.text}`}`;
    case 'heartbeat-ack':
      return `${type} ${shortTaskId(message.task)} attempt ${message.attempt}, ${message.standing}`;
    case 'publish-request':
      return `${type} ${shortTaskId(message.task)} attempt ${message.attempt}, ${message.step} ${message.commit.slice(0, 8)}`;
    case 'publish-grant':
      return `${type} ${shortTaskId(message.task)} attempt ${message.attempt}, ${message.validMs} ms`;
    case 'outcome':
      return `${type} ${shortTaskId(message.task)} attempt ${message.attempt}, ${message.outcome.type}`;
    case 'prioritize':
      return `${type} ${shortTaskId(message.task)} ${message.priority}`;
    case 'prioritized':
      return `${type} ${shortTaskId(message.task)}`;
    case 'note':
      return `${type} ${shortTaskId(message.task)} ${message.note.key}`;
    case 'note-answer':
      return `${type} ${shortTaskId(message.task)}, ${message.result}`;
    case 'cancel':
    case 'take':
      return `${type} ${shortTaskId(message.task)}`;
    case 'cancel-answer':
      return `${type} ${shortTaskId(message.task)}, ${message.result}`;
    case 'sync-root':
    case 'sync-buckets':
      return type;
    case 'sync-entries':
      return `${type} ${message.entries.length}`;
    case 'summary': {
      const { task, version, state } = message.summary;
      return `${type} ${shortTaskId(task)} ${describeVersion(version)}, ${stateText(state)}`;
    }
    case 'watch':
      return `${type} ${watchText(message.entry)}`;
    case 'pulls':
      return `${type} ${message.pulls.map(({ repository, number, state }) => `${repository}!${number} ${state}`).join(', ')}`;
    case 'end-query':
      return `${type} ${message.pulls.map(({ repository, number }) => `${repository}!${number}`).join(', ')}`;
    case 'waiting-issues':
      return `${type} ${message.repository}`;
    case 'parts':
      return `${type} ${message.repository}#${message.parent} ${message.state}`;
    case 'resolution':
      return `${type} ${shortTaskId(message.task)} ${message.resolution.state}`;
    case 'resolutions':
      return `${type} ${message.entries.length}`;
    case 'watches':
      return `${type} ${message.entries.map(watchText).join(', ')}`;
    case 'claim':
      return `claim held by ${message.holder?.name ?? 'nobody'}`;
    case 'salvaged':
      return `salvaged ${message.saved.checkpoint.blob.slice(-6)}`;
    case 'members':
      return `${type} ${message.members.length}${message.key === null ? '' : ', with the key'}`;
    case 'incompatible-peer':
      return `${type} ${shortPeerId(message.peer)}`;
    case 'tombstone':
      return `${type} ${shortTaskId(message.tombstone.task)}, ${message.tombstone.end.name}`;
    case 'submit':
      return `${type} ${message.draft.key}`;
    case 'submit-answer':
      return `${type} ${message.reply.type}`;
    case 'log-query':
      return `${type} ${shortTaskId(message.task)}`;
    case 'log-piece':
      return type;
    case 'advert':
      return `${type} of ${message.advert.name}, ${message.advert.running} of ${message.advert.capacity} slots`;
  }
}

export function stateText({ phase, generation, moved }: TaskState): string {
  const where = generation === null ? '' : ` in generation ${generation.number}`;
  const seal = moved === null ? '' : `, sealed for generation ${moved.number} of ${moved.electorate.length}`;
  return `${phaseText(phase)}${where}${seal}`;
}

const phaseText = (phase: Phase): string =>
  phase.name === 'assigned' || phase.name === 'publishing'
    ? `${phase.name} ${phase.attempt} to ${shortPeerId(phase.worker)}`
    : phase.name;

const acceptedText = ({ version, value }: { readonly version: Version; readonly value: TaskState }): string =>
  `${describeVersion(version)} ${stateText(value)}`;

const watchText = ({ key, edit, watch }: WatchEntry): string =>
  `${key} ${edit.count}.${shortPeerId(edit.by)}${watch === null ? ' removed' : ''}`;

const inGeneration = (id: GenerationId): string => (id === originGenerationId ? '' : `/${id.slice(0, 4)}`);
const ballotText = ({ number, peer, incarnation }: Ballot): string => `${number}.${shortPeerId(peer)}.${incarnation}`;
