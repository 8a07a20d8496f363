import type { SpecialistCatalogue } from '../../agents/specialists/catalogue.ts';
import type { ProcessContext } from '../../base/process-context.ts';
import { every, spawn } from '../../base/supervisor.ts';
import { checkToken } from '../../github/api/access.ts';
import { ForgeError } from '../../github/api/errors.ts';
import { createOctokit } from '../../github/api/github-http.ts';
import { gitHubSettings } from '../../github/api/settings.ts';
import { BlockedClient, waitText } from '../../github/blocked/client.ts';
import { loginTrouble } from '../../github/logins/login.ts';
import { backlogOf } from '../../github/watch/backlog.ts';
import { WatchClient } from '../../github/watch/client.ts';
import type { Delivery } from '../../github/watch/events.ts';
import { prepareWatch } from '../../github/watch/preparation.ts';
import { type Clock, Watcher } from '../../github/watch/watcher.ts';
import { ControlError } from '../../peer/control/errors.ts';
import type { WatchJson } from '../../peer/control/watch-shapes.ts';
import type { Watching } from '../../peer/control/watches.ts';
import type { Reply } from '../../peer/core/step/io.ts';
import type { Log } from '../../peer/driver.ts';
import type { PeerService } from '../../peer/service.ts';
import { type WallMs, wallMs } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { type Watch, type WatchKey, watchKeyOf } from '../../protocol/watch.ts';
import { tellBranches } from './folder-branches.ts';
import type { RestingPulls } from './resting-pulls.ts';
import { tellUnwatched } from './unwatched-pulls.ts';
import { type SubmitOutcome, WatchedIssues } from './watched-issues.ts';

/** Nobody waits for a timer, so the supervisor reports its errors under this name. */
export const supervisedClock = (name: string): Clock => ({
  now: () => wallMs(Date.now()),
  after: (ms, run) => {
    const timer = setTimeout(() => spawn(name, run), ms);
    return () => clearTimeout(timer);
  },
});

/** How often to ask for pull requests that nobody looks after. Unchanged answers cost no rate limit. */
const unwatchedMs = 2 * 60_000;
/** The same for branches in folders. Each takes two git commands, and people look at the status soon after a merge. */
const branchesMs = 30_000;
const saveMs = 10_000;
/** How often to try a token that GitHub has rejected. */
const loginMs = 60_000;

export interface RunningWatcher extends Watching {
  /** Handles a webhook. Must not throw, because nobody waits for it. */
  readonly deliver: (delivery: Delivery) => void;
  readonly close: () => void;
  /** When the mesh may use the quota of this PC's GitHub login: now, or once GitHub has renewed it. */
  readonly freeAt: () => WallMs;
}

