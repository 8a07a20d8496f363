import { describeVersion } from '../../../src/protocol/coordination/ballot.ts';
import type { Generation } from '../../../src/protocol/coordination/generation.ts';
import type { TaskState } from '../../../src/protocol/state.ts';
import { type TaskId, taskOfRun } from '../../../src/protocol/values/ids.ts';
import { placeOf } from '../oracles/oracle.ts';
import { attemptOfRun, type Observation, type ObservationOf, type Observer } from './observation.ts';

interface Line {
  readonly at: number;
  /** Null = relevant to every task, such as a fault. */
  readonly about: TaskId | string | null;
  readonly text: string;
}

const kept = 4_000;
const shown = 120;

/** The last relevant events, up to a limit: how a run came to its violation. */
export class EventLog implements Observer {
  #lines: Line[] = [];
  readonly #places = new Map<TaskId, string>();
  /** The last value that each elector has written, by register. */
  readonly #values = new Map<string, TaskState>();

  see(observation: Observation): void {
    if (observation.type === 'record') this.#places.set(observation.task.id, placeOf(observation.task));
    const line = observation.type === 'register' ? this.#write(observation) : lineOf(observation);
    if (line === null) return;
    this.#lines.push({ at: observation.at, ...line });
    if (this.#lines.length > 2 * kept) this.#lines = this.#lines.slice(-kept);
  }

  /** New values only, since promises and renewals are frequent. */
  #write({ peer, task, register }: ObservationOf<'register'>): Omit<Line, 'at'> | null {
    const { accepted, initial } = register;
    if (accepted === null) return null;
    const name = `${peer} ${task} ${initial?.generation?.id}`;
    if (this.#values.get(name) === accepted.value) return null;
    this.#values.set(name, accepted.value);
    const where = generationText(initial?.generation ?? null);
    const text = `${peer} accepts ${describeVersion(accepted.version)}${where}: ${phaseOf(accepted.value)}`;
    return { about: task, text };
  }

  /** Events about this task and its branch, and all faults. Oldest first, after a legend. */
  about(task: TaskId | null): readonly string[] {
    const place = task === null ? undefined : this.#places.get(task);
    const lines = this.#lines.filter(
      ({ about }) => about === null || task === null || about === task || about === place,
    );
    const texts = lines.slice(-shown).map(({ at, text }) => `${at.toFixed(1).padStart(12)}  ${text}`);
    return [
      '    true ms  who, what (versions are number.peer.incarnation#seq; writes are shown once for each elector)',
      ...texts,
    ];
  }
}

const generationText = (generation: Generation | null): string =>
  generation === null ? '' : ` in generation ${generation.number} (${generation.id.slice(0, 4)})`;

