import { Limits } from '../../../protocol/values/limits.ts';
import { Executors, NamedExecutors, SandboxModes } from '../choices.ts';
import { parseExecutorList, parseSpecialties, parseWordList } from './flag-parsers.ts';
import * as t from './types.ts';

/** An option of `peer start` that overrides a setting. */
interface Flag {
  readonly usage: string;
  readonly help: string;
  /** Defaults to the parser of the setting's type. */
  parse?(text: string, previous?: unknown): unknown;
}

export interface Setting {
  readonly type: t.SettingType;
  readonly default?: unknown;
  /** Says what happens without the setting, if no value can say it. */
  readonly ifUnset?: string;
  readonly flag?: Flag;
  /** Markdown, for docs/reference/configuration.md. */
  readonly description: string;
}

const executorFlag: Flag = {
  usage: '--executor <which>',
  help: `what runs the agent: ${Executors.join(', ')}; several, such as claude-code,anthropic, take turns when one reaches its usage limit`,
  parse: parseExecutorList,
};
const noNotifyFlag: Flag = {
  usage: '--no-notify',
  help: 'send no notifications, neither on the desktop nor by "notify" in config.json',
};
const lowerCaseWords = { asText: 'words', normalizeItem: (text: string) => text.toLowerCase() } as const;

/**
 * The settings of config.json. Its schema, its error messages, the flags and docs/reference/configuration.md come from
 * here.
 */
