import { join } from 'node:path';
import { usageError } from '../base/exit.ts';
import type { ProcessContext } from '../base/process-context.ts';
import { secrets } from '../base/secrets/secrets.ts';
import { every } from '../base/supervisor.ts';
import { openForge } from '../forge/open.ts';
import type { HttpApi } from '../peer/control/http/server.ts';
import { HomeError } from '../peer/home/errors.ts';
import { type Home, openHome } from '../peer/home/home.ts';
import { createMeshCredentials, loadMesh } from '../peer/home/mesh.ts';
import { saveName, saveNameAfterConflict } from '../peer/home/name.ts';
import { registerSecretSettings } from '../peer/home/settings/secret-values.ts';
import type { PeerService } from '../peer/service.ts';
import { snapshotInstalledFiles } from '../sandbox/processes/install-snapshot.ts';
import { watchForgeClock } from './checks/forge-clock.ts';
import { recordSandboxState } from './checks/lost-sandbox.ts';
import { trackWatches } from './checks/lost-store.ts';
import { checkStart, type StartReport } from './checks/start-checks.ts';
import { serveControlApi } from './control-api.ts';
import { openCostLedger } from './costs/ledger-file.ts';
import { startHttpApiIfEnabled, taskPageUrl, tokenLocation, warnIfApiExposed } from './http-api.ts';
import { createLog, parseLogLevel } from './log/log.ts';
import { startLogRotation } from './log/rotate-log.ts';
import { stderrWriter } from './log/stderr-writer.ts';
import { startLoggingFailures, watchProblems } from './log/watch-problems.ts';
import { createFirstMesh } from './mesh/first-mesh.ts';
import { MeshFileWriter } from './mesh/mesh-file-writer.ts';
import { createChannels } from './notify/channels.ts';
import { sendOnce, startNotifier } from './notify/notifier.ts';
import { startProgressReporter } from './progress-reporter.ts';
import { restorePause } from './requests/pause.ts';
import type { RunningPeer } from './running-peer.ts';
import { readPeerStart } from './settings/peer-start.ts';
import { createShutdown, handleSignals } from './shutdown.ts';
import type { StartFlags, StartOptions } from './startup/start-options.ts';
import { startService } from './startup/start-service.ts';
import { announceStart, formatAgents, logWarnings, printReady } from './startup/startup-output.ts';
import { importLegacyEndedPulls } from './watching/ended-pulls.ts';
import { KnownPulls } from './watching/known-pulls.ts';
import { type RunningWatcher, startWatching } from './watching/start-watching.ts';
import { startWebhookListener, webhookPath } from './watching/webhooks.ts';

/** Compaction frees the disk space of deleted tasks. */
const compactionIntervalMs = 3_600_000;

/** Options and callbacks of the CLI command that runs the peer in its process. */
export interface PeerHost {
  /**
   * Whether the peer runs standalone, as in `peer run`: it connects to no other PC, watches no repository and installs
   * no signal handlers.
   */
  readonly isAlone: boolean;
  /**
   * Called once the peer is ready. The `crash` callback makes `runPeer` throw the given error. Unless `isAlone` is set,
   * the peer first hands over its work.
   */
  readonly onReady: (crash: (error: unknown) => void) => void;
}

