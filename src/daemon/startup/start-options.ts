import type { OwnAttemptSettings } from '../../agents/settings/attempt-settings.ts';
import { runsCommand } from '../../base/agents/profiles.ts';
import { parseDurationMs } from '../../base/duration.ts';
import { usageError } from '../../base/exit.ts';
import { parseWorkingHours } from '../../base/user-input/working-hours.ts';
import { type HttpAddress, parseHttpAddress, toMultiaddr } from '../../peer/home/address.ts';
import type { ExecutorSetting, LogFormat, SandboxModes } from '../../peer/home/choices.ts';
import type { Config } from '../../peer/home/config.ts';
import { defaultPeerName } from '../../peer/home/name.ts';
import { type ChannelSetting, settingRows, settings } from '../../peer/home/settings/table.ts';
import { defaultMaxThreads } from '../../sandbox/limits/limits.ts';
import { permissionsOf } from '../../sandbox/permissions.ts';

export interface StartFlags {
  readonly name?: string;
  readonly specialties?: readonly string[];
  readonly capacity?: number;
  /** The executors to use, in order of preference. */
  readonly executor?: readonly ExecutorSetting[];
  readonly command?: string;
  readonly dailyBudgetUsd?: number;
  /** The checkpoint interval in milliseconds. */
  readonly checkpointEvery?: number;
  readonly sandbox?: (typeof SandboxModes)[number];
  readonly listen?: readonly string[];
  readonly peer?: readonly string[];
  /** The HTTP API's listen address. Null disables the API, overriding config.json. */
  readonly http?: HttpAddress | null;
  readonly webhook?: HttpAddress | null;
  /** False with --no-mdns, else true. */
  readonly mdns: boolean;
  /** False with --no-keep-awake, else true. */
  readonly keepAwake: boolean;
  /** False with --no-notify, else true. */
  readonly notify: boolean;
  readonly logFormat: LogFormat;
  /** Only run the startup checks, then exit. */
  readonly check?: boolean;
  /** True if no person has typed this start, as in a service or after an update. */
  readonly isUnattended?: boolean;
  /** Describes the reused options and saves the new ones. Absent if this command does not save options. */
  readonly savedOptions?: StartOptionsStore;
}

export interface StartOptionsStore {
  /** The options that are reused from the previous start, as command-line text. Empty if there are none. */
  readonly reusedText: string;
  readonly save: () => Promise<void>;
  /** Returns the flags that the peer would have with this config.json: after `peer restart`, and after a plain start. */
  readonly predictFlags: (config: Config) => { readonly afterRestart: StartFlags; readonly afterNewStart: StartFlags };
}

const gib = 1024 ** 3;

export const acceptsCommandOption = (executors: readonly string[]): boolean =>
  executors.some((name) => name === 'auto' || runsCommand(name));

/** Resolves the settings that have no flag, and that each attempt reads anew. */
export const resolveAttemptSettings = (config: Config): OwnAttemptSettings => ({
  planReservePercent: config.planReservePercent ?? null,
  verify: { commands: config.verify ?? {}, maxFixes: config.maxFixes ?? settings.maxFixes.default },
  setup: {
    commands: config.setup ?? {},
    lend: config.lend ?? {},
    network: config.setupNetwork ?? null,
    installTools: config.installTools ?? settings.installTools.default,
  },
});

export type StartOptions = ReturnType<typeof resolveStartOptions>;

/** Resolves the options. Flags override config.json, which overrides the defaults. */
export function resolveStartOptions(flags: StartFlags, config: Config, savedName: string | null = null) {
  return {
    name: flags.name ?? config.name ?? savedName ?? defaultPeerName(),
    ...resolveExecutors(flags, config),
    ...resolveWorkload(flags, config),
    ...resolveAgentOptions(flags, config),
    ...resolveAttemptSettings(config),
    ...resolveSandboxOptions(flags, config),
    ...resolveMeshOptions(flags, config),
    ...resolveListeners(flags, config),
    ...resolveDesktopOptions(flags, config),
    logFormat: flags.logFormat,
  };
}

