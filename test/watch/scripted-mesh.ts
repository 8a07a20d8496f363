import type { Command, Reply } from '../../src/peer/core/step/io.ts';
import { appendNote, cancel, setPriority, type TaskState } from '../../src/protocol/state.ts';
import type { PeerId, TaskId, WallMs } from '../../src/protocol/values/ids.ts';
import type { LocalPc } from '../../src/watch/mesh/mesh.ts';
import { FakeService, makeView } from '../peer/control/fake-service.ts';

/** A peer without agents: it stores what a watch tells it, and a test ends the tasks by hand. */
export class ScriptedMesh extends FakeService {
  readonly #now: () => WallMs;

  constructor(now: () => WallMs) {
    super();
    this.#now = now;
    this.reply = (command) => this.carryOut(command);
  }

  carryOut(command: Command): Reply {
    switch (command.type) {
      case 'submit': {
        const round = this.rounds(command.draft.key).length + 1;
        const view = makeView(command.draft.title, {}, { ...command.draft, round }, this.#now());
        this.views.set(view.task.id, view);
        return { type: 'submitted', task: view.task.id };
      }
      case 'retry':
        return { type: 'submitted', task: command.task };
      case 'cancel':
        this.update(command.task, (state) => cancel(state, command.reason, null, this.#now()));
        return { type: 'cancelled' };
      case 'note':
        this.update(command.task, (state) => appendNote(state, command.note));
        return { type: 'noted' };
      case 'prioritize':
        this.update(command.task, (state) => setPriority(state, command.priority));
        return { type: 'prioritized' };
      case 'pulls':
        for (const pull of command.pulls)
          for (const [id, view] of this.views) {
            const { phase } = view.state;
            if (phase.name === 'done' && phase.result.pullRequest?.number === pull.number)
              this.views.set(id, { ...view, pull });
          }
        return { type: 'pulls-noted' };
      default:
        return { type: 'pulls-noted' };
    }
  }

  update(id: TaskId, change: (state: TaskState) => TaskState): void {
    const view = this.views.get(id);
    if (view !== undefined) this.change({ ...view, state: change(view.state) });
  }
}

/** A PC that has never run an older version. */
export const localPc: LocalPc = {
  id: 'alpha' as PeerId,
  server: undefined,
  specialists: new Set(),
  replyRulesSince: 0,
};
