import { AgentNames } from '../../../base/agents/profiles.ts';
import { DeviceNames } from '../../../base/systems/devices.ts';
import { Efforts } from '../../../protocol/values/attempt/effort.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import { Executors, SandboxModes } from '../choices.ts';
import { parseExecutorList, parseSpecialties, parseWordList } from './flag-parsers.ts';
import * as t from './types.ts';

/** An option of `peer start` that overrides a setting. */
interface Flag {
  readonly usage: string;
  readonly help: string;
  /** Defaults to the parser of the setting's type. */
  parse?(text: string, previous?: unknown): unknown;
}

/**
 * What a setting does beyond this PC.
 * - `mesh`: it can make other PCs stricter.
 * - `tasks`: it travels with the tasks that this PC creates.
 * - `all-tasks`: this PC applies it to the tasks of all PCs.
 * - `named`: other PCs name it in their results.
 * - `listed`: other PCs only list it in `peer config`.
 */
export type Reach = 'mesh' | 'tasks' | 'all-tasks' | 'named' | 'listed' | 'this-pc';

interface SettingRow {
  readonly type: t.SettingType;
  /** Defaults to `this-pc`. */
  readonly reach?: Reach;
  /** Set if a change needs no restart. */
  readonly isLive?: true;
  readonly default?: unknown;
  /** Says what happens without the setting, if no value can say it. */
  readonly ifUnset?: string;
  readonly flag?: Flag;
  /** Markdown, for docs/reference/configuration.md. */
  readonly description: string;
}

/** A secret is masked in `peer config`, in errors and in the log, and no other PC gets it. */
type Secrecy =
  | { readonly isSecret: false }
  | { readonly isSecret: true; readonly type: t.SettingType<string>; readonly reach?: 'this-pc' | 'all-tasks' };

/** `isChannel` marks a setting that switches on a way to send notifications. Its row must say whether it is secret. */
export type Setting = SettingRow &
  ((Partial<Secrecy> & { readonly isChannel?: never }) | (Secrecy & { readonly isChannel: true; readonly flag: Flag }));

