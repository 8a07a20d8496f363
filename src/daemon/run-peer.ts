import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { ChosenAgents, ExecutorChoiceFailure } from '../agents/executors/choose.ts';
import { usageError } from '../base/exit.ts';
import { DisposeStack } from '../base/files/dispose-stack.ts';
import type { ProcessContext } from '../base/process-context.ts';
import { secrets } from '../base/secrets/secrets.ts';
import { spawn } from '../base/supervisor.ts';
import { checkToken, hasLogin, type TokenCheck } from '../github/api/access.ts';
import { type ControlAppDeps, stubControlDeps } from '../peer/control/app.ts';
import { serveControl } from '../peer/control/server.ts';
import type { Log } from '../peer/driver.ts';
import type { LogFormat } from '../peer/home/choices.ts';
import { HomeError } from '../peer/home/errors.ts';
import { type Home, openHome } from '../peer/home/home.ts';
import { createMesh, loadMesh } from '../peer/home/mesh.ts';
import { saveName, saveNameAfterClash } from '../peer/home/name.ts';
import { socketPath } from '../peer/home/socket.ts';
import type { PeerService } from '../peer/service.ts';
import { snapshotInstalledFiles } from '../sandbox/processes/install-snapshot.ts';
import type { Check } from './checks/finding.ts';
import { recordSandboxState } from './checks/lost-sandbox.ts';
import { checkStart } from './checks/start-checks.ts';
import { openCostLedger } from './cost-ledger.ts';
import { openHttp, pageLinkRoutes, tokenLocation, warnIfApiExposed } from './http-api.ts';
import { createLog, parseLogLevel } from './log/log.ts';
import { startLogRotation } from './log/rotate-log.ts';
import { stderrWriter } from './log/stderr-writer.ts';
import { logFailures, watchProblems } from './log/watch-problems.ts';
import { createFirstMesh } from './mesh/first-mesh.ts';
import { MeshFileWriter } from './mesh/mesh-file-writer.ts';
import { createInvitation, memberRoutes } from './mesh/routes.ts';
import { createCustomChannel, createDesktopChannel } from './notify/channels.ts';
import { type Channels, startNotifier } from './notify/notifier.ts';
import { startProgressReporter } from './progress-reporter.ts';
import { defaultColumns, type HttpApiInfo, overviewText, readyJson, readyText, type StartupOverview } from './ready.ts';
import { releaseMemoryHourly } from './release-memory.ts';
import { gitHubRoutes } from './requests/github.ts';
import { createPauseSaver, restorePause } from './requests/pause.ts';
import { createDraftBuilder } from './requests/tasks.ts';
import { createShutdown, handleSignals } from './shutdown.ts';
import type { StartFlags, StartOptions } from './start-options.ts';
import { startService } from './start-service.ts';
import { updateRoutes } from './updater/routes.ts';
import { importLegacyEndedPulls } from './watching/ended-pulls.ts';
import { IdlePullCache } from './watching/idle-pull-cache.ts';
import { type RunningWatcher, startWatching } from './watching/start-watching.ts';
import { startWebhookListener, webhookPath } from './watching/webhooks.ts';

/** How long the startup overview waits for GitHub's token check. */
const gitHubWaitMs = 3_000;

/** Options and callbacks of the command that hosts the peer. */
export interface PeerHost {
  /** True for `peer run`: the peer connects to no other PC and watches no repository, and the host handles signals. */
  readonly isAlone: boolean;
  /** Called once the peer is ready. Calling `crash` hands over the work and makes `runPeer` throw the error. */
  readonly onReady: (crash: (error: unknown) => void) => void;
}

