import { type Context, Hono } from 'hono';
import { bodyLimit } from 'hono/body-limit';
import { watchdogOrOwnPid } from '../../base/process-context.ts';
import type { Draft } from '../../protocol/task/draft.ts';
import { type WallMs, wallMs } from '../../protocol/values/ids.ts';
import { allCosts, type Costs } from '../../view/costs.ts';
import { toIsoTime } from '../../view/text/cause-text.ts';
import type { Log } from '../driver.ts';
import type { PeerService } from '../service.ts';
import { ControlError, errorResponse, hasHttpStatus, readJsonBody, validateRequest } from './errors.ts';
import { createEventStreamHandler } from './events.ts';
import { tasksJson } from './json.ts';
import { formatMetrics, metricsContentType } from './metrics.ts';
import { type Handlers, patternOf, type Route, type RouteName, type RouteRequest, routes } from './routes.ts';
import { nodeJson, peersJson, statusJson } from './status-json.ts';
import type { ReplyService } from './tasks/handlers.ts';
import { taskHandlers } from './tasks/handlers.ts';
import type { CreateDraft } from './tasks/submission.ts';
import { workHandlers } from './tasks/work.ts';
import { noWatchService, type WatchService, watchHandlers } from './watches.ts';

/** The dependencies of the control API other than the peer itself. */
export interface ControlAppDeps {
  readonly log: Log;
  /** Handlers of the routes that need more than the peer. A route without a handler is not found. */
  readonly handlers: Handlers;
  readonly createDraft: CreateDraft;
  /** Completes a command's draft. The command's shell may not know which forge the peer uses. */
  readonly completeDraft?: (draft: Draft) => Promise<Draft>;
  readonly replies: ReplyService;
  readonly watchService: WatchService;
  /**
   * Reads the agent costs that this PC has recorded. If this dependency is null, the API derives the costs from the
   * known tasks.
   */
  readonly readCosts: (() => Costs) | null;
  /** Persists whether and until when a user has paused this PC, so that the pause survives a restart. */
  readonly persistPause: (isPaused: boolean, until?: WallMs) => Promise<void>;
}

/**
 * Stub dependencies for a temporary client: the short-lived peer that a CLI command starts if no peer runs on this PC.
 */
export const stubControlDeps: ControlAppDeps = {
  log: () => {},
  handlers: {},
  createDraft: async () => {
    throw new ControlError('bad-request', 'only a running peer accepts issues and prompts: run `peer start`');
  },
  replies: {
    send: async () => {
      throw new ControlError('bad-request', 'only a running peer accepts replies: run `peer start`');
    },
    completeRestart: async (draft) => ({ draft, notices: [] }),
  },
  watchService: noWatchService,
  readCosts: null,
  persistPause: async () => {},
};

/** Called for each stop request, and must not block. If `shouldRestart` is true, the peer restarts after stopping. */
export type OnStop = (shouldRestart: boolean) => void;

/** Creates the control API, through which CLI commands query and control the peer. */
export function createControlApp(service: PeerService, onStop: OnStop, deps: ControlAppDeps = stubControlDeps): Hono {
  const { log, createDraft, watchService, readCosts, persistPause } = deps;
  let isStopping = false;
  const stop = (c: Context, shouldRestart: boolean) => {
    isStopping = true;
    setImmediate(onStop, shouldRestart);
    c.status(202);
    return { type: 'stopping', pid: watchdogOrOwnPid() };
  };
  const handlers: Handlers = {
    health: () => ({ status: isStopping ? 'stopping' : 'ok', peer: service.self }),
    status: () => statusJson(service, watchService),
    peers: () => peersJson(service, watchService),
    node: () => nodeJson(service),
    costs: ({ query: { from = '', to = '9' } }) => {
      const all: Costs = readCosts?.() ?? { costs: [...allCosts(tasksJson(service.view()), Date.now())], outcomes: [] };
      const isWanted = ({ day }: { readonly day: string }): boolean => day >= from && day <= to;
      const outcomes = all.outcomes.filter(isWanted);
      const others = all.othersOutcomes && { othersOutcomes: all.othersOutcomes.filter(isWanted) };
      return { ...all, costs: all.costs.filter(isWanted), outcomes, ...others, names: peersJson(service).names };
    },
    events: createEventStreamHandler(service),
    metrics: (_, c) => c.text(formatMetrics(service, new Date()), 200, { 'content-type': metricsContentType }),
    openApi: async () =>
      (await import('./http/openapi.ts')).buildOpenApiDocument(nodeJson(service).advert?.version ?? ''),
    pause: async ({ body: { forMs } }) => {
      const until = forMs === undefined ? undefined : wallMs(Date.now() + forMs);
      const reply = await service.sendCommand({ type: 'pause', ...(until && { until }) });
      await persistPause(true, until);
      return { ...reply, ...(until && { until: toIsoTime(until) }) };
    },
    resume: async () => {
      await persistPause(false);
      const reply = await service.sendCommand({ type: 'resume' });
      const { worksUntil, offHoursUntil } = reply.type === 'resumed' ? reply : {};
      return {
        type: 'resumed',
        ...(worksUntil && { worksUntil: toIsoTime(worksUntil) }),
        ...(offHoursUntil && { offHoursUntil: toIsoTime(offHoursUntil) }),
      };
    },
    checksPassed: ({ body }) => service.sendCommand({ type: 'checks-passed', ...body }),
    stop: (_, c) => stop(c, false),
    restart: (_, c) => stop(c, true),
    ...taskHandlers(service, createDraft, deps.replies, deps.completeDraft),
    ...workHandlers(service),
    ...watchHandlers(service, watchService),
    ...deps.handlers,
  };

  const app = new Hono();
  app.use(limitBody);
  app.post('/api/tasks/*', (_, next) => {
    if (isStopping) throw new ControlError('stopping', 'the peer on this PC is stopping');
    return next();
  });
  for (const name of Object.keys(handlers) as RouteName[]) addRoute(app, name, handlers[name]);
  app.notFound((c) => errorResponse(c, 'not-found', `there is no ${c.req.method} ${c.req.path}`));
  app.onError((error, c) => {
    if (error instanceof ControlError && hasHttpStatus(error.code))
      return errorResponse(c, error.code, error.message, error.candidates);
    const request = `${c.req.method} ${c.req.path}`;
    log('error', 'request-failed', { request, reason: error.message });
    log('debug', 'request-failed', { request, stack: error.stack });
    return errorResponse(c, 'internal', "internal error: see the peer's log");
  });
  return app;
}

/** Leaves room for a 64 KiB prompt, which JSON escaping can make several times longer. */
export const limitBody = bodyLimit({
  maxSize: 1024 * 1024,
  onError: (c) => errorResponse(c, 'too-large', 'the body is larger than 1 MiB'),
});

function addRoute<Name extends RouteName>(app: Hono, name: Name, handle: Handlers[Name]): void {
  const route: Route = routes[name];
  app.on(route.method, patternOf(route), async (c) => {
    const body = route.body && validateRequest(await readJsonBody(c), ...Object.values(route.body));
    const query = route.query && validateRequest(c.req.query(), route.query);
    const reply = await handle?.({ id: c.req.param('id') ?? '', body, query } as RouteRequest<Name>, c);
    return typeof route.response === 'string' && route.response.startsWith('text/')
      ? (reply as Response)
      : c.json(reply);
  });
}