const executorFlag: Flag = {
  usage: '--executor <which>',
  help: `the kind of agent: ${Executors.join(', ')}; with a list such as claude-code,anthropic, the next agent takes over when one reaches its usage limit`,
  parse: parseExecutorList,
};
const noNotifyFlag: Flag = {
  usage: '--no-notify',
  help: 'turn off desktop notifications and those of "notify" in config.json',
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
    description: 'The [kinds of work](../guides/specialists.md) that this PC should preferably get.',
  },
  capacity: {
    type: t.wholeNumber(1_000),
    default: 1,
    flag: { usage: '--capacity <n>', help: 'how many tasks to run at the same time' },
    description:
      'How many tasks this PC runs at the same time, apart from [one that needs no agent](../guides/placement.md#merges-do-not-wait-for-agents). With 0, the PC takes no work.',
  },
  executor: {
    type: t.oneOf(Executors),
    default: 'auto',
    flag: executorFlag,
    description: 'Which [agent](../guides/agents.md) runs the tasks.',
  },
  executors: {
    type: t.list(t.oneOf(AgentNames), 'a list such as ["claude-code", "anthropic"]', {
      min: 1,
      max: 20,
      ...lowerCaseWords,
    }),
    flag: executorFlag,
    description:
      'A main agent and its [fallbacks](../guides/models.md#fall-back-to-another-agent). Replaces `executor`.',
  },
  command: {
    type: t.text('a command line', 10_000),
    flag: {
      usage: '--command <cmd>',
      help: 'the shell command that runs your own agent, instead of an automatically detected agent',
    },
    description: 'The command line of your own agent.',
  },
  model: {
    type: t.model,
    ifUnset: 'that of the specialist, or of the agent',
    reach: 'listed',
    description: 'The default [model](../guides/models.md#choose-the-default-model) for agents on this PC.',
  },
  effort: {
    type: t.oneOf(Efforts),
    ifUnset: 'that of the specialist, or of the agent',
    reach: 'listed',
    description: 'The default [reasoning effort](../guides/models.md#choose-the-default-model) of models on this PC.',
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
    reach: 'listed',
    description:
      'Which of your [personal instructions, skills and MCP servers](../guides/agents.md#use-your-own-instructions-skills-and-mcp-servers) agents get.',
  },
  planReservePercent: {
    type: t.percent,
    default: 0,
    reach: 'mesh',
    isLive: true,
    description:
      'The percentage of your subscription that is [reserved for you](../guides/models.md#reserve-part-of-your-subscription).',
  },
  dailyBudgetUsd: {
    type: t.usd,
    ifUnset: 'no limit',
    flag: {
      usage: '--daily-budget-usd <amount>',
      help: 'the cost limit in US dollars for agents on this PC, per day (UTC)',
    },
    description: 'The most that agents on this PC can cost in one day (UTC).',
  },
  meshDailyBudgetUsd: {
    type: t.usd,
    ifUnset: 'no limit',
    reach: 'mesh',
    description:
      'The daily budget of all PCs together. The lowest setting on any PC binds every PC. Running attempts can exceed this budget.',
  },
  workingHours: {
    type: t.dailyHours,
    ifUnset: 'all day',
    description: 'The [hours in which this PC starts agents](../guides/models.md#work-only-at-night), in local time.',
  },
  modelPrices: {
    type: t.modelPrices,
    ifUnset: 'the published price, or a guess',
    description:
      'The [price of each model](../guides/costs.md#set-the-price-of-a-model), in US dollars per million tokens.',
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
    reach: 'mesh',
    isLive: true,
    description:
      'The [test command](../guides/tests.md#set-the-test-command) for each repository. `false` runs no tests.',
  },
  setup: {
    type: t.perRepository(t.commandOrNone, '"npm ci"'),
    ifUnset: 'the detected install and build',
    reach: 'listed',
    isLive: true,
    description:
      'The [install command](../guides/tests.md#set-the-install-command) for each repository. `false` installs nothing.',
  },
  setupNetwork: {
    type: t.oneOf(['public', 'allowed']),
    isLive: true,
    description:
      'Which hosts [the setup of the default branch](sandbox.md#network-access-during-the-setup) may reach. Unless this is set, a setup reaches every public host only if it has no passed or lent secret. Even with `allowed`, the peer downloads a missing [browser](../guides/tests.md#run-browser-tests) from the hosts of Playwright. To prevent that, run `playwright install` in your own clone first, or use a mirror.',
  },
  installTools: {
    type: t.boolean,
    default: true,
    description:
      'Whether micromamba may install the [tools](setup.md#tools-and-versions) and database servers that a repository needs.',
  },
  lend: {
    type: t.perRepository(t.lentFiles, '{".env": "~/code/name/.env"}'),
    reach: 'named',
    isLive: true,
    description:
      '[Files from this PC](../guides/tests.md#give-the-tests-a-secret-or-a-env-file), such as `.env`, that are copied into the clone but never published.',
  },
  allowWorkflows: {
    type: t.perRepository(t.boolean, 'true'),
    ifUnset: 'no',
    reach: 'tasks',
    isLive: true,
    description: 'Whether tasks that this PC creates, also from labels, may publish changes to CI workflows.',
  },
  signOff: {
    type: t.perRepository(t.boolean, 'true'),
    ifUnset: 'no',
    reach: 'listed',
    description:
      'Whether commits that this PC publishes are [signed off](../guides/commits.md#sign-offs-dco) in your name.',
  },
  coAuthor: {
    type: t.boolean,
    ifUnset: "yes, unless Claude Code's settings say no",
    description: 'Whether commits name the agent as [co-author](../guides/commits.md#who-is-the-commit-author).',
  },
  labels: {
    type: t.list(t.text('a label', Limits.label), 'a list of labels such as ["peer"]', {
      min: 1,
      max: 20,
      asText: 'commas',
    }),
    ifUnset: 'none',
    reach: 'tasks',
    isLive: true,
    description: 'Labels for the pull requests of the tasks that this PC creates, also from labelled issues.',
  },
  review: {
    type: t.oneOf(AgentNames),
    ifUnset: 'none',
    reach: 'listed',
    description:
      'Which agent [reviews each change](../guides/agents.md#have-a-second-agent-review-each-change) before it is published.',
  },
  maxFixes: {
    type: t.wholeNumber(10),
    default: 2,
    reach: 'listed',
    isLive: true,
    description: 'How many chances an agent gets to fix failing checks in each attempt.',
  },
  sandbox: {
    type: t.oneOf(SandboxModes),
    flag: {
      usage: '--sandbox <mode>',
      help: 'run agents in a sandbox: auto (if available), require (do not start without one) or off',
    },
    description:
      'Whether agents run in a sandbox. Unless this is set, a PC without a sandbox takes no work. With `auto`, agents run without one if this PC has never had one. `require` refuses to start without one.',
  },
  allowHosts: {
    type: t.list(t.host, 'a list of hosts such as ["example.org"]', {
      max: 1_000,
      asText: 'words',
      normalizeItem: t.normalizeHost,
    }),
    reach: 'listed',
    description:
      'Hosts that agents in a sandbox may reach, besides package registries and the API of their model. `"*"` allows [every public host](sandbox.md#allow-every-public-host).',
  },
  allowPaths: {
    type: t.list(t.path, 'a list of paths such as ["~/agent"]', { max: 100, asText: 'commas' }),
    description: 'Files and folders that agents in a sandbox may read.',
  },
  allowDevices: {
    type: t.list(t.oneOf(DeviceNames), `a list of devices, which can be ${DeviceNames.join(' and ')}`, {
      max: 10,
      asText: 'words',
    }),
    description:
      'Hardware that agents and tests may use: `gpu` for [computing on a graphics card](../guides/gpu.md), and `kvm` for virtual machines. A fault in its driver can be a way out of the sandbox.',
  },
  agentLimits: {
    type: t.agentLimits,
    description: 'The [memory, process and disk limits](sandbox.md#memory-process-and-disk-limits) for each task.',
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
    description: 'The addresses of peers that are not discovered automatically.',
  },
  mdns: {
    type: t.boolean,
    default: true,
    flag: { usage: '--no-mdns', help: 'do not announce this peer or look for others by mDNS' },
    description: 'Whether to look for peers on the local network.',
  },
  claims: {
    type: t.boolean,
    default: true,
    description:
      'Whether this PC uses [claims](../guides/security.md#claims-at-the-git-server) while another PC is out of reach.',
  },
  takeUpdates: {
    type: t.boolean,
    default: true,
    description:
      'Whether [`peer update --all`](../guides/updating.md#update-all-pcs-at-once) on another PC may change the program here.',
  },
  keepAwake: {
    type: t.boolean,
    default: true,
    flag: { usage: '--no-keep-awake', help: 'let this PC go to sleep while an agent runs' },
    description: 'Whether this PC stays awake while an agent runs.',
  },
  notify: {
    type: t.commandOrUrl,
    isChannel: true,
    isSecret: true,
    ifUnset: 'none',
    flag: noNotifyFlag,
    reach: 'all-tasks',
    description: 'Where to send [notifications](../guides/monitoring.md#get-notifications) about all tasks.',
  },
  desktopNotifications: {
    type: t.boolean,
    isChannel: true,
    isSecret: false,
    default: true,
    flag: noNotifyFlag,
    description: 'Whether this PC shows notifications about the tasks that you submit here.',
  },
  http: {
    type: t.httpAddress(8080),
    ifUnset: 'off',
    flag: {
      usage: '--http <address>',
      help: 'serve the web page and the HTTP API at this address, such as 127.0.0.1:8080 or 8080',
    },
    description: 'Where to serve the web page and the [HTTP API](api.md).',
  },
  pageUrl: {
    type: t.httpsOrigin,
    ifUnset: 'none',
    description:
      'The URL of a TLS proxy on this PC that forwards to the [web page](api.md#signing-in-to-the-web-page).',
  },
  webhook: {
    type: t.httpAddress(8081),
    ifUnset: 'off',
    flag: { usage: '--webhook <address>', help: "receive GitHub's webhooks at this address, under /webhook/github" },
    description: "Where to listen for [GitHub's webhooks](../guides/github.md#react-faster-with-webhooks).",
  },
} as const satisfies Record<string, Setting>;

export type SettingName = keyof typeof settings;

export type ChannelSetting = {
  [Name in SettingName]: (typeof settings)[Name] extends { isChannel: true } ? Name : never;
}[SettingName];

export const settingRows = Object.entries(settings) as readonly (readonly [SettingName, Setting])[];

export const settingNames: readonly string[] = Object.keys(settings);

export const findSetting = (name: string): Setting | undefined => settingRows.find(([known]) => known === name)?.[1];

/** `--capacity <n>` → `--capacity` */
export const flagNameOf = ({ flag }: Setting): string | undefined => flag?.usage.split(' ')[0];

/** Matches an unknown setting by which its user may have meant to limit the spending. */
export const budgetNamePattern = /budget|usd|cost|spend/i;

/** `monthlyBudgetUsd` is no typing error. Whoever only renamed it would allow a month's amount each day. */
export const explainOtherPeriod = (name: string): string | null =>
  budgetNamePattern.test(name) && /hour|week|month|year|annual|total/i.test(name)
    ? 'a budget is for one day, so put a day’s share into dailyBudgetUsd or meshDailyBudgetUsd'
    : null;