/** Watches repositories for as long as the peer runs. */
export function startWatching(
  context: ProcessContext,
  service: PeerService,
  catalogue: SpecialistCatalogue,
  log: Log,
  resting: RestingPulls | null = null,
): RunningWatcher {
  const settings = gitHubSettings(context.env);
  const clock = supervisedClock('watching repositories');
  const issues = new WatchedIssues(context, service, catalogue, log, resting);
  const clientIfLoggedIn = (): WatchClient | null =>
    settings.login.isThere ? new WatchClient(settings, clock.now) : null;
  const watcherWith = (login: WatchClient | null): Watcher =>
    new Watcher({
      client: login,
      mesh: issues,
      clock,
      tell: ({ owner, name }, { issue, event, by }, refusal) => {
        const what = `${owner}/${name}#${issue}: ${event} by ${by?.login ?? 'a deleted account'}`;
        log('info', refusal === null ? 'issue-event' : 'issue-event-refused', {
          reason: refusal === null ? what : `${what}: ${refusal}`,
        });
      },
      renew: (key, present) => renewWatch(service, key, present),
      warn: (repository, problem) =>
        log(problem === null ? 'info' : 'warn', 'watch', {
          reason: problem === null ? `this PC can poll ${repository}` : `this PC cannot poll ${repository}: ${problem}`,
        }),
    });
  let client = clientIfLoggedIn();
  let watcher = watcherWith(client);
  const unsubscribe = service.subscribe(({ type }) => {
    if (type === 'watches') watcher.refresh();
  });
  const lookAtPulls = async (): Promise<void> => {
    if (client === null) {
      // A Mac's keychain has the login of `gh`. It opens only when its user logs in, and services start before that.
      client = clientIfLoggedIn();
      if (client === null) return;
      watcher.close();
      watcher = watcherWith(client);
    }
    await tellUnwatched(service, issues, client.pulls, clock.now);
  };
  const looks = [
    lookRegularly('looking at branches in folders', branchesMs, () => tellBranches(service, clock.now())),
    lookRegularly('looking at pull requests', unwatchedMs, lookAtPulls),
    every('saving the state of pull requests', saveMs, () => issues.saveResting()),
    every('checking the GitHub login', loginMs, async () => {
      // Tasks wait for this PC until GitHub accepts a request again.
      if (loginTrouble(settings.login)?.code === 'token-rejected') await checkToken(context.env);
    }),
  ];
  return {
    deliver: (delivery) => spawn('handling a webhook', () => watcher.deliver(delivery)),
    close: () => {
      unsubscribe();
      for (const stop of looks) stop();
      watcher.close();
    },
    freeAt: () => client?.freeAt() ?? clock.now(),
    here: (key) => hereJson(watcher.status(key)),
    rateLimit: () => {
      const { rateLimit } = watcher;
      return rateLimit && { ...rateLimit, resetAt: iso(rateLimit.resetAt) };
    },
    prepare: ({ repo, ...asked }, known) =>
      withControlErrors(async () => {
        if (!settings.login.isThere) throw new ControlError('forge', noLogin);
        requireAgent(service);
        const [owner = '', name = ''] = repo.split('/');
        return prepareWatch(createOctokit(settings), { owner, name, ...asked }, known);
      }),
    submitBacklog: (watch) =>
      withControlErrors(async () => {
        const backlog = [];
        const notes = [];
        const octokit = createOctokit(settings);
        const blocked = new BlockedClient(octokit);
        for (const { issue, trigger } of await backlogOf(octokit, watch)) {
          const blockers =
            'refused' in trigger ? [] : await blocked.blockers(watch, issue, (key) => issues.rounds(key));
          if (blockers.length > 0) {
            await blocked.say(watch, issue, blockers);
            notes.push(`#${issue} ${waitText(blockers)}`);
            continue;
          }
          const result: SubmitOutcome =
            'refused' in trigger ? trigger : await issues.submit(watch, trigger).catch(refusedBy);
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

/** Looks now, and then regularly. Returns a function that ends it. */
function lookRegularly(name: string, everyMs: number, look: () => Promise<void>): () => void {
  const turn = (): Promise<void> =>
    look().catch((error: unknown) => {
      // If GitHub does not answer, the next turn comes soon.
      if (!(error instanceof ForgeError)) throw error;
    });
  spawn(name, turn);
  return every(name, everyMs, turn);
}

const noLogin =
  'this PC has no GitHub login: set GITHUB_TOKEN or run `gh auth login`, then run `peer stop` and `peer start`';

/** Gives a watch the repository's present name and id. Returns false if the mesh cannot watch that name. */
async function renewWatch(service: PeerService, key: WatchKey, { owner, name, id }: Watch): Promise<boolean> {
  const watches = new Map(
    service
      .view()
      .watches()
      .map((one) => [one.key, one.watch]),
  );
  // People may have changed or ended it while GitHub was asked.
  const known = watches.get(key);
  if (known === undefined) return true;
  const present = { ...known, owner, name, id };
  const to = watchKeyOf(present);
  if (to === key) return isWatched(await service.command({ type: 'watch', watch: present }));
  // The first version keeps new fields only if they are small. Without its former name, older events must start nothing.
  const isShort = (known.base ?? '').length + key.length <= Limits.watchBase;
  const past = isShort ? { formerly: key } : { since: wallMs(Date.now()) };
  const watch = { ...present, ...watches.get(to), ...past };
  if (!isWatched(await service.command({ type: 'watch', watch }))) return false;
  await service.command({ type: 'unwatch', key });
  return true;
}

const isWatched = ({ type }: Reply): boolean => type === 'watched';

/** @throws ControlError if no PC can run an agent: every labelled issue would wait for one. */
function requireAgent(service: PeerService): void {
  const peers = service.view().peers();
  if (peers.some(({ advert }) => advert.executor !== null)) return;
  throw new ControlError('conflict', 'no PC of the mesh can run an agent: `peer doctor` says what is missing');
}

/** Returns a problem with one issue, so that the others are still submitted. */
function refusedBy(error: unknown): { readonly refused: string } {
  if (error instanceof ForgeError) return { refused: error.message };
  throw error;
}

/** Passes on a problem with GitHub as an error of the control API. */
async function withControlErrors<T>(ask: () => Promise<T>): Promise<T> {
  try {
    return await ask();
  } catch (error) {
    throw error instanceof ForgeError ? new ControlError('forge', error.message) : error;
  }
}

function hereJson(status: ReturnType<Watcher['status']>): WatchJson['here'] {
  if (status === null) return null;
  const { lastLookAt, problem, refusals, mergeProblem } = status;
  return {
    lastLookAt: lastLookAt && iso(lastLookAt),
    problem,
    ...(mergeProblem !== null && { mergeProblem }),
    refused: refusals.map((refusal) => ({ ...refusal, at: iso(refusal.at) })),
  };
}

const iso = (at: WallMs): string => new Date(at).toISOString();
