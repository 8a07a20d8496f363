import { durationMs } from '../base/duration.ts';
import { usageError } from '../base/exit.ts';
import { type HttpAddress, httpAddress, toMultiaddr } from '../peer/home/address.ts';
import type { ExecutorSetting, LogFormat, SandboxModes } from '../peer/home/choices.ts';
import type { Config } from '../peer/home/config.ts';
import { defaultName } from '../peer/home/name.ts';
import { defaultVerify } from '../project/settings.ts';
import { usualTasks } from '../sandbox/limits/limits.ts';

/** The flags of `peer start`. */
export interface StartFlags {
  readonly name?: string;
  readonly specialties?: readonly string[];
  readonly capacity?: number;
  /** In the order in which they are used. */
  readonly executor?: readonly ExecutorSetting[];
  readonly command?: string;
  readonly dailyBudgetUsd?: number;
  readonly checkpointEvery?: number;
  readonly sandbox?: (typeof SandboxModes)[number];
  readonly listen?: readonly string[];
  readonly peer?: readonly string[];
  /** Null: none, whatever config.json says. */
  readonly http?: HttpAddress | null;
  readonly webhook?: HttpAddress | null;
  /** False with --no-mdns, else true. */
  readonly mdns: boolean;
  /** False with --no-keep-awake, else true. */
  readonly keepAwake: boolean;
  /** False with --no-notify, else true. */
  readonly notify: boolean;
  readonly logFormat: LogFormat;
  readonly check?: boolean;
  /** Absent if options are not kept from one start to the next. */
  readonly last?: LastOptions;
}

export interface LastOptions {
  /** The options of the last start that apply again, as a person would type them. Empty if there are none. */
  readonly again: string;
  /** Keeps the options of this start for the next one. */
  readonly keep: () => Promise<void>;
}

const defaultCheckpointMs = 60_000;
const gib = 1024 ** 3;

export const mayRunCommand = (executors: readonly string[]): boolean =>
  executors.some((name) => ['command', 'acp', 'auto'].includes(name));

/** What a peer starts with. */
export type StartOptions = ReturnType<typeof startOptions>;

/** Flags win over config.json, which wins over the defaults. */
export function startOptions(flags: StartFlags, config: Config, keptName: string | null = null) {
  const executors = [...new Set(flags.executor ?? config.executors ?? [config.executor ?? 'auto'])];
  const command = flags.command ?? config.command ?? null;
  const [byCommand, another] = executors.filter((name) => name === 'command' || name === 'acp');
  if (another !== undefined) throw usageError('command and acp cannot both use the one --command: omit one of the two');
  if (byCommand !== undefined && command === null) {
    throw usageError(`--executor ${byCommand} needs --command CMD, the command line that runs your agent`);
  }
  if (flags.command !== undefined && !mayRunCommand(executors)) {
    const who = flags.executor === undefined ? 'config.json asks' : 'you ask';
    throw usageError(
      `--command needs the command executor, but ${who} for ${executors.join(', ')}: omit one of the two`,
    );
  }
  const { memoryGiB = null, processes = usualTasks, freeDiskGiB = 0 } = config.agentLimits ?? {};
  return {
    name: flags.name ?? config.name ?? keptName ?? defaultName(),
    specialties: flags.specialties ?? config.specialties ?? ['general'],
    capacity: flags.capacity ?? config.capacity ?? 1,
    /** In the order in which they are used. */
    executors,
    command,
    /** Reviews the work of the others. */
    reviewer: config.review ?? null,
    budgets: {
      dailyUsd: flags.dailyBudgetUsd ?? config.dailyBudgetUsd ?? null,
      meshDailyUsd: config.meshDailyBudgetUsd ?? null,
    },
    model: config.model ?? null,
    personal: config.personal ?? [],
    planReservePercent: config.planReservePercent ?? 0,
    modelPrices: config.modelPrices ?? {},
    checkpointEveryMs: flags.checkpointEvery ?? durationMs(config.checkpointEvery ?? '') ?? defaultCheckpointMs,
    verify: { commands: config.verify ?? {}, maxFixes: config.maxFixes ?? defaultVerify.maxFixes },
    signOff: config.signOff ?? {},
    setup: { commands: config.setup ?? {}, lend: config.lend ?? {} },
    sandbox: flags.sandbox ?? config.sandbox ?? 'auto',
    allowHosts: config.allowHosts ?? [],
    allowPaths: config.allowPaths ?? [],
    passEnv: config.passEnv ?? [],
    limits: { tasks: processes, memoryBytes: memoryGiB === null ? null : Math.round(memoryGiB * gib) },
    /** What agents must leave free on the disk. */
    keptFreeBytes: freeDiskGiB * gib,
    /** Null: every interface, on port 4001 or the next free one. */
    listen: (flags.listen ?? config.listen)?.map(toMultiaddr) ?? null,
    peers: (flags.peer ?? config.peers ?? []).map(toMultiaddr),
    mdns: flags.mdns && (config.mdns ?? true),
    /** Whether another PC may change the program here. */
    takeUpdates: config.takeUpdates ?? true,
    keepAwake: flags.keepAwake && (config.keepAwake ?? true),
    notify: {
      desktop: flags.notify && (config.desktopNotifications ?? true),
      /** A command line or an address. */
      own: flags.notify ? (config.notify ?? null) : null,
    },
    /** Null: there is no HTTP API, and GitHub's webhooks are not received. */
    http: flags.http === undefined ? httpAddress(config.http ?? '') : flags.http,
    webhook: flags.webhook === undefined ? httpAddress(config.webhook ?? '') : flags.webhook,
    logFormat: flags.logFormat,
  };
}