/** Runs a peer in this process until it stops. Returns whether it should restart. */
export async function runPeer(context: ProcessContext, flags: StartFlags, host: PeerHost): Promise<boolean> {
  const log = createLog(flags.logFormat, parseLogLevel(context.env.LOG_LEVEL), (text) =>
    stderrWriter().write(secrets.redact(text)),
  );
  const home = await openHome(context.env);
  stderrWriter().reopenIfDeleted(home.log);
  const startRequest = { context, home, flags, isAlone: host.isAlone, log };
  const startup = await runStartupChecks(startRequest);
  const { options, offer } = startup;
  if (flags.check === true) {
    context.out(formatAgents(offer.agentChoice));
    return false;
  }

  await using resources = new AsyncDisposableStack();
  resources.defer(startLoggingFailures(log));
  let watcher: RunningWatcher | null = null;
  // Bind the ports first, so a port conflict fails the start before other peers see this peer.
  const httpApi = await startHttpApiIfEnabled(options, home, context.env);
  resources.defer(() => httpApi?.close());
  const webhooks = await startWebhookListener(context, options, (delivery) => watcher?.handleWebhook(delivery));
  resources.defer(() => webhooks?.close());

  const { peer, isNewMesh, stop, crash, stopped } = await launchPeer(startRequest, startup, resources);
  const { service, rollout } = peer;
  if (!host.isAlone) {
    watcher = await startForgeJobs(peer);
    await startNotifications(peer, httpApi);
  }
  const costLedger = resources.use(await openCostLedger(service, { path: home.costs, log }));
  if (rollout !== null) resources.defer(rollout.start(service, () => stop(true)));
  await serveControlApi(peer, { httpApi, watcher, readCosts: costLedger.read, stop });

  const apiInfo = httpApi && { url: httpApi.url, tokenIn: tokenLocation(home, context.env) };
  printReady(context, service, options.logFormat, apiInfo);
  if (httpApi !== null) warnIfApiExposed(httpApi.url, log);
  if (webhooks !== null) log('info', 'webhook', { reason: `listening on ${webhooks.url}${webhookPath}` });
  host.onReady(crash);
  announceStart(peer, apiInfo, isNewMesh);

  const shouldRestart = await stopped;
  await resources[Symbol.asyncDispose]();
  log('info', 'stopped', { peer: service.self });
  return shouldRestart;
}

type Startup = NonNullable<StartReport['startup']>;
type StartRequest = Pick<RunningPeer, 'context' | 'home' | 'isAlone' | 'log'> & { readonly flags: StartFlags };

/** Runs the startup checks, logs their warnings and returns the resolved options. Throws if a check fails. */
async function runStartupChecks(startRequest: StartRequest): Promise<Startup> {
  const { flags, log } = startRequest;
  const reusedOptions = flags.savedOptions?.reusedText ?? '';
  if (reusedOptions !== '')
    log('info', 'options', { reason: `${reusedOptions}, as last time; --defaults forgets them` });
  const { checks, startup } = await checkStart(startRequest);
  if (startup === null) {
    const failedChecks = checks.filter(({ state }) => state === 'bad');
    throw usageError(failedChecks.map(({ detail }) => detail).join('; '));
  }
  logWarnings(checks, log);
  return startup;
}

async function openMesh({ context, home, flags, isAlone }: StartRequest, { mdns }: StartOptions) {
  const existingMesh = await loadMesh(home, context.env).catch((error) => {
    if (isAlone && error instanceof HomeError && error.code === 'not-a-member') return null;
    throw error;
  });
  const mesh =
    existingMesh ??
    (isAlone ? createMeshCredentials() : await createFirstMesh(context, home, mdns, () => saveOptions(home, flags)));
  return { meshFile: new MeshFileWriter(home, mesh), isNewMesh: existingMesh === null };
}

/**
 * Starts the peer service and installs its shutdown handlers. The returned `stopped` promise resolves to true if the
 * peer should restart.
 */