/** Runs a peer in this process until it stops. Returns whether it should restart. */
export async function runPeer(context: ProcessContext, flags: StartFlags, host: PeerHost): Promise<boolean> {
  const log = createLog(flags.logFormat, parseLogLevel(context.env.LOG_LEVEL), (text) =>
    stderrWriter().write(secrets.redact(text)),
  );
  const home = await openHome(context.env);
  stderrWriter().reopenIfDeleted(home.log);
  const { isAlone } = host;
  const reusedOptions = flags.last?.reusedText ?? '';
  if (reusedOptions !== '')
    log('info', 'options', { reason: `${reusedOptions}, as last time; --defaults forgets them` });
  const { checks, ready } = await checkStart({ context, home, flags, isAlone, log });
  if (ready === null) {
    const failedChecks = checks.filter(({ state }) => state === 'bad');
    throw usageError(failedChecks.map(({ detail }) => detail).join('; '));
  }
  logWarnings(checks, log);
  const { options, offer } = ready;
  if (flags.check === true) {
    context.out(formatAgents(offer.chosen));
    return false;
  }

  await using resources = new DisposeStack();
  resources.defer(logFailures(log));
  let watching: RunningWatcher | null = null;
  // Bind the ports before joining the mesh, because they may be in use.
  const http = resources.adopt(await openHttp(options, home, context.env), (resource) => resource?.close());
  const webhooks = resources.adopt(
    await startWebhookListener(context, options, (delivery) => watching?.deliver(delivery)),
    (resource) => resource?.close(),
  );
  // Prefetch the login: the first bids depend on it, and `gh` is slow to answer.
  await hasLogin(context.env);
  const existingMesh = await loadMesh(home, context.env).catch((error) => {
    if (isAlone && error instanceof HomeError && error.code === 'not-a-member') return null;
    throw error;
  });
  const mesh =
    existingMesh ??
    (isAlone ? createMesh() : await createFirstMesh(context, home, options.mdns, () => saveOptions(home, flags)));
  const meshFile = new MeshFileWriter(home, mesh);
  // Redact the notification target: a webhook URL often contains a token.
  secrets.registerVariables({ notify: options.notify.own ?? undefined });
  const stopped = Promise.withResolvers<boolean>();
  // Prevent an unhandled rejection until the promise is awaited below.
  stopped.promise.catch(() => {});
  let crash = stopped.reject;
  const serviceOptions = { ...options, ...offer, isAlone };
  const { service, store, isFirst, rollout } = await startService(
    context,
    home,
    meshFile,
    serviceOptions,
    log,
    (error) => crash(error),
  );
  if (!isAlone) await restorePause(service, home, log);
  if (!isAlone) await recordSandboxState(home, options.sandbox, offer);
  await saveOptions(home, flags);
  resources.defer(saveNameOnRename(home, service));
  await snapshotInstalledFiles(join(home.scratch, 'program'));
  const { stop, fail } = createShutdown(service, stopped, log);
  if (!isAlone) crash = fail;
  resources.defer(startLogRotation(home.log));
  resources.defer(releaseMemoryHourly(store));
  resources.defer(watchProblems(service, log, stopped.reject));
  resources.defer(meshFile.stopWhenRemoved(service, stopped.reject));
  if (!isAlone) {
    resources.defer(handleSignals(context, stop, stopped.reject));
    await importLegacyEndedPulls(service, home.pulls);
    const idlePulls = new IdlePullCache(home.idlePulls);
    watching = resources.adopt(startWatching(context, service, offer.catalogue, log, idlePulls), (resource) =>
      resource.close(),
    );
    resources.defer(startProgressReporter(context, service, watching.freeAt));
    resources.defer(await startNotifier(service, { path: home.told, channels: createChannels(options, context), log }));
  }
  const costLedger = resources.use(await openCostLedger(service, { path: home.costs, log }));
  if (rollout !== null) resources.defer(rollout.start(service, () => stop(true)));
  const extend: ControlAppDeps['extend'] = (app) => {
    gitHubRoutes(context.env)(app);
    if (!isAlone) memberRoutes(service, meshFile, rollout)(app);
    if (rollout !== null) updateRoutes(service, rollout)(app);
    pageLinkRoutes(http)(app);
  };
  const savePause = createPauseSaver(home, log);
  const extras = { log, costs: costLedger.rows, extend, draft: createDraftBuilder(context, service) };
  const control = await serveControl(service, socketPath(home), stop, {
    ...stubControlDeps,
    ...extras,
    ...(watching && { watching, persistPause: savePause }),
  });
  resources.defer(() => control.close());
  http?.serve(control.fetch);
  const api = http && { url: http.url, tokenIn: tokenLocation(home, context.env) };
  printReady(context, service, options.logFormat, api);
  if (http !== null) warnIfApiExposed(http.url, log);
  if (webhooks !== null) log('info', 'webhook', { reason: `listening on ${webhooks.url}${webhookPath}` });
  host.onReady(crash);
  // Create a join code only for a terminal, so it never ends up in a log file.
  const joinCode = existingMesh === null && !isAlone && context.isTerminal ? createInvitation(service) : null;
  const github = checkToken(context.env);
  const overview = { agents: offer.chosen, github, api, first: isFirst ? { joinCode } : null };
  if (options.logFormat === 'json') spawn('checking the login', async () => warnIfNoLogin(await github, log));
  else spawn('printing the overview', () => printOverview(context, overview, log));
  const shouldRestart = await stopped.promise;
  await resources[Symbol.asyncDispose]();
  log('info', 'stopped', { peer: service.self });
  return shouldRestart;
}

