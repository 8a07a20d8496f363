import type { Hono } from 'hono';
import type { Watch, WatchKey } from '../../protocol/watch.ts';
import { watchKeyOf } from '../../protocol/watch.ts';
import type { WatchView } from '../core/step/io.ts';
import type { PeerService } from '../service.ts';
import { until } from '../until.ts';
import { bodyOf, ControlError, checked } from './errors.ts';
import {
  unwatchRequestSchema,
  type WatchesJson,
  type WatchJson,
  type WatchReply,
  type WatchRequest,
  watchRequestSchema,
} from './watch-shapes.ts';

/** How this PC watches repositories. This interface keeps GitHub out of the control API. */
export interface Watching {
  /** Null if this PC has no GitHub login. */
  here(key: WatchKey): WatchJson['here'];
  rateLimit(): WatchesJson['rateLimit'];
  /**
   * Checks a person's request and turns it into a watch. `known` is the current watch of that repository.
   * @throws ControlError
   */
  prepare(request: WatchRequest, known: Watch | null): Promise<{ readonly watch: Watch; readonly notes: string[] }>;
  /** Submits the open issues that have the watch's label. @throws ControlError */
  submitBacklog(watch: Watch): Promise<Pick<WatchReply, 'backlog' | 'notes'>>;
}

const pollerMs = 3_000;

/** For the temporary client that a command starts if no peer runs on this PC. */
export const notWatching: Watching = {
  here: () => null,
  rateLimit: () => null,
  prepare: async () => {
    throw new ControlError('bad-request', 'only a running peer can watch a repository: start it with `peer start`');
  },
  submitBacklog: async () => ({ backlog: [], notes: [] }),
};

export const watchesJson = (service: PeerService, watching: Watching): WatchesJson => ({
  watches: service
    .view()
    .watches()
    .map((view) => watchJson(view, watching)),
  rateLimit: watching.rateLimit(),
});

/** The repositories that no PC polls now, and why. While one does, nothing needs a person. */
export function watchProblems(
  service: PeerService,
  watching: Watching,
): readonly { readonly type: string; readonly text: string }[] {
  const stopped =
    watching === notWatching
      ? []
      : service
          .view()
          .watches()
          .filter(({ poller }) => poller === null);
  return stopped.flatMap(({ key, watch: { owner, name } }) => {
    const here = watching.here(key);
    const why =
      here === null ? 'this PC has no GitHub login, and `peer watch` on the others says why they cannot' : here.problem;
    return why === null ? [] : { type: 'watch', text: `no PC watches ${owner}/${name}: ${why}` };
  });
}

const watchJson = ({ key, watch, poller }: Omit<WatchView, 'isOurs'>, watching: Watching): WatchJson => ({
  repository: `${watch.owner}/${watch.name}`,
  label: watch.label,
  since: new Date(watch.since).toISOString(),
  bots: watch.bots.map(({ login }) => login),
  budgetUsd: watch.budgetUsd,
  ...(watch.formerly !== undefined && { formerly: watch.formerly }),
  ...(watch.base !== undefined && { base: watch.base }),
  ...(watch.autoMerge === true && { autoMerge: true }),
  poller: poller && { peer: poller.peer, name: poller.name },
  here: watching.here(key),
});

/** Adds the routes for watched repositories. */
export function watchRoutes(app: Hono, service: PeerService, watching: Watching): void {
  app.get('/api/watches', (c) => c.json(watchesJson(service, watching)));
  app.post('/api/watches', async (c) => {
    const request = checked(watchRequestSchema, await bodyOf(c));
    return c.json(await addWatch(service, watching, request));
  });
  app.post('/api/unwatch', async (c) => {
    const { repo } = checked(unwatchRequestSchema, await bodyOf(c));
    const found = watchOf(service, repo);
    const reply = await service.command({ type: 'unwatch', key: found?.key ?? keyOf(repo) });
    return c.json({ ...reply, ...(found !== undefined && { repository: `${found.watch.owner}/${found.watch.name}` }) });
  });
}

function keyOf(repo: string): WatchKey {
  const [owner = '', name = ''] = repo.split('/');
  return watchKeyOf({ owner, name });
}

/** The watch of the repository that has this name, or else of the one that had it last. */
function watchOf(service: PeerService, repo: string): WatchView | undefined {
  const watches = service.view().watches();
  return watches.find(({ key }) => key === keyOf(repo)) ?? watches.find(({ watch }) => watch.formerly === keyOf(repo));
}

async function addWatch(service: PeerService, watching: Watching, request: WatchRequest): Promise<WatchReply> {
  const { watch, notes } = await watching.prepare(request, watchOf(service, request.repo)?.watch ?? null);
  const reply = await service.command({ type: 'watch', watch });
  if (reply.type === 'too-many-watches') {
    throw new ControlError('conflict', 'the mesh watches 200 repositories: end one with `peer unwatch --repo R`');
  }
  const repo = `${watch.owner}/${watch.name}`;
  // The PCs need a moment to check whether they can poll it.
  await until(service, () => watchOf(service, repo)?.poller != null, pollerMs);
  const submitted = request.backlog ? await watching.submitBacklog(watch) : { backlog: [], notes: [] };
  const view = watchOf(service, repo) ?? { key: watchKeyOf(watch), watch, poller: null };
  return { watch: watchJson(view, watching), ...submitted, notes: [...notes, ...submitted.notes] };
}
