import { type WallMs, wallMs } from '../../protocol/values/ids.ts';
import type { RepositoryName } from '../api/github.ts';
import type { EventContext } from '../watch/handle.ts';
import type { TriggerHistory } from '../watch/history.ts';
import { memoryMs } from '../watch/triggers.ts';
import type { PullClient } from './client.ts';
import type { OwnPull, PullMesh } from './pull-mesh.ts';

interface Parts {
  readonly client: Pick<PullClient, 'obstacleTo'>;
  readonly mesh: Pick<PullMesh, 'ownPulls'>;
  readonly history: TriggerHistory;
  readonly now: () => WallMs;
}

/**
 * What people ask for on pull requests, with the same words as on issues. On the mesh's own, that also applies to the
 * issue. Somebody else's is looked after from then on, like the mesh's own.
 */
export class AskedPulls {
  readonly #parts: Parts;
  readonly #adopted = new Set<number>();

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Handles the events of pull requests. Only the follower starts tasks for them. */
  deskFor(context: EventContext, repository: RepositoryName): EventContext {
    const { client, mesh, history } = this.#parts;
    const own = new Map(mesh.ownPulls(repository).map(({ number, issue }) => [number, issue?.number ?? number]));
    const topicOf = (pull: number): number => own.get(pull) ?? pull;
    return {
      ...context,
      history: {
        add: (trigger) => {
          if (!own.has(trigger.issue) && trigger.type === 'start') this.#adopted.add(trigger.issue);
          history.add({ ...trigger, issue: topicOf(trigger.issue) });
        },
        stoppedAt: (pull, until) => history.stoppedAt(topicOf(pull), until),
      },
      // Every request counts, whatever came before it.
      rounds: (pull) => [{ askedAt: wallMs(0), endedAt: wallMs(0), pull }],
      isBlocked: async () => false,
      isFull: () => false,
      start: ({ issue, at }) => client.obstacleTo(repository, issue, at),
      stop: async () => {},
    };
  }

  /** Somebody else's pull requests that the mesh looks after, or did until a person stopped it. */
  adopted(repository: RepositoryName): readonly OwnPull[] {
    const { mesh, history, now } = this.#parts;
    const own = new Set(mesh.ownPulls(repository).map(({ number }) => number));
    return [...this.#adopted].flatMap((number) => {
      const askedAt = history.startedAt(number);
      if (own.has(number) || askedAt === null || askedAt < now() - memoryMs) return [];
      return { number, task: null, issue: null, askedAt };
    });
  }
}
