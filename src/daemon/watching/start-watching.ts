import type { SpecialistCatalogue } from '../../agents/specialists/catalogue.ts';
import type { ProcessContext } from '../../base/process-context.ts';
import { every, spawn } from '../../base/supervisor.ts';
import { checkToken } from '../../github/api/access.ts';
import { ForgeError } from '../../github/api/errors.ts';
import { createOctokit } from '../../github/api/github-http.ts';
import { gitHubSettings } from '../../github/api/settings.ts';
import { BlockedClient, formatBlockers } from '../../github/blocked/client.ts';
import { findLoginProblem } from '../../github/logins/login.ts';
import { fetchBacklog } from '../../github/watch/backlog.ts';
import { WatchClient } from '../../github/watch/client.ts';
import type { WebhookDelivery } from '../../github/watch/events.ts';
import { prepareWatch } from '../../github/watch/prepare-watch.ts';
import { type Clock, Watcher } from '../../github/watch/watcher.ts';
import { ControlError } from '../../peer/control/errors.ts';
import type { WatchJson } from '../../peer/control/watch-shapes.ts';
import type { WatchService } from '../../peer/control/watches.ts';
import type { Reply } from '../../peer/core/step/io.ts';
import type { Log } from '../../peer/driver.ts';
import type { PeerService } from '../../peer/service.ts';
import { type WallMs, wallMs } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { type Watch, type WatchKey, watchKeyOf } from '../../protocol/watch.ts';
import { reportBranchStates } from './folder-branches.ts';
import type { IdlePullCache } from './idle-pull-cache.ts';
import { reportUnwatchedPulls } from './unwatched-pulls.ts';
import { type SubmitOutcome, WatchedIssues } from './watched-issues.ts';

/** Creates a clock whose timer callbacks run under the supervisor, which logs their errors under `name`. */
export const supervisedClock = (name: string): Clock => ({
  now: () => wallMs(Date.now()),
  after: (ms, run) => {
    const timer = setTimeout(() => spawn(name, run), ms);
    return () => clearTimeout(timer);
  },
});

/**
 * How often to poll pull requests in unwatched repositories. Unchanged responses do not count against the rate limit.
 */
const unwatchedPollIntervalMs = 2 * 60_000;
/**
 * How often to check result branches in local folders. Each check takes two git commands, and users look at the status
 * soon after a merge.
 */
const branchPollIntervalMs = 30_000;
const saveIntervalMs = 10_000;
/** How often to retry a token that GitHub has rejected. */
const loginRetryIntervalMs = 60_000;

export interface RunningWatcher extends WatchService {
  /** Handles a webhook delivery. Must not throw, because no caller awaits it. */
  readonly deliver: (delivery: WebhookDelivery) => void;
  readonly close: () => void;
  /** Returns when the mesh may next use this PC's GitHub rate limit: now, or after GitHub resets it. */
  readonly freeAt: () => WallMs;
}

/** Starts watching repositories, and starts the related periodic jobs. They run until `close` is called. */
export function startWatching(
  context: ProcessContext,
  service: PeerService,
  catalogue: SpecialistCatalogue,
  log: Log,
  idlePulls: IdlePullCache | null = null,
): RunningWatcher {
  const settings = gitHubSettings(context.env);
  const clock = supervisedClock('watching repositories');
  const issues = new WatchedIssues(context, service, catalogue, log, idlePulls);
  const clientIfLoggedIn = (): WatchClient | null =>
    settings.login.isAvailable ? new WatchClient(settings, clock.now) : null;
  const createWatcher = (watchClient: WatchClient | null): Watcher =>
    new Watcher({
      client: watchClient,
      mesh: issues,
      clock,
      onTrigger: ({ owner, name }, { issue, event, by }, refusal) => {
        const description = `${owner}/${name}#${issue}: ${event} by ${by?.login ?? 'a deleted account'}`;
        log('info', refusal === null ? 'issue-event' : 'issue-event-refused', {
          reason: refusal === null ? description : `${description}: ${refusal}`,
        });
      },
      updateWatch: (key, current) => renewWatch(service, key, current),
      warn: (repository, problem) =>
        log(problem === null ? 'info' : 'warn', 'watch', {
          reason: problem === null ? `this PC can poll ${repository}` : `this PC cannot poll ${repository}: ${problem}`,
        }),
    });
  let client = clientIfLoggedIn();
  let watcher = createWatcher(client);
  const unsubscribe = service.subscribe(({ type }) => {
    if (type === 'watches') watcher.refresh();
  });
  const pollUnwatchedPulls = async (): Promise<void> => {
    if (client === null) {
      // The login may appear late: on macOS, `gh` stores it in the keychain, which unlocks only at user login, after
      // services have started.
      client = clientIfLoggedIn();
      if (client === null) return;
      watcher.close();
      watcher = createWatcher(client);
    }
    await reportUnwatchedPulls(service, issues, client.pulls, clock.now);
  };
  const stopFunctions = [
    startPolling('looking at branches in folders', branchPollIntervalMs, () =>
      reportBranchStates(service, clock.now()),
    ),
    startPolling('looking at pull requests', unwatchedPollIntervalMs, pollUnwatchedPulls),
    every('saving the state of pull requests', saveIntervalMs, () => issues.saveIdlePulls()),
    every('checking the GitHub login', loginRetryIntervalMs, async () => {
      // Tasks wait for this PC until a GitHub request succeeds again, so make one.
      if (findLoginProblem(settings.login)?.code === 'token-rejected') await checkToken(context.env);
    }),
  ];
  return {
    deliver: (delivery) => spawn('handling a webhook', () => watcher.handleWebhook(delivery)),
    close: () => {
      unsubscribe();
      for (const stop of stopFunctions) stop();
      watcher.close();
    },
    freeAt: () => client?.nextRequestAt() ?? clock.now(),
    localStatus: (key) => localStatusJson(watcher.status(key)),
    rateLimit: () => {
      const { rateLimit } = watcher;
      return rateLimit && { ...rateLimit, resetAt: toIsoString(rateLimit.resetAt) };
    },
    prepare: ({ repo, ...watchOptions }, existing) =>
      withControlErrors(async () => {
        if (!settings.login.isAvailable) throw new ControlError('forge', noLoginMessage);
        requireAgent(service);
        const [owner = '', name = ''] = repo.split('/');
        return prepareWatch(createOctokit(settings), { owner, name, ...watchOptions }, existing);
      }),
    submitBacklog: (watch) =>
      withControlErrors(async () => {
        const backlog = [];
        const notes = [];
        const octokit = createOctokit(settings);
        const blocked = new BlockedClient(octokit);
        for (const { issue, trigger } of await fetchBacklog(octokit, watch)) {
          const blockers =
            'refused' in trigger ? [] : await blocked.blockers(watch, issue, (key) => issues.rounds(key));
          if (blockers.length > 0) {
            await blocked.updateProgressComment(watch, issue, blockers);
            notes.push(`#${issue} ${formatBlockers(blockers)}`);
            continue;
          }
          const result: SubmitOutcome =
            'refused' in trigger ? trigger : await issues.submit(watch, trigger).catch(toRefusal);
          if ('task' in result) backlog.push({ issue, task: result.task });
          else if (result.isFull) {
            notes.push(`#${issue} and what comes after it: ${result.refused}; then run this command again`);
            break;
          } else notes.push(`#${issue}: ${result.refused}`);
        }
        return { backlog, notes };
      }),
  };
}