async function launchPeer(
  startRequest: StartRequest,
  { config, options, offer }: Startup,
  resources: AsyncDisposableStack,
) {
  const { context, home, flags, isAlone, log } = startRequest;
  // Cache the GitHub login now: the peer needs it to bid for tasks, and `gh` is slow.
  await openForge(context.env).hasLogin();
  const { meshFile, isNewMesh } = await openMesh(startRequest, options);
  registerSecretSettings(config);

  const stopped = Promise.withResolvers<boolean>();
  // Prevent an unhandled rejection until the caller awaits the promise.
  stopped.promise.catch(() => {});
  // During startup there is no work to hand over, so a crash only rejects `stopped`.
  let crash = stopped.reject;
  const serviceOptions = {
    ...options,
    ...offer,
    isAlone,
    start: await readPeerStart(context.env, home, flags, config),
  };
  const startedService = await startService(context, home, meshFile, serviceOptions, log, (error) => crash(error));
  const { service, store } = startedService;
  // A shutdown that times out leaves the store open. Its lock would survive `execve`, and keep out the watchdog's child.
  resources.defer(() => store.close());

  const expectsNeighbours =
    options.peers.length > 0 || meshFile.mesh.addresses.length > 0 || service.view().versions().length > 1;
  if (!isAlone) resources.defer(startedService.settings.start(service, expectsNeighbours));
  if (!isAlone) await restorePause(service, home, log);
  if (!isAlone) await recordSandboxState(home, options.sandbox, offer);
  await saveOptions(home, flags);
  resources.defer(saveNameOnRename(home, service));
  await snapshotInstalledFiles(join(home.scratch, 'program'));

  const { stop, fail } = createShutdown(service, stopped, log);
  if (!isAlone) crash = fail;
  resources.defer(startLogRotation(home.log));
  resources.defer(every('compacting the store', compactionIntervalMs, () => store.compact()));
  resources.defer(watchProblems(service, log, stopped.reject));
  resources.defer(trackWatches(home, service));
  resources.defer(meshFile.stopWhenRemoved(service, stopped.reject));
  if (!isAlone) resources.defer(handleSignals(context, stop, stopped.reject));

  const peer: RunningPeer = { ...startRequest, ...startedService, options, offer, meshFile, resources };
  return { peer, isNewMesh, stop, crash, stopped: stopped.promise };
}

/**
 * Saves the options for the next start. Do not call this while another peer may be running in the state folder: the
 * call would overwrite that peer's options.
 */
async function saveOptions(home: Home, { name, savedOptions }: StartFlags): Promise<void> {
  if (name !== undefined) await saveName(home, name);
  await savedOptions?.save();
}

/** Saves the new name whenever a name clash renames this PC. Returns a function that unsubscribes. */
const saveNameOnRename = (home: Home, service: PeerService): (() => void) =>
  // If saving fails, the next start resolves the clash again.
  service.subscribe((event) => (event.type === 'renamed' ? saveNameAfterConflict(home, event.name) : null));

/** Starts the jobs that poll watched repositories and update progress comments on issues. */
async function startForgeJobs(peer: RunningPeer): Promise<RunningWatcher> {
  const { context, home, service, offer, log, resources } = peer;
  await importLegacyEndedPulls(service, home.legacyPulls);
  const knownPulls = await KnownPulls.open(home.knownPulls, () => service.view().pulls());
  await knownPulls.restore(service);
  // A full disk must not fail the stop.
  resources.defer(() => knownPulls.save().catch(() => {}));
  resources.defer(knownPulls.keepSaving());
  const watcher = startWatching(
    context,
    service,
    offer.catalogue,
    log,
    peer.replyRulesSince,
    knownPulls,
    peer.settings,
  );
  resources.defer(() => watcher.close());
  resources.defer(startProgressReporter(context, service, watcher.hasQuota));
  return watcher;
}

async function startNotifications(
  { context, home, service, options, log, resources }: RunningPeer,
  httpApi: HttpApi | null,
): Promise<void> {
  const pageOf = (id: string) => httpApi && taskPageUrl(httpApi, id);
  const channels = createChannels(options.notify, context.env);
  resources.defer(watchForgeClock(openForge(context.env), (notice) => sendOnce(channels, notice, log)));
  resources.defer(
    await startNotifier(service, {
      path: home.sentNotifications,
      channels,
      log,
      pageOf,
      fetchLogin: async () => openForge(context.env).fetchLoginName(),
    }),
  );
}
