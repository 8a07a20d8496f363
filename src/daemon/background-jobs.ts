import type { ProcessContext } from '../base/process-context.ts';
import { createCustomChannel, createDesktopChannel } from './notify/channels.ts';
import { type Channels, startNotifier } from './notify/notifier.ts';
import { startProgressReporter } from './progress-reporter.ts';
import type { RunningPeer } from './running-peer.ts';
import type { StartOptions } from './start-options.ts';
import { importLegacyEndedPulls } from './watching/ended-pulls.ts';
import { IdlePullCache } from './watching/idle-pull-cache.ts';
import { type RunningWatcher, startWatching } from './watching/start-watching.ts';

/** Starts watching repositories, updating comments on issues, and notifying the user. */
export async function startWatchersAndNotifier(peer: RunningPeer): Promise<RunningWatcher> {
  const { context, home, service, options, offer, log, resources } = peer;
  await importLegacyEndedPulls(service, home.pulls);
  const watcher = startWatching(context, service, offer.catalogue, log, new IdlePullCache(home.idlePulls));
  resources.defer(() => watcher.close());
  resources.defer(startProgressReporter(context, service, watcher.freeAt));
  resources.defer(await startNotifier(service, { path: home.told, channels: createChannels(options, context), log }));
  return watcher;
}

const createChannels = ({ notify }: StartOptions, { env }: ProcessContext): Channels => ({
  desktop: notify.desktop ? createDesktopChannel(env) : null,
  own: notify.own === null ? null : createCustomChannel(notify.own, env),
});