/** Logs the first few warnings of each check. A large set of specialists can produce hundreds. */
function logWarnings(checks: readonly Check[], log: Log): void {
  for (const [name, event] of Object.entries(warningEventByCheck)) {
    const warnings = checks.filter((check) => check.name === name && check.state === 'warning');
    for (const { detail } of warnings.slice(0, maxWarningsPerCheck)) log('warn', event, { reason: detail });
    const omittedCount = warnings.length - maxWarningsPerCheck;
    if (omittedCount > 0) log('warn', event, { reason: `${omittedCount} more warnings: \`peer doctor\` lists them` });
  }
}

const maxWarningsPerCheck = 3;

/**
 * Maps the checks whose warnings are logged to their log event. Likely typos come first. The startup overview covers
 * the other checks.
 */
const warningEventByCheck: Readonly<Record<string, string>> = {
  specialists: 'specialties',
  'config.json': 'config',
  sandbox: 'no-sandbox',
  review: 'no-reviewer',
  GitHub: 'github',
};

function formatAgents(chosen: ChosenAgents | ExecutorChoiceFailure): string {
  if ('reason' in chosen) return `this PC takes no work: ${chosen.reason}`;
  const names = chosen.agents.map(({ executor }) => executor.name).join(', then ');
  return [`agent: ${names}`, ...chosen.missing.map(({ reason }) => `missing: ${reason}`)].join('\n');
}

/**
 * Saves the options for the next start. Call it late: a start that fails because another peer is running must not
 * change that peer's options.
 */
async function saveOptions(home: Home, { name, last }: StartFlags): Promise<void> {
  if (name !== undefined) await saveName(home, name);
  await last?.save();
}

/** Saves the new name whenever a name clash renames this PC. Returns a function that unsubscribes. */
const saveNameOnRename = (home: Home, service: PeerService): (() => void) =>
  // If saving fails, the next start resolves the clash again.
  service.subscribe((event) => (event.type === 'renamed' ? saveNameAfterClash(home, event.name) : null));

const createChannels = ({ notify }: StartOptions, { env }: ProcessContext): Channels => ({
  desktop: notify.desktop ? createDesktopChannel(env) : null,
  own: notify.own === null ? null : createCustomChannel(notify.own, env),
});

/** Warns if there is no valid GitHub login, because this PC then declines every GitHub task. */
function warnIfNoLogin(token: TokenCheck, log: Log): void {
  if (token.type === 'valid') return;
  const cause = token.type === 'none' ? 'no login' : token.error.message;
  const hint = 'set GITHUB_TOKEN or run `gh auth login`, then run `peer stop` and `peer start`';
  log('warn', 'github', {
    reason: `this PC cannot open pull requests on GitHub: ${cause}${token.type === 'none' ? `: ${hint}` : ''}`,
  });
}

/** Prints the ready line regardless of LOG_LEVEL, because scripts wait for it. */
function printReady(context: ProcessContext, service: PeerService, format: LogFormat, api: HttpApiInfo | null): void {
  if (format === 'json') return context.err(JSON.stringify(readyJson(service, api)));
  context.err(readyText(service));
}

/** Prints the startup overview below the ready line. If GitHub is slow, a login problem is logged later instead. */
async function printOverview(
  context: ProcessContext,
  { github, ...overview }: Omit<StartupOverview, 'github'> & { readonly github: Promise<TokenCheck> },
  log: Log,
): Promise<void> {
  const earlyTokenCheck = await Promise.race([github, delay(gitHubWaitMs, null, { ref: false })]);
  // Some terminals do not report their width.
  const columns = context.screenColumns ?? (context.isTerminal ? defaultColumns : null);
  const text = overviewText({ ...overview, github: earlyTokenCheck }, columns);
  // Bypass redaction: the join code is a secret, but the user needs to see it.
  if (overview.first?.joinCode) stderrWriter().writeLine(text);
  else context.err(text);
  if (earlyTokenCheck === null) warnIfNoLogin(await github, log);
}
