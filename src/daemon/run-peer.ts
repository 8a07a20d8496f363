import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { ChosenAgents, NoneChosen } from '../agents/executors/choose.ts';
import { usageError } from '../base/exit.ts';
import { DisposeStack } from '../base/files/opened.ts';
import type { ProcessContext } from '../base/process-context.ts';
import { secrets } from '../base/secrets/secrets.ts';
import { spawn } from '../base/supervisor.ts';
import { checkToken, hasLogin, type TokenCheck } from '../github/api/access.ts';
import { type Extras, noExtras } from '../peer/control/app.ts';
import { serveControl } from '../peer/control/server.ts';
import type { Log } from '../peer/driver.ts';
import type { LogFormat } from '../peer/home/choices.ts';
import { HomeError } from '../peer/home/errors.ts';
import { type Home, openHome } from '../peer/home/home.ts';
import { loadMesh, newMesh } from '../peer/home/mesh.ts';
import { keepName, keepNewName } from '../peer/home/name.ts';
import { socketPath } from '../peer/home/socket.ts';
import type { PeerService } from '../peer/service.ts';
import { keepOwnFiles } from '../sandbox/processes/own-files.ts';
import type { Check } from './checks/finding.ts';
import { rememberSandbox } from './checks/lost-sandbox.ts';
import { checkStart } from './checks/start-checks.ts';
import { openCostBook } from './cost-book.ts';
import { openHttp, pageLinks, tokenPlace, warnOfOpenApi } from './http-api.ts';
import { limitLog } from './log/limit-log.ts';
import { createLog, logLevel } from './log/log.ts';
import { outlet } from './log/outlet.ts';
import { logFailures, watchProblems } from './log/watch-problems.ts';
import { firstMesh } from './mesh/first-mesh.ts';
import { MeshKeeper } from './mesh/mesh-keeper.ts';
import { invite, memberRoutes } from './mesh/routes.ts';
import { desktop, ownChannel } from './notify/channels.ts';
import { type Channels, notifyPeople } from './notify/notify-people.ts';
import { updateRoutes } from './program/routes.ts';
import { type Api, type Overview, overviewText, readyJson, readyText, usualColumns } from './ready.ts';
import { returnSpareHourly } from './release-memory.ts';
import { reportProgress } from './report-progress.ts';
import { gitHubRoutes } from './requests/github.ts';
import { pauseKeeper, restorePause } from './requests/pause.ts';
import { draftRequests } from './requests/tasks.ts';
import type { StartFlags, StartOptions } from './start-options.ts';
import { startService } from './start-service.ts';
import { onSignals, stopper } from './stopping.ts';
import { recallEndedPulls } from './watching/ended-pulls.ts';
import { RestingPulls } from './watching/resting-pulls.ts';
import { type RunningWatcher, startWatching } from './watching/start-watching.ts';
import { webhookPath, webhooksFor } from './watching/webhooks.ts';

/** How long the text about this PC waits for GitHub. */
const gitHubMs = 3_000;

/** The command that runs the peer. */
export interface PeerHost {
  /** For `peer run`: connect to no other PC and watch no repository, and the host handles signals. */
  readonly isAlone: boolean;
  /** `crash` hands over the work, and lets `runPeer` throw the error. */
  readonly onReady: (crash: (error: unknown) => void) => void;
}