export const settings = {
  name: {
    type: t.displayName,
    ifUnset: "this PC's name",
    flag: { usage: '--name <name>', help: 'display name' },
    description: "The peer's name in `peer status`.",
  },
  specialties: {
    type: t.list(t.specialty, `a list of 1 to ${Limits.specialties} names such as ["backend", "testing"]`, {
      min: 1,
      max: Limits.specialties,
      ...lowerCaseWords,
    }),
    default: ['general'],
    flag: {
      usage: '--specialties <list>',
      help: 'what this PC is best at, such as backend,testing',
      parse: parseSpecialties,
    },
    description: 'What this PC is best at.',
  },
  capacity: {
    type: t.wholeNumber(1_000),
    default: 1,
    flag: { usage: '--capacity <n>', help: 'how many tasks to run at the same time' },
    description: 'How many tasks run at the same time. 0 takes no work.',
  },
  executor: {
    type: t.oneOf(Executors),
    default: 'auto',
    flag: executorFlag,
    description: 'Which [agent](../guides/agents.md) runs the tasks.',
  },
  executors: {
    type: t.list(t.oneOf(NamedExecutors), 'a list such as ["claude-code", "anthropic"]', {
      min: 1,
      max: 20,
      ...lowerCaseWords,
    }),
    flag: executorFlag,
    description: '[Several agents](../guides/costs.md#go-on-with-another-agent), instead of `executor`.',
  },
  command: {
    type: t.text('a command line', 10_000),
    flag: {
      usage: '--command <cmd>',
      help: 'the command line that runs your agent, instead of one that is found here',
    },
    description: 'The command line of your own agent.',
  },
  model: {
    type: t.model,
    ifUnset: 'that of the specialist, or of the agent',
    description: '[The model](../guides/agents.md#the-model) of agents on this PC, for tasks that name none.',
  },
  personal: {
    type: t.list(
      t.matching(
        /^(?:instructions|skills|mcp:[\w.-]{1,100})$/,
        'instructions, skills, or mcp: and the name of an MCP server',
      ),
      'a list such as ["instructions", "skills", "mcp:docs"]',
      { max: 100 },
    ),
    ifUnset: 'nothing',
    description: 'What agents on this PC get of [your own set-up](../guides/agents.md#your-own-set-up).',
  },
  planReservePercent: {
    type: { schema: (z) => z.number().min(0).max(99), expected: 'a number from 0 to 99, such as 20' },
    default: 0,
    description: '[How much of your plan](../guides/costs.md#keep-some-of-your-plan) is kept for you.',
  },
  dailyBudgetUsd: {
    type: t.usd,
    ifUnset: 'no limit',
    flag: { usage: '--daily-budget-usd <amount>', help: 'what agents may cost on this PC per UTC day' },
    description: 'What agents may cost on this PC in a day (UTC).',
  },
  meshDailyBudgetUsd: {
    type: t.usd,
    ifUnset: 'no limit',
    description: 'The same for all PCs together; a soft limit.',
  },
  modelPrices: {
    type: t.modelPrices,
    ifUnset: 'the published price, or a guess',
    description: '[US dollars per million tokens](../guides/costs.md#models-without-a-known-price), for each model.',
  },
  checkpointEvery: {
    type: t.duration,
    default: '60s',
    flag: { usage: '--checkpoint-every <duration>', help: 'how often to save unfinished work' },
    description: 'How often the work of a running agent is saved.',
  },
  verify: {
    type: t.perRepository(t.commandOrNone, '"make check"'),
    ifUnset: "the repository's checks",
    description: 'The command that [checks a result](setup.md#your-own-commands-and-files). `false` runs none.',
  },
  setup: {
    type: t.perRepository(t.commandOrNone, '"npm ci"'),
    ifUnset: 'the detected install and build',
    description: 'The command that prepares a clone for its agent. `false` runs none.',
  },
  setupNetwork: {
    type: t.oneOf(['public', 'allowed']),
    default: 'public',
    description: 'Which hosts [the setup of the default branch](sandbox.md#the-setup-of-the-default-branch) may reach.',
  },
  installTools: {
    type: t.boolean,
    default: true,
    description: 'Whether micromamba may install the [tools](tools.md) and database servers that a repository needs.',
  },
  lend: {
    type: t.perRepository(t.lentFiles, '{".env": "~/code/name/.env"}'),
    description: 'Files of this PC that agents may read but never publish, by their path in the clone.',
  },
  allowWorkflows: {
    type: t.perRepository(t.boolean, 'true'),
    ifUnset: 'no',
    description: 'Whether the tasks that you submit here may publish changes to CI workflows.',
  },
  signOff: {
    type: t.perRepository(t.boolean, 'true'),
    ifUnset: 'no',
    description: 'Whether commits that this PC publishes are [signed off](../guides/github.md#sign-offs) in your name.',
  },
  labels: {
    type: t.list(t.text('a label', Limits.label), 'a list of labels such as ["peer"]', {
      min: 1,
      max: 20,
      asText: 'commas',
    }),
    ifUnset: 'none',
    description: 'Labels for the pull requests of the tasks that you submit here.',
  },
  review: {
    type: t.oneOf(NamedExecutors),
    ifUnset: 'none',
    description: 'Which agent [reviews each change](../guides/agents.md#a-second-look) before it is published.',
  },
  maxFixes: {
    type: t.wholeNumber(10),
    default: 2,
    description: 'How often an attempt tells its agent to fix its work.',
  },
  sandbox: {
    type: t.oneOf(SandboxModes),
    default: 'auto',
    flag: { usage: '--sandbox <mode>', help: 'confine agents: auto (if possible), require (or do not start) or off' },
    description: 'Whether agents run in a sandbox. `require` refuses to start without one.',
  },
  allowHosts: {
    type: t.list(t.host, 'a list of hosts such as ["example.org"]', {
      max: 1_000,
      asText: 'words',
      normalizeItem: t.normalizeHost,
    }),
    description: 'Hosts that agents in a sandbox may reach, besides package registries and the API of their model.',
  },
  allowPaths: {
    type: t.list(t.path, 'a list of paths such as ["~/agent"]', { max: 100, asText: 'commas' }),
    description: 'Files and folders that agents in a sandbox may read.',
  },
  agentLimits: {
    type: t.agentLimits,
    description: '[How much of this PC](sandbox.md#how-much-of-the-pc) each task may use.',
  },
  passEnv: {
    type: t.list(
      t.matching(/^[A-Za-z_][A-Za-z0-9_]{0,199}$/, 'the name of an environment variable'),
      'a list of names such as ["OPENAI_API_KEY"]',
      { max: 100, asText: 'words' },
    ),
    description: 'Environment variables of the peer that agents and tests get. They get no other keys.',
  },
  listen: {
    type: t.list(t.peerAddress, 'a list of addresses such as ["192.168.1.10:4001"]', {
      min: 1,
      max: 16,
      asText: 'words',
    }),
    ifUnset: 'TCP port 4001, or the next free one',
    flag: { usage: '--listen <address>', help: 'where to listen; may be repeated', parse: parseWordList },
    description: 'Where to accept connections.',
  },
  peers: {
    type: t.list(t.peerAddress, 'a list of addresses such as ["192.168.1.10:4001"]', { max: 100, asText: 'words' }),
    flag: {
      usage: '--peer <address>',
      help: 'a peer that mDNS does not find, such as 192.168.1.10:4001; may be repeated',
      parse: parseWordList,
    },
    description: 'Peers that mDNS does not find.',
  },
  mdns: {
    type: t.boolean,
    default: true,
    flag: { usage: '--no-mdns', help: 'do not announce this peer or look for others by mDNS' },
    description: 'Whether to look for peers on the local network.',
  },
  takeUpdates: {
    type: t.boolean,
    default: true,
    description:
      'Whether [`peer update --all`](../guides/updating.md#all-pcs-at-once) on another PC may change the program here.',
  },
  keepAwake: {
    type: t.boolean,
    default: true,
    flag: { usage: '--no-keep-awake', help: 'let this PC go to sleep while an agent runs' },
    description: 'Whether this PC stays awake while an agent runs.',
  },
  notify: {
    type: t.commandOrUrl,
    ifUnset: 'none',
    flag: noNotifyFlag,
    description: 'Where to send [notifications](../guides/service.md#notifications) about all tasks.',
  },
  desktopNotifications: {
    type: t.boolean,
    default: true,
    flag: noNotifyFlag,
    description: 'Whether this PC shows notifications about the tasks that you submit here.',
  },
  http: {
    type: t.httpAddress(8080),
    ifUnset: 'off',
    flag: { usage: '--http <address>', help: 'serve the HTTP API there, such as 127.0.0.1:8080 or 8080' },
    description: 'Where to serve the [HTTP API](api.md).',
  },
  pageUrl: {
    type: t.httpsOrigin,
    ifUnset: 'none',
    description: 'The address of a TLS proxy on this PC that leads to [the page](api.md#a-page-for-your-phone).',
  },
  webhook: {
    type: t.httpAddress(8081),
    ifUnset: 'off',
    flag: { usage: '--webhook <address>', help: "listen for GitHub's webhooks there, at /webhook/github" },
    description: "Where to listen for [GitHub's webhooks](../guides/github.md#webhooks).",
  },
} as const satisfies Record<string, Setting>;

export type SettingName = keyof typeof settings;

export const settingRows = Object.entries(settings) as readonly (readonly [SettingName, Setting])[];

export const settingNames: readonly string[] = Object.keys(settings);

export const findSetting = (name: string): Setting | undefined => settingRows.find(([known]) => known === name)?.[1];

/** `--capacity <n>` → `--capacity` */
export const flagNameOf = ({ flag }: Setting): string | undefined => flag?.usage.split(' ')[0];
