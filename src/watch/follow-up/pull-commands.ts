import type { RepositoryName } from '../../forge/github/api/github.ts';
import type { PullClient } from '../../forge/github/reviews.ts';
import { type WallMs, wallMs } from '../../protocol/values/ids.ts';
import type { EventContext } from '../intake/handle-events.ts';
import type { TriggerHistory } from '../intake/history.ts';
import { maxEventAgeMs } from '../intake/triggers.ts';
import type { FollowUpMesh, TrackedPull } from './pull-mesh.ts';

interface PullCommandsDeps {
  readonly client: Pick<PullClient, 'findCommandObstacle'>;
  readonly mesh: Pick<FollowUpMesh, 'listMeshPulls'>;
  readonly history: TriggerHistory;
  readonly now: () => WallMs;
}

/**
 * Handles user commands on pull requests. The syntax is the same as on issues. A command on one of the mesh's pull
 * requests also applies to the linked issue. A start command on someone else's pull request makes the mesh adopt
 * (follow) that pull request.
 */
export class PullCommands {
  readonly #deps: PullCommandsDeps;
  readonly #adoptedPullNumbers = new Set<number>();

  constructor(deps: PullCommandsDeps) {
    this.#deps = deps;
  }

  /**
   * Adapts `context`, which handles events on issues, to events on pull requests. The adapted context validates each
   * command and records it in the history, but starts and stops no tasks. `Follower` does that at its next poll.
   */
  eventContextFor(context: EventContext, repository: RepositoryName): EventContext {
    const { client, mesh, history } = this.#deps;
    const issueByPull = new Map(
      mesh.listMeshPulls(repository).map(({ number, issue }) => [number, issue?.number ?? number]),
    );
    const issueNumberOf = (pull: number): number => issueByPull.get(pull) ?? pull;
    return {
      ...context,
      history: {
        add: (trigger) => {
          if (!issueByPull.has(trigger.issue) && trigger.type === 'start') this.#adoptedPullNumbers.add(trigger.issue);
          history.add({ ...trigger, issue: issueNumberOf(trigger.issue) });
        },
        stoppedSince: (pull, until) => history.stoppedSince(issueNumberOf(pull), until),
      },
      // Pretend that the pull request has one finished task, so that every command is accepted regardless of earlier
      // commands.
      listRounds: (pull) => [{ requestedAt: wallMs(0), endedAt: wallMs(0), pull }],
      reportIfBlocked: async () => false,
      isAtTaskLimit: () => false,
      start: ({ issue, at }) => client.findCommandObstacle(repository, issue, at),
      stop: async () => {},
    };
  }

  /** Returns other users' pull requests that the mesh has adopted, including those that a user has since stopped. */
  listAdoptedPulls(repository: RepositoryName): readonly TrackedPull[] {
    const { mesh, history, now } = this.#deps;
    const meshPullNumbers = new Set(mesh.listMeshPulls(repository).map(({ number }) => number));
    return [...this.#adoptedPullNumbers].flatMap((number) => {
      const askedAt = history.startedAt(number);
      if (meshPullNumbers.has(number) || askedAt === null || askedAt < now() - maxEventAgeMs) return [];
      return { number, task: null, issue: null, askedAt };
    });
  }
}