function lineOf(observation: Observation): Omit<Line, 'at'> | null {
  switch (observation.type) {
    case 'peer':
      return { about: null, text: `${observation.peer} ${observation.change}` };
    case 'replaced':
      return { about: null, text: `${observation.peer} has lost its disk, and ${observation.by} joins` };
    case 'shut-out':
      return { about: null, text: `${observation.peer}, which was stolen, must get nothing from now on` };
    case 'leaked':
      return { about: null, text: `${observation.peer} gets ${observation.what} from ${observation.from}` };
    case 'internet':
      return { about: null, text: `${observation.peer} is ${observation.isOnline ? 'online' : 'offline'}` };
    case 'cut':
      return { about: null, text: `${observation.kind} of ${observation.peers.join(', ')} starts (${observation.id})` };
    case 'healed':
      return { about: null, text: `cut ${observation.id} is healed` };
    case 'record': {
      const { id, body } = observation.task;
      return {
        about: id,
        text: `${observation.peer} has the record of ${id.slice(0, 8)}, ${body.key}, electors ${body.electorate.join(' ')}`,
      };
    }
    case 'register':
    case 'salvage-kept':
    case 'said':
      return null;
    case 'claim-written': {
      const { holder, ends, open = [] } = observation.claim;
      const held = holder && `attempt ${holder.attempt} of ${holder.name}, which sees [${holder.sees}]`;
      const about = (holder ?? observation.replaced ?? open.at(-1)?.summary ?? ends.at(-1)?.summary)?.task ?? null;
      return {
        about,
        text: `${observation.peer} writes a claim with ${ends.length} ends and ${open.length} open tasks, held by ${held ?? 'nobody'}`,
      };
    }
    case 'told-end':
      return {
        about: observation.task,
        text: `${observation.peer} shows the end: ${JSON.stringify(observation.state.phase)}`,
      };
    case 'pruned': {
      const { task, end } = observation.tombstone;
      return { about: task, text: `${observation.peer} has pruned it, ${end.name}` };
    }
    case 'lease':
      return {
        about: observation.task,
        text: `${observation.peer} ${observation.change} the lease, ballot ${observation.ballot.number}`,
      };
    case 'generation': {
      const { number, electorate, forced } = observation.generation;
      const text = `${observation.peer} has a seat in ${forced ? 'forced ' : ''}generation ${number}: ${electorate.join(' ')}`;
      return { about: observation.task, text };
    }
    case 'taken-over':
      return { about: observation.task, text: `${observation.peer} takes it over` };
    case 'fork-met':
      return { about: observation.task, text: `${observation.peer} gives way to another copy of the task` };
    case 'agent-started':
      return { about: observation.job.task.id, text: `${observation.peer} starts attempt ${observation.job.attempt}` };
    case 'agent-told':
      return ofRun(
        observation.run,
        `${observation.peer} tells attempt ${attemptOfRun(observation.run)}: ${observation.note.key}`,
      );
    case 'agent-stopped':
      return ofRun(
        observation.run,
        `${observation.peer} stops attempt ${attemptOfRun(observation.run)}: ${observation.reason}`,
      );
    case 'limited': {
      const { peer, agent, untilMs } = observation;
      return { about: null, text: `${peer} has no quota for ${agent} until ${untilMs} on its wall clock` };
    }
    case 'agent-ended':
      return ofRun(observation.run, `${observation.peer}: attempt ${attemptOfRun(observation.run)} ${observation.how}`);
    case 'checkpoint-kept':
      return { about: observation.task, text: `${observation.peer} has checkpoint ${observation.blob.slice(-6)}` };
    case 'checkpoints-removed':
      return { about: observation.task, text: `${observation.peer} removes its checkpoints` };
    case 'went-on': {
      const { peer, run, blob } = observation;
      return ofRun(run, `${peer} continues attempt ${attemptOfRun(run)} from checkpoint ${blob.slice(-6)}`);
    }
    case 'checked': {
      const { peer, run, own, chosen } = observation;
      const results = own.checks.map(({ name, result }) => `${name} ${result}`).join(', ');
      return ofRun(run, `${peer} has run the checks: ${results}${chosen === own ? '' : '; the saved verdict stays'}`);
    }
    case 'wants-grant': {
      const { peer, run, step } = observation;
      return ofRun(run, `${peer} wants to ${step} for attempt ${attemptOfRun(run)}`);
    }
    case 'granted': {
      const { peer, run, step, untilMs } = observation;
      return ofRun(run, `${peer} may ${step} for attempt ${attemptOfRun(run)} until ${untilMs.toFixed(1)}`);
    }
    case 'pushed': {
      const { by, place, accepted, commit, replaced } = observation;
      const who = by === null ? 'a person' : `attempt ${attemptOfRun(by)} of ${by.slice(0, 8)}`;
      const what = `${commit.slice(-6)} over ${replaced?.slice(-6) ?? 'nothing'}`;
      return { about: place, text: `${who} pushes ${what} to ${place}: ${accepted ? 'accepted' : 'refused'}` };
    }
    case 'pull-opened': {
      const { by, place, number } = observation;
      const who = by === null ? 'a person' : `attempt ${attemptOfRun(by)}`;
      return { about: place, text: `${who} opens #${number} for ${place}` };
    }
    case 'pull-ended':
      return { about: observation.place, text: `#${observation.number} of ${observation.place} is ${observation.how}` };
    case 'branch-removed':
      return { about: observation.place, text: `${observation.place} is removed` };
    case 'replied':
      return {
        about: 'task' in observation.reply ? observation.reply.task : observation.id,
        text: `${observation.peer} replies ${observation.reply.type}`,
      };
    case 'shows':
      return { about: observation.task, text: `${observation.peer} shows ${observation.phase ?? 'nothing'}` };
    case 'shows-merged-task':
    case 'shows-dismissed-task':
      return { about: observation.task, text: `${observation.peer} shows it as ${observation.resolution ?? 'open'}` };
    case 'told': {
      const { peer, run, report } = observation;
      const cost = 'costUsd' in report ? `, ${report.costUsd}` : '';
      return ofRun(run, `${peer} is told of attempt ${attemptOfRun(run)}: ${report.type}${cost}`);
    }
    case 'watch-kept': {
      const { key, edit, watch } = observation.entry;
      const what = `${edit.count} by ${edit.by}: ${watch?.label ?? 'removed'}`;
      return { about: key, text: `${observation.peer} has ${key}, edit ${what}` };
    }
    case 'issue-closed':
      return { about: null, text: `${observation.key} is closed` };
    case 'shows-open-tasks':
    case 'shows-result':
    case 'watched':
    case 'leads':
    case 'answered':
    case 'declined':
    case 'asked':
    case 'spent':
    case 'counted':
      return null;
  }
}

const ofRun = (run: Parameters<typeof taskOfRun>[0], text: string): Omit<Line, 'at'> => ({
  about: taskOfRun(run),
  text,
});

const phaseOf = ({ phase, moved, attemptsStarted }: TaskState): string => {
  const what =
    'attempt' in phase ? `${phase.name} ${phase.attempt} to ${phase.worker}` : `${phase.name} after ${attemptsStarted}`;
  return moved === null ? what : `${what}, sealed for ${moved.id.slice(0, 4)}: ${moved.electorate.join(' ')}`;
};
