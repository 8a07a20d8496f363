import { z } from 'zod';
import { parseDurationMs } from '../../base/duration.ts';
import { formatFileLocation } from '../../base/user-input/text-file.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { modelNameHint } from '../../protocol/values/names.ts';
import { modelSchema, nameSchema, specialtySchema } from '../../protocol/values/schemas.ts';
import { parseHttpAddress, toMultiaddr } from './address.ts';
import { Executors, NamedExecutors, SandboxModes } from './choices.ts';
import { findClosestWord } from './closest-word.ts';
import { formatConfigIssue, formatIgnoredSettings } from './config-messages.ts';
import { normalizeConfig } from './config-normalize.ts';
import { readDecodedIfExists } from './files.ts';
import type { Home } from './home.ts';
import { findLineNumber, type JsonFileSpec, parseJsonFile, type SchemaIssue } from './json-file.ts';

/** A host name, a wildcard such as `*.example.org`, or an IP address, each with an optional `:port`. */
const hostSchema = z
  .string()
  .max(300)
  .regex(/^(?:\*\.)?(?:[\w.-]+|\[[\da-f:.]+\])(?::\d{1,5})?$/i);

const addressSchema = z.string().refine((text) => toMultiaddr(text).startsWith('/'));

const pathSchema = z.string().regex(/^(?:~\/|\/)[^\0]*$/);
/** A relative path inside a clone. Rejects `.`, `..` and `.git` segments. */
const clonePathSchema = z
  .string()
  .max(500)
  .regex(/^(?!\/)(?!(?:.*\/)?(?:\.{1,2}|\.git)?(?:\/|$))\P{C}+$/iu);
const envVarNameSchema = z.string().regex(/^[A-Za-z_][A-Za-z0-9_]{0,199}$/);

const usdSchema = z.number().positive().max(Limits.sumUsd);

/** A price in USD per million tokens. */
const tokenPriceSchema = z.number().min(0).max(1_000_000);

const specialtyNameSchema = z.string().refine((text) => specialtySchema.safeParse(text).success);

