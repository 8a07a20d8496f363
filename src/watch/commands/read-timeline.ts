import { MeshComments } from '../../forge/comments.ts';
import type { ForgeRepository } from '../../forge/server.ts';
import { markerPrefix } from '../../forge/text/marker.ts';
import type { Watch } from '../../protocol/watch.ts';
import { findRefusalReason } from './authorization.ts';
import type { Command, GivenCommand, Grammar } from './command.ts';
import { buildTimeline, type ForbiddenCommand, type History, listCommands, type Timeline } from './timeline.ts';
import type { Writers } from './writers.ts';

export interface TimelineDeps extends Pick<Grammar, 'isSpecialty'> {
  readonly forge: ForgeRepository;
  readonly writers: Pick<Writers, 'has'>;
  watch(): Watch;
}

/** Turns histories into timelines. It asks the forge only who may write. */
export class TimelineReader {
  readonly #deps: TimelineDeps;
  readonly #meshComments: MeshComments;

  constructor(deps: TimelineDeps) {
    this.#deps = deps;
    this.#meshComments = new MeshComments(deps.forge);
  }

  /** `asked` is the login of the person whom an agent has asked. @throws ForgeError */
  async read(history: History, asked?: string): Promise<Timeline> {
    const { watch, isSpecialty } = this.#deps;
    const allowed: Command[] = [];
    const forbidden: ForbiddenCommand[] = [];
    for (const command of listCommands(history, { label: watch().label, isSpecialty }, asked)) {
      const refusal = await this.#findRefusal(command);
      if (refusal === null) allowed.push(command);
      else if (command.type !== 'reply') forbidden.push({ ...command, refusal });
    }
    return buildTimeline(history, allowed, forbidden, await this.#meshComments.filter(history.comments, markerPrefix));
  }

  async #findRefusal({ type, source, by }: GivenCommand): Promise<string | null> {
    // The forge lets only an issue's author and the maintainers close it.
    if (source === 'closed') return null;
    if (type === 'merge' && by?.isBot) return 'only a person can ask for a merge';
    return findRefusalReason(by, this.#deps.watch(), this.#deps.writers);
  }
}
