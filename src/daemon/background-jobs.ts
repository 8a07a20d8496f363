import type { ProcessContext } from '../base/process-context.ts';
import { createCustomChannel, createDesktopChannel } from './notify/channels.ts';
import { type Channels, startNotifier } from './notify/notifier.ts';
import { startProgressReporter } from './progress-reporter.ts';
import type { RunningPeer } from './running-peer.ts';
import type { StartOptions } from './startup/start-options.ts';
import { importLegacyEndedPulls } from './watching/ended-pulls.ts';
import { IdlePullCache } from './watching/idle-pull-cache.ts';
import { type RunningWatcher, startWatching } from './watching/start-watching.ts';

/** Starts the jobs that poll watched repositories and update progress comments on issues. */
export async function startGitHubJobs(peer: RunningPeer): Promise<RunningWatcher> {
  const { context, home, service, offer, log, resources } = peer;
  await importLegacyEndedPulls(service, home.legacyPulls);
  const watcher = startWatching(context, service, offer.catalogue, log, new IdlePullCache(home.idlePulls));
  resources.defer(() => watcher.close());
  resources.defer(startProgressReporter(context, service, watcher.nextRequestAt));
  return watcher;
}

export async function startNotifications({
  context,
  home,
  service,
  options,
  log,
  resources,
}: RunningPeer): Promise<void> {
  resources.defer(
    await startNotifier(service, { path: home.sentNotifications, channels: createChannels(options, context), log }),
  );
}

const createChannels = ({ notify }: StartOptions, { env }: ProcessContext): Channels => ({
  desktop: notify.desktop ? createDesktopChannel(env) : null,
  custom: notify.customTarget === null ? null : createCustomChannel(notify.customTarget, env),
});