/** Runs `poll` now and then at every interval. Returns a function that stops polling. */
function startPolling(name: string, intervalMs: number, poll: () => Promise<void>): () => void {
  const pollOnce = (): Promise<void> =>
    poll().catch((error: unknown) => {
      // Ignore GitHub errors: the next poll retries soon.
      if (!(error instanceof ForgeError)) throw error;
    });
  spawn(name, pollOnce);
  return every(name, intervalMs, pollOnce);
}

const noLoginMessage =
  'this PC has no GitHub login: set GITHUB_TOKEN or run `gh auth login`, then run `peer stop` and `peer start`';

/** Updates a watch with the repository's current name and id. Returns false if the mesh cannot watch that name. */
async function renewWatch(service: PeerService, key: WatchKey, { owner, name, id }: Watch): Promise<boolean> {
  const watches = new Map(
    service
      .view()
      .watches()
      .map((entry) => [entry.key, entry.watch]),
  );
  // A user may have changed or removed the watch during the GitHub request.
  const existing = watches.get(key);
  if (existing === undefined) return true;
  const current = { ...existing, owner, name, id };
  const newKey = watchKeyOf(current);
  if (newKey === key) return isWatched(await service.command({ type: 'watch', watch: current }));
  // The first version of issue-mesh stores unknown fields only if they are small. If the former name does not fit, set
  // `since` instead, so older events start no work.
  const fitsFormerName = (existing.base ?? '').length + key.length <= Limits.watchBase;
  const historyFields = fitsFormerName ? { formerly: key } : { since: wallMs(Date.now()) };
  const watch = { ...current, ...watches.get(newKey), ...historyFields };
  if (!isWatched(await service.command({ type: 'watch', watch }))) return false;
  await service.command({ type: 'unwatch', key });
  return true;
}

const isWatched = ({ type }: Reply): boolean => type === 'watched';

/** @throws ControlError if no PC can run an agent, because every labelled issue would then wait for one. */
function requireAgent(service: PeerService): void {
  const peers = service.view().peers();
  if (peers.some(({ advert }) => advert.executor !== null)) return;
  throw new ControlError('conflict', 'no PC of the mesh can run an agent: `peer doctor` says what is missing');
}

/** Converts a GitHub error for one issue into a refusal, so the remaining issues are still submitted. */
function toRefusal(error: unknown): { readonly refused: string } {
  if (error instanceof ForgeError) return { refused: error.message };
  throw error;
}

/** Rethrows GitHub errors as control API errors. */
async function withControlErrors<T>(operation: () => Promise<T>): Promise<T> {
  try {
    return await operation();
  } catch (error) {
    throw error instanceof ForgeError ? new ControlError('forge', error.message) : error;
  }
}

function localStatusJson(status: ReturnType<Watcher['status']>): WatchJson['here'] {
  if (status === null) return null;
  const { lastLookAt, problem, refusals, mergeProblem } = status;
  return {
    lastLookAt: lastLookAt && toIsoString(lastLookAt),
    problem,
    ...(mergeProblem !== null && { mergeProblem }),
    refused: refusals.map((refusal) => ({ ...refusal, at: toIsoString(refusal.at) })),
  };
}

const toIsoString = (at: WallMs): string => new Date(at).toISOString();