/** @throws A usage error if the executors and the command do not fit together. */
function resolveExecutors(flags: StartFlags, config: Config) {
  const executors = [...new Set(flags.executor ?? config.executors ?? [config.executor ?? settings.executor.default])];
  const command = flags.command ?? config.command ?? null;
  const [commandExecutor, secondCommandExecutor] = executors.filter(runsCommand);
  if (secondCommandExecutor !== undefined)
    throw usageError('command and acp cannot both use the one --command: omit one of the two');
  if (commandExecutor !== undefined && command === null) {
    throw usageError(`--executor ${commandExecutor} needs --command CMD, the command line that runs your agent`);
  }
  if (flags.command !== undefined && !acceptsCommandOption(executors)) {
    const subject = flags.executor === undefined ? 'config.json asks' : 'you ask';
    throw usageError(
      `--command needs the command executor, but ${subject} for ${executors.join(', ')}: omit one of the two`,
    );
  }
  return {
    /** The executors to use, in order of preference. */
    executors,
    command,
    /** The executor that reviews the other executors' work. */
    reviewer: config.review ?? null,
  };
}

/** Which tasks this PC takes, how many, and when. */
const resolveWorkload = (flags: StartFlags, config: Config) => ({
  specialties: flags.specialties ?? config.specialties ?? settings.specialties.default,
  capacity: flags.capacity ?? config.capacity ?? settings.capacity.default,
  budgets: {
    dailyUsd: flags.dailyBudgetUsd ?? config.dailyBudgetUsd ?? null,
    meshDailyUsd: config.meshDailyBudgetUsd ?? null,
  },
  workingHours: config.workingHours === undefined ? null : parseWorkingHours(config.workingHours),
});

const resolveAgentOptions = (flags: StartFlags, config: Config) => ({
  model: config.model ?? null,
  effort: config.effort ?? null,
  /** The parts of the user's personal agent configuration that agents may use. */
  personal: config.personal ?? [],
  modelPrices: config.modelPrices ?? {},
  checkpointEveryMs:
    flags.checkpointEvery ?? Number(parseDurationMs(config.checkpointEvery ?? settings.checkpointEvery.default)),
  coAuthor: config.coAuthor,
  signOff: config.signOff ?? {},
});

function resolveSandboxOptions(flags: StartFlags, config: Config) {
  const { memoryGiB = null, processes = defaultMaxThreads, freeDiskGiB = 0 } = config.agentLimits ?? {};
  return {
    sandbox: flags.sandbox ?? config.sandbox ?? null,
    ...permissionsOf(config),
    limits: { tasks: processes, memoryBytes: memoryGiB === null ? null : Math.round(memoryGiB * gib) },
    minFreeDiskBytes: freeDiskGiB * gib,
  };
}

const resolveMeshOptions = (flags: StartFlags, config: Config) => ({
  /** Listen addresses. Null means every interface, on port 4001 or the next free port. */
  listen: (flags.listen ?? config.listen)?.map(toMultiaddr) ?? null,
  peers: (flags.peer ?? config.peers ?? []).map(toMultiaddr),
  mdns: flags.mdns && (config.mdns ?? settings.mdns.default),
  claims: config.claims ?? settings.claims.default,
  /** Whether other PCs may roll out updates to this PC. */
  takeUpdates: config.takeUpdates ?? settings.takeUpdates.default,
});

const resolveListeners = (flags: StartFlags, config: Config) => ({
  /** The HTTP API's listen address. Null disables the API. */
  http: flags.http === undefined ? parseHttpAddress(config.http ?? '') : flags.http,
  pageUrl: URL.parse(config.pageUrl ?? ''),
  /** The GitHub webhook listener's address. Null disables the listener. */
  webhook: flags.webhook === undefined ? parseHttpAddress(config.webhook ?? '') : flags.webhook,
});

const resolveDesktopOptions = (flags: StartFlags, config: Config) => ({
  keepAwake: flags.keepAwake && (config.keepAwake ?? settings.keepAwake.default),
  /** The values of the settings that switch on a notification channel. */
  notify: Object.fromEntries(
    settingRows.flatMap(([name, row]) => (flags.notify && row.isChannel ? [[name, config[name] ?? row.default]] : [])),
  ) as Pick<Config, ChannelSetting>,
});