/** Runs a peer in this process until it is stopped. Returns whether it is to start again. */
export async function runPeer(context: ProcessContext, flags: StartFlags, host: PeerHost): Promise<boolean> {
  const log = createLog(flags.logFormat, logLevel(context.env.LOG_LEVEL), (text) => outlet().write(secrets.hide(text)));
  const home = await openHome(context.env);
  outlet().leaveRemovedFile(home.log);
  const { isAlone } = host;
  const again = flags.last?.again ?? '';
  if (again !== '') log('info', 'options', { reason: `${again}, as last time; --defaults forgets them` });
  const { checks, ready } = await checkStart({ context, home, flags, isAlone, log });
  if (ready === null) {
    const wrong = checks.filter(({ state }) => state === 'bad');
    throw usageError(wrong.map(({ detail }) => detail).join('; '));
  }
  logWarnings(checks, log);
  const { options, offer } = ready;
  if (flags.check === true) {
    context.out(agentText(offer.chosen));
    return false;
  }

  await using open = new DisposeStack();
  open.defer(logFailures(log));
  let watching: RunningWatcher | null = null;
  // Before the other peers hear of this one: the port may be taken.
  const http = open.adopt(await openHttp(options, home, context.env), (one) => one?.close());
  const webhooks = open.adopt(await webhooksFor(context, options, (delivery) => watching?.deliver(delivery)), (one) =>
    one?.close(),
  );
  // Fetches the login before the first bids, which depend on it. `gh` takes a moment to answer.
  await hasLogin(context.env);
  const known = await loadMesh(home, context.env).catch((error) => {
    if (isAlone && error instanceof HomeError && error.code === 'not-a-member') return null;
    throw error;
  });
  const mesh =
    known ?? (isAlone ? newMesh() : await firstMesh(context, home, options.mdns, () => keepOptions(home, flags)));
  const keeper = new MeshKeeper(home, mesh);
  // The address of a webhook is often a secret.
  secrets.learnVariables({ notify: options.notify.own ?? undefined });
  const ended = Promise.withResolvers<boolean>();
  // It is awaited below; until then, a rejection must not end the process.
  ended.promise.catch(() => {});
  let crash = ended.reject;
  const how = { ...options, ...offer, isAlone };
  const { service, store, isFirst, rollout } = await startService(context, home, keeper, how, log, (error) =>
    crash(error),
  );
  if (!isAlone) await restorePause(service, home, log);
  if (!isAlone) await rememberSandbox(home, options.sandbox, offer);
  await keepOptions(home, flags);
  open.defer(keepNewNames(home, service));
  await keepOwnFiles(join(home.scratch, 'program'));
  const { stop, fail } = stopper(service, ended, log);
  if (!isAlone) crash = fail;
  open.defer(limitLog(home.log));
  open.defer(returnSpareHourly(store));
  open.defer(watchProblems(service, log, ended.reject));
  open.defer(keeper.endWhenRemoved(service, ended.reject));
  if (!isAlone) {
    open.defer(onSignals(context, stop, ended.reject));
    await recallEndedPulls(service, home.pulls);
    const resting = new RestingPulls(home.restingPulls);
    watching = open.adopt(startWatching(context, service, offer.catalogue, log, resting), (one) => one.close());
    open.defer(reportProgress(context, service, watching.freeAt));
    open.defer(await notifyPeople(service, { path: home.told, channels: channelsFor(options, context), log }));
  }
  const book = open.use(await openCostBook(service, { path: home.costs, log }));
  if (rollout !== null) open.defer(rollout.begin(service, () => stop(true)));
  const extend: Extras['extend'] = (app) => {
    gitHubRoutes(context.env)(app);
    if (!isAlone) memberRoutes(service, keeper, rollout)(app);
    if (rollout !== null) updateRoutes(service, rollout)(app);
    pageLinks(http)(app);
  };
  const keepPause = pauseKeeper(home, log);
  const extras = { log, costs: book.rows, extend, draft: draftRequests(context, service) };
  const control = await serveControl(service, socketPath(home), stop, {
    ...noExtras,
    ...extras,
    ...(watching && { watching, keepPause }),
  });
  open.defer(() => control.close());
  http?.serve(control.fetch);
  const api = http && { url: http.url, tokenIn: tokenPlace(home, context.env) };
  sayReady(context, service, options.logFormat, api);
  if (http !== null) warnOfOpenApi(http.url, log);
  if (webhooks !== null) log('info', 'webhook', { reason: `listening on ${webhooks.url}${webhookPath}` });
  host.onReady(crash);
  // A join code must not end up in a log file.
  const joinCode = known === null && !isAlone && context.isTerminal ? invite(service) : null;
  const github = checkToken(context.env);
  const overview = { agents: offer.chosen, github, api, first: isFirst ? { joinCode } : null };
  if (options.logFormat === 'json') spawn('checking the login', async () => warnOfLogin(await github, log));
  else spawn('printing the overview', () => printOverview(context, overview, log));
  const startsAgain = await ended.promise;
  await open[Symbol.asyncDispose]();
  log('info', 'stopped', { peer: service.self });
  return startsAgain;
}

