import { nullIfNotFound } from '../../forge/errors.ts';
import type { ForgeRepository } from '../../forge/server.ts';
import { type WallMs, wallMs } from '../../protocol/values/ids.ts';
import type { EventContext } from '../intake/handle-events.ts';
import type { TriggerHistory } from '../intake/history.ts';
import type { WatcherMesh } from '../intake/mesh.ts';
import { maxEventAgeMs } from '../intake/triggers.ts';
import { findPushObstacle } from './open-pull.ts';
import type { ExpiredPull, TrackedPull } from './pull-mesh.ts';

interface PullCommandsDeps {
  readonly forge: ForgeRepository;
  readonly mesh: Pick<WatcherMesh, 'listMeshPulls' | 'listExpiredPulls'>;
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
  eventContextFor(context: EventContext): EventContext {
    const { forge, mesh, history } = this.#deps;
    const issueByPull = new Map(
      mesh.listMeshPulls(forge.name).map(({ number, issue }) => [number, issue?.number ?? number]),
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
        isParentStopped: (pull, at) => history.isParentStopped(issueNumberOf(pull), at),
      },
      // Pretend that the pull request has one finished task, so that every command is accepted regardless of earlier
      // commands.
      listRounds: (pull) => [{ requestedAt: wallMs(0), endedAt: wallMs(0), pull }],
      forgottenUntil: () => 0,
      // `start` below checks the pull request itself.
      wasOpen: async () => false,
      reportIfBlocked: async () => false,
      isAtTaskLimit: () => false,
      start: async ({ issue, at }) => {
        const pull = await nullIfNotFound(forge.reviews.fetchPull(issue));
        if (pull === null) return null;
        if (pull.state === 'open') return findPushObstacle(pull);
        return (pull.endedAt ?? at) < at ? `#${issue} was ${pull.state} before: ask for more on an issue` : null;
      },
      stop: async () => {},
    };
  }

  /** Returns other users' pull requests that the mesh has adopted, including those that a user has since stopped. */
  listAdoptedPulls(): readonly TrackedPull[] {
    const { forge, mesh, history, now } = this.#deps;
    const meshPullNumbers = new Set(mesh.listMeshPulls(forge.name).map(({ number }) => number));
    return [...this.#adoptedPullNumbers].flatMap((number) => {
      const askedAt = history.startedAt(number);
      if (meshPullNumbers.has(number) || askedAt === null || askedAt < now() - maxEventAgeMs) return [];
      return { number, task: null, issue: null, askedAt };
    });
  }

  /** Returns the mesh's own and the adopted pull requests whose time is over, unless a user has asked again. */
  listExpiredPulls(): readonly ExpiredPull[] {
    const { forge, mesh, history, now } = this.#deps;
    const adopted = [...this.#adoptedPullNumbers].map((number) => ({
      number,
      expiredAt: (history.startedAt(number) ?? now()) + maxEventAgeMs,
    }));
    const isFollowed = (pull: number) => adopted.some(({ number, expiredAt }) => number === pull && expiredAt >= now());
    return [...mesh.listExpiredPulls(forge.name), ...adopted].filter(({ number }) => !isFollowed(number));
  }
}