/** A command line or a URL. */
const notifySchema = z
  .string()
  .max(10_000)
  .regex(/^[^\0]*\S[^\0]*$/)
  .refine((text) => !/^https?:\/\//i.test(text) || URL.canParse(text));

/**
 * The schema of config.json, which holds the user's defaults for `peer start`. A flag of the same name overrides a
 * setting. `npm run docs` writes the descriptions to docs/configuration.md.
 */
export const configSchema = z
  .strictObject({
    name: nameSchema.describe("The peer's name in `peer status`. Default: the name of this PC."),
    specialties: z
      .array(specialtyNameSchema)
      .min(1)
      .max(Limits.specialties)
      .describe('What this PC is best at. Default: `["general"]`.'),
    capacity: z.int().min(0).max(1_000).describe('How many tasks run at the same time. Default: 1. 0 takes no work.'),
    executor: z.enum(Executors).describe('Which agent runs the tasks. Default: `auto`, the first that works.'),
    executors: z
      .array(z.enum(NamedExecutors))
      .min(1)
      .max(20)
      .describe(
        '[Several agents](money.md#go-on-with-another-agent), instead of `executor`. Each works while those before it have reached their usage limits.',
      ),
    command: z.string().min(1).max(10_000).describe('The command line of your own agent.'),
    model: modelSchema.describe(
      '[The model](agents.md#the-model) of agents on this PC, for tasks that name none. Default: that of the specialist, or of the agent.',
    ),
    personal: z
      .array(z.string().regex(/^(?:instructions|skills|mcp:[\w.-]{1,100})$/))
      .max(100)
      .describe(
        'What agents on this PC get of [your own set-up](agents.md#your-own-set-up): `instructions`, `skills`, `mcp:NAME`. Default: nothing.',
      ),
    planReservePercent: z
      .number()
      .min(0)
      .max(99)
      .describe(
        '[How much of your plan](money.md#keep-some-of-your-plan) is kept for you: with less left, its agent takes no new work. Default: 0.',
      ),
    dailyBudgetUsd: usdSchema.describe('What agents may cost on this PC in a day (UTC). Default: no limit.'),
    meshDailyBudgetUsd: usdSchema.describe('The same for all PCs together; a soft limit. Default: no limit.'),
    modelPrices: z
      .record(
        z.string().min(1).max(200),
        z.strictObject({ input: tokenPriceSchema, output: tokenPriceSchema, cacheRead: tokenPriceSchema.optional() }),
      )
      .describe(
        'What a million tokens cost, for each model that the peer [does not know](money.md#models-without-a-known-price). Default: a guess.',
      ),
    checkpointEvery: z
      .string()
      .refine((text) => parseDurationMs(text) !== null)
      .describe('How often the work of a running agent is saved. Default: `"60s"`.'),
    verify: z
      .record(z.string().min(1).max(1_000), z.union([z.string().min(1).max(2_000), z.literal(false)]))
      .describe(
        'The command that tests a result, for each repository: `owner/name`, URL or path. If it still fails in the end, the pull request is a draft. `false` runs none. Default: the tests of the repository.',
      ),
    setup: z
      .record(z.string().min(1).max(1_000), z.union([z.string().min(1).max(2_000), z.literal(false)]))
      .describe(
        'The command that [prepares a clone](testing.md) before its agent starts, for each repository, like `verify`. `false` runs none. Default: what installs the dependencies.',
      ),
    lend: z
      .record(z.string().min(1).max(1_000), z.record(clonePathSchema, pathSchema))
      .describe(
        'Files of this PC that agents may read but never publish, for each repository: where they are in a clone, and where they are here.',
      ),
    allowWorkflows: z
      .record(z.string().min(1).max(1_000), z.boolean())
      .describe(
        'Whether the tasks that you submit here may publish changes to CI workflows, for each repository. Default: no.',
      ),
    signOff: z
      .record(z.string().min(1).max(1_000), z.boolean())
      .describe(
        'Whether commits that this PC publishes are [signed off](github.md#sign-offs) in your name, for each repository. Default: no.',
      ),
    labels: z
      .array(z.string().min(1).max(Limits.label))
      .min(1)
      .max(20)
      .describe('Labels for the pull requests of the tasks that you submit here. Default: none.'),
    review: z
      .enum(NamedExecutors)
      .describe('Which agent [reviews each change](agents.md#a-second-look) before it is published. Default: none.'),
    maxFixes: z.int().min(0).max(10).describe('How often an attempt tells its agent to fix its work. Default: 2.'),
    listen: z
      .array(addressSchema)
      .min(1)
      .max(16)
      .describe('Where to accept connections. Default: TCP port 4001, or the next free one.'),
    peers: z
      .array(addressSchema)
      .max(100)
      .describe('Addresses of peers that mDNS does not find, such as `192.168.1.10:4001`.'),
    mdns: z.boolean().describe('Whether to look for peers on the local network. Default: `true`.'),
    takeUpdates: z
      .boolean()
      .describe(
        'Whether [`peer update --all`](updating.md#all-pcs-at-once) on another PC may change the program here. Default: `true`.',
      ),
    keepAwake: z.boolean().describe('Whether this PC stays awake while an agent runs. Default: `true`.'),
    notify: notifySchema.describe(
      'Your own command, or an address that gets a POST, for [notifications](service.md#notifications) about all tasks. Default: none.',
    ),
    desktopNotifications: z
      .boolean()
      .describe('Whether this PC shows notifications about the tasks that you submit here. Default: `true`.'),
    http: z
      .string()
      .refine((text) => parseHttpAddress(text) !== null)
      .describe('Where to serve the [HTTP API](api.md). Default: off.'),
    webhook: z
      .string()
      .refine((text) => parseHttpAddress(text) !== null)
      .describe("Where to listen for [GitHub's webhooks](github.md#webhooks). Default: off."),
    sandbox: z
      .enum(SandboxModes)
      .describe('Whether agents run in a sandbox. `require` refuses to start without one. Default: `auto`.'),
    allowHosts: z
      .array(hostSchema)
      .max(1_000)
      .describe('Hosts that agents in a sandbox may reach, besides package registries and the API of their model.'),
    allowPaths: z
      .array(pathSchema)
      .max(100)
      .describe('Files and folders that agents in a sandbox may read, such as the folder of your own agent.'),
    agentLimits: z
      .strictObject({
        memoryGiB: z.number().min(0.1).max(100_000),
        processes: z.int().min(100).max(1_000_000),
        freeDiskGiB: z.number().min(0).max(1_000_000),
      })
      .partial()
      .describe(
        '[How much of this PC](sandbox.md#how-much-of-the-pc) each task may use: memory, processes and threads, and what must stay free on the disk.',
      ),
    passEnv: z
      .array(envVarNameSchema)
      .max(100)
      .describe(
        'Environment variables of the peer that agents and tests get, such as `OPENAI_API_KEY`. They get no other keys.',
      ),
  })
  .partial();
export type Config = z.infer<typeof configSchema>;

const expectedUsd = 'an amount in US dollars above 0, such as 2.5';
const expectedAddressList = 'a list of addresses such as ["192.168.1.10:4001"]';
const expectedAddress = 'an address such as 192.168.1.10:4001';

/**
 * Describes the valid values of each setting, for error messages. A key such as `labels.*` describes the items of that
 * setting.
 */
export const expectedValues: Readonly<Record<keyof Config, string>> & Readonly<Record<string, string>> = {
  name: 'a name of 1 to 100 characters without control or invisible characters',
  specialties: `a list of 1 to ${Limits.specialties} names such as ["backend", "testing"]`,
  'specialties.*': 'a name of up to 40 lower-case letters, digits and dashes',
  capacity: 'a whole number from 0 to 1000',
  executor: `one of ${Executors.join(', ')}`,
  executors: 'a list such as ["claude-code", "anthropic"]',
  'executors.*': `one of ${NamedExecutors.join(', ')}`,
  command: 'a command line of 1 to 10000 characters',
  model: modelNameHint,
  personal: 'a list such as ["instructions", "skills", "mcp:docs"]',
  'personal.*': 'instructions, skills, or mcp: and the name of an MCP server',
  planReservePercent: 'a number from 0 to 99, such as 20',
  dailyBudgetUsd: expectedUsd,
  meshDailyBudgetUsd: expectedUsd,
  modelPrices: 'an object such as {"my-model": {"input": 2, "output": 10}}',
  'modelPrices.*': 'US dollars per million tokens, such as {"input": 2, "output": 10, "cacheRead": 0.2}',
  checkpointEvery: 'a duration from 1s to 7 days, such as "90s", "30m" or "2h"',
  verify: 'an object such as {"owner/name": "make check"}',
  'verify.*': 'a command of 1 to 2000 characters, or false for none',
  setup: 'an object such as {"owner/name": "npm ci"}',
  'setup.*': 'a command of 1 to 2000 characters, or false for none',
  lend: 'an object such as {"owner/name": {".env": "~/code/name/.env"}}',
  'lend.*': 'where files are in a clone and on this PC, such as {".env": "~/code/name/.env"}',
  allowWorkflows: 'an object such as {"owner/name": true}',
  'allowWorkflows.*': 'true or false',
  signOff: 'an object such as {"owner/name": true}',
  'signOff.*': 'true or false',
  labels: 'a list of labels such as ["peer"]',
  'labels.*': `a label of 1 to ${Limits.label} characters`,
  review: `one of ${NamedExecutors.join(', ')}`,
  maxFixes: 'a whole number from 0 to 10',
  listen: expectedAddressList,
  'listen.*': expectedAddress,
  peers: expectedAddressList,
  'peers.*': expectedAddress,
  mdns: 'true or false',
  takeUpdates: 'true or false',
  keepAwake: 'true or false',
  notify: 'a command line, or an address such as "https://example.org/hook"',
  desktopNotifications: 'true or false',
  http: 'an address such as "127.0.0.1:8080", or a port such as "8080"',
  webhook: 'an address such as "127.0.0.1:8081", or a port such as "8081"',
  sandbox: `one of ${SandboxModes.join(', ')}`,
  allowHosts: 'a list of hosts such as ["example.org"]',
  'allowHosts.*': 'a host such as example.org, *.example.org or nas.lan:8080',
  allowPaths: 'a list of paths such as ["~/agent"]',
  'allowPaths.*': 'a path that begins with / or ~/',
  agentLimits: 'an object such as {"memoryGiB": 8, "processes": 5000, "freeDiskGiB": 20}',
  'agentLimits.*': 'a number: memoryGiB from 0.1, processes from 100, freeDiskGiB from 0',
  passEnv: 'a list of names such as ["OPENAI_API_KEY"]',
  'passEnv.*': 'the name of an environment variable',
};

const settingNames = Object.keys(configSchema.shape);

const isUnknownSetting = (name: string): boolean => !settingNames.includes(name);

/**
 * Whether an unknown name resembles a known setting. `comment` resembles `command` but is not a typo: users put remarks
 * under that key.
 */
const isTypo = (name: string): boolean => name !== 'comment' && findClosestWord(name, settingNames) !== null;

/**
 * Reports unknown settings that resemble a known setting, because a misspelled budget must not be ignored. Other
 * unknown settings are allowed: they may belong to a newer release.
 */
function findTypos(value: unknown): readonly SchemaIssue[] {
  const keys = Object.keys(Object(value)).filter((name) => isUnknownSetting(name) && isTypo(name));
  return keys.length === 0 ? [] : [{ code: 'unrecognized_keys', keys, path: [], message: 'a typo' }];
}

const configFileSpec: JsonFileSpec<Config> = {
  code: 'bad-config',
  schema: configSchema.loose(),
  findExtraIssues: findTypos,
  maxErrors: 20,
  normalize: normalizeConfig,
  formatIssue: (issue, raw) => formatConfigIssue(issue, raw, expectedValues),
  fix: 'correct it, or remove the line',
};

/**
 * Reads config.json. Returns an empty config if the file does not exist. Calls `warn` if a setting is ignored or the
 * file's encoding had to be guessed.
 * @throws HomeError `bad-config`.
 */
export async function loadConfig(home: Home, warn: (reason: string) => void = () => {}): Promise<Config> {
  const content = await readDecodedIfExists(home.config);
  if (content === null) return {};
  if (content.warning !== null) warn(`${home.config} is ${content.warning}`);
  const entries = Object.entries(await parseJsonFile(home.config, content.text, configFileSpec));
  const ignoredNames = entries.map(([name]) => name).filter(isUnknownSetting);
  if (ignoredNames.length > 0) warn(formatIgnoredSettings(home.config, ignoredNames));
  return Object.fromEntries(entries.filter(([name]) => !isUnknownSetting(name)));
}

/** Returns a setting's location, such as `config.json:3`, for errors that appear only when the setting is used. */
export async function locateSetting({ config }: Home, path: readonly PropertyKey[]): Promise<string> {
  const content = await readDecodedIfExists(config);
  return formatFileLocation(config, content && (await findLineNumber(content.text, path)));
}