/** A collection of specialists can have hundreds of warnings. */
function logWarnings(checks: readonly Check[], log: Log): void {
  for (const [name, event] of Object.entries(told)) {
    const warnings = checks.filter((check) => check.name === name && check.state === 'warning');
    for (const { detail } of warnings.slice(0, mostWarnings)) log('warn', event, { reason: detail });
    const rest = warnings.length - mostWarnings;
    if (rest > 0) log('warn', event, { reason: `${rest} more warnings: \`peer doctor\` lists them` });
  }
}

/** Of each kind. */
const mostWarnings = 3;

/**
 * The checks whose warnings the log contains, and what it calls them. What a person may just have mistyped comes first.
 * The overview below `ready` has the others.
 */
const told: Readonly<Record<string, string>> = {
  specialists: 'specialties',
  'config.json': 'config',
  sandbox: 'no-sandbox',
  review: 'no-reviewer',
  GitHub: 'github',
};

function agentText(chosen: ChosenAgents | NoneChosen): string {
  if ('reason' in chosen) return `this PC takes no work: ${chosen.reason}`;
  const names = chosen.agents.map(({ executor }) => executor.name).join(', then ');
  return [`agent: ${names}`, ...chosen.missing.map(({ reason }) => `missing: ${reason}`)].join('\n');
}

/** For the next start. One that fails beside a running peer must change nothing for that one. */
async function keepOptions(home: Home, { name, last }: StartFlags): Promise<void> {
  if (name !== undefined) await keepName(home, name);
  await last?.keep();
}

/** Returns a function that ends this. */
const keepNewNames = (home: Home, service: PeerService): (() => void) =>
  // If saving fails, the next start resolves the clash again.
  service.subscribe((event) => (event.type === 'renamed' ? keepNewName(home, event.name) : null));

const channelsFor = ({ notify }: StartOptions, { env }: ProcessContext): Channels => ({
  desktop: notify.desktop ? desktop(env) : null,
  own: notify.own === null ? null : ownChannel(notify.own, env),
});

/** Without a login, this PC declines every task on GitHub. */
function warnOfLogin(token: TokenCheck, log: Log): void {
  if (token.type === 'valid') return;
  const why = token.type === 'none' ? 'no login' : token.error.message;
  const fix = 'set GITHUB_TOKEN or run `gh auth login`, then run `peer stop` and `peer start`';
  log('warn', 'github', {
    reason: `this PC cannot open pull requests on GitHub: ${why}${token.type === 'none' ? `: ${fix}` : ''}`,
  });
}

/** Printed at every LOG_LEVEL, because programs wait for this line. */
function sayReady(context: ProcessContext, service: PeerService, format: LogFormat, api: Api | null): void {
  if (format === 'json') return context.err(JSON.stringify(readyJson(service, api)));
  context.err(readyText(service));
}

/** Prints below the `ready` line what this PC can do. If GitHub is slow, its answer follows in the log. */
async function printOverview(
  context: ProcessContext,
  { github, ...overview }: Omit<Overview, 'github'> & { readonly github: Promise<TokenCheck> },
  log: Log,
): Promise<void> {
  const soon = await Promise.race([github, delay(gitHubMs, null, { ref: false })]);
  // Some terminals do not tell their width.
  const columns = context.screenColumns ?? (context.isTerminal ? usualColumns : null);
  const text = overviewText({ ...overview, github: soon }, columns);
  // The join code is a secret that the person needs now.
  if (overview.first?.joinCode) outlet().line(text);
  else context.err(text);
  if (soon === null) warnOfLogin(await github, log);
}
