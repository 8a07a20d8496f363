import { existsSync } from 'node:fs';
import {
  type ChosenAgents,
  chooseAgents,
  chooseReviewer,
  executorText,
  type NoneChosen,
  type Reviewer,
} from '../../agents/executors/choose.ts';
import { PriceList } from '../../agents/executors/gate/prices.ts';
import { doubtsIn, readCatalogue, type SpecialistCatalogue } from '../../agents/specialists/catalogue.ts';
import { readPersonal } from '../../agents/specialists/personal.ts';
import { problemText } from '../../agents/specialists/specialist.ts';
import { clipped, nameText, printable } from '../../base/console-text.ts';
import { CliError } from '../../base/exit.ts';
import type { ProcessContext } from '../../base/process-context.ts';
import { givenToken } from '../../peer/control/http/token.ts';
import type { Log } from '../../peer/driver.ts';
import { toMultiaddr } from '../../peer/home/address.ts';
import { type Config, settingPlace } from '../../peer/home/config.ts';
import { HomeError } from '../../peer/home/errors.ts';
import type { Home } from '../../peer/home/home.ts';
import { readIdentity } from '../../peer/home/identity.ts';
import { loadMesh } from '../../peer/home/mesh.ts';
import { keptName } from '../../peer/home/name.ts';
import { isDialable } from '../../peer/network/address.ts';
import { problemText as problemLine } from '../../peer/problems.ts';
import { openSandboxes } from '../../sandbox/open-sandboxes.ts';
import { noSandboxes, type Sandboxes } from '../../sandbox/sandbox.ts';
import { sharing } from '../../sandbox/sharing.ts';
import { commandTrouble } from '../command-program.ts';
import { configFor } from '../config.ts';
import type { Offer } from '../offer.ts';
import { missingSpecialistNote } from '../specialists.ts';
import { type StartFlags, type StartOptions, startOptions } from '../start-options.ts';
import { webhookSecret } from '../watching/webhooks.ts';
import { bad, type Check, type Finding, good, warning } from './finding.ts';
import { noAgents } from './lost-sandbox.ts';

export interface StartReport {
  readonly checks: readonly Check[];
  /** What the peer starts with; null if something is bad. */
  readonly ready: { readonly options: StartOptions; readonly offer: Offer } | null;
}

interface Start {
  readonly context: Pick<ProcessContext, 'env' | 'cwd'>;
  readonly home: Home;
  readonly flags: StartFlags;
  /** For `peer run`: no other PC could take the work. */
  readonly isAlone: boolean;
  readonly log: Log;
}

/** With the options that apply. */
interface Planned extends Start {
  readonly config: Config;
  readonly options: StartOptions;
  readonly prices: PriceList;
}

/** A check may also find something that the peer then works with. */
type Found<T> = readonly [findings: readonly Finding[], value: T];

/** Runs one check, and returns what it has found to work with. Null if it has failed. */
type Run = <T>(name: string, check: () => Promise<Found<T>>) => Promise<T | null>;

/**
 * Checks everything that a peer needs to start, and changes nothing. `peer doctor`, `peer start --check` and `peer start`
 * all ask here, so they agree.
 */
export async function checkStart(start: Start): Promise<StartReport> {
  const checks: Check[] = [];
  const run: Run = async (name, check) => {
    const [findings, value] = await check().catch(asFinding);
    checks.push(...findings.map((finding) => ({ name, ...finding })));
    return value;
  };
  const plan = await planFor(start, run);
  const offer = plan && (await offerOf(plan, run));
  if (plan === null) {
    const reason = warning(`see ${checks.find(({ state }) => state === 'bad')?.name}`);
    const rest = ['executor', 'sandbox'].filter((name) => checks.every((one) => one.name !== name));
    checks.push(...rest.map((name) => ({ name, ...reason })));
  }
  // A person wants to know of all mistakes at once, so these do not wait for correct options.
  const catalogue = await run('specialists', () => specialists(start, plan?.options.specialties ?? []));
  await run('identity', () => identity(start));
  await run('mesh', () => mesh(start));
  await run('GitHub', () => servers(start));
  if (plan !== null) await run('secrets', () => access(plan));
  const isFine = checks.every(({ state }) => state !== 'bad');
  if (!isFine || plan === null || offer === null || catalogue === null) return { checks, ready: null };
  return { checks, ready: { options: plan.options, offer: { ...offer, catalogue } } };
}

async function planFor(start: Start, run: Run): Promise<Planned | null> {
  const config = await run('config.json', () => settings(start));
  const options = config && (await run('executor', () => optionsOf(start, config)));
  if (config === null || options === null) return null;
  const prices = new PriceList(options.modelPrices, (model) =>
    start.log('warn', 'unknown-price', {
      reason: `the cost of ${model} is a guess: name its price as "modelPrices" in config.json`,
    }),
  );
  return { ...start, config, options, prices };
}

async function offerOf(plan: Planned, run: Run): Promise<Omit<Offer, 'catalogue'> | null> {
  await run('addresses', () => addresses(plan));
  const chosen = await run('executor', () => agents(plan));
  const reviewing = await run('review', () => reviewer(plan));
  const confinement = await run('sandbox', () => sandbox(plan));
  if (chosen === null || confinement === null) return null;
  if (confinement.problems.length > 0) return { chosen: noAgents, reviewing: null, ...confinement };
  return { chosen, reviewing, ...confinement };
}

/** These errors say what to do. Any other one is a fault of the program. */
function asFinding(error: unknown): Found<null> {
  if (error instanceof HomeError) return [error.mistakes.map(bad), null];
  if (error instanceof CliError) return [[bad(error.message)], null];
  throw error;
}

async function settings({ context, home }: Start): Promise<Found<Config>> {
  const ignored: Finding[] = [];
  const config = await configFor(context.env, home, (reason) => void ignored.push(warning(reason)));
  const names = Object.keys(config);
  const { missing } = await readPersonal(config.personal ?? [], context.env, '');
  if (missing.length > 0)
    ignored.push(
      warning(`"personal" names ${missing.join(', ')}, but your set-up of Claude Code and Codex has no such thing`),
    );
  return [ignored.length > 0 ? ignored : [good(names.join(', ') || 'empty: the defaults apply')], config];
}

const optionsOf = async ({ home, flags }: Start, config: Config): Promise<Found<StartOptions>> => [
  [],
  startOptions(flags, config, await keptName(home)),
];

/** The command line and config.json cannot check them when they are read: that needs libp2p. */
async function addresses({ home, flags, config }: Planned): Promise<Found<null>> {
  const findings: Finding[] = [];
  const isWrong = (address: string): boolean => !isDialable(toMultiaddr(address));
  const refuse = (where: string, wrong: string): void =>
    void findings.push(
      bad(`${where} '${clipped(printable(wrong), 60)}' is not valid: expected an address such as 192.168.1.10:4001`),
    );
  for (const flag of ['listen', 'peer'] as const)
    for (const wrong of (flags[flag] ?? []).filter(isWrong)) refuse(`--${flag}`, wrong);
  for (const name of ['listen', 'peers'] as const) {
    for (const [index, address] of (config[name] ?? []).entries())
      if (isWrong(address)) refuse(`${await settingPlace(home, [name, index])}: "${name}":`, address);
  }
  return [findings, null];
}

async function agents(plan: Planned): Promise<Found<ChosenAgents | NoneChosen>> {
  const { context, home, flags, config, options, prices, isAlone } = plan;
  const { env } = context;
  const startedBy = isAlone ? 'peer run' : 'peer start';
  const chosen = await chooseAgents(options.executors, {
    command: options.command,
    personal: options.personal,
    env,
    prices,
    startedBy,
  });
  if ('reason' in chosen && chosen.isRefusal) {
    const setting = config.executors === undefined ? 'executor' : 'executors';
    const isFlag = flags.executor !== undefined;
    const fix = isFlag ? 'start with --executor auto' : `remove "${setting}"`;
    const where = isFlag ? '' : `${await settingPlace(home, [setting])}: `;
    return [[bad(`${where}${chosen.reason}; or ${fix}`)], chosen];
  }
  const isFlag = flags.command !== undefined;
  const trouble = await commandTrouble(options, isFlag ? context.cwd : home.folder);
  if (trouble !== null) {
    const where = isFlag ? '--command' : `${await settingPlace(home, ['command'])}: "command"`;
    return [[bad(`${where}: ${trouble}`)], chosen];
  }
  if (!('reason' in chosen)) {
    const found = chosen.agents.map((agent) => good(`${executorText(agent)} (${agent.why})`));
    return [[...found, ...chosen.missing.map(({ reason }) => warning(reason))], chosen];
  }
  if (isAlone) return [[bad(`this PC has no agent to run: ${chosen.fixes.join(', or ')}`)], chosen];
  return [[warning(`this PC takes no work: ${chosen.reason}`)], chosen];
}

async function reviewer({ context, options, prices }: Planned): Promise<Found<Reviewer | null>> {
  const { reviewer: name, executors, command } = options;
  if (name === null) return [[], null];
  const found = await chooseReviewer(name, executors, { command, env: context.env, prices });
  return [
    [
      'reason' in found
        ? warning(`other PCs review the changes made here, if they can: ${found.reason}`)
        : good(`by ${found.name}`),
    ],
    found,
  ];
}

async function sandbox(plan: Planned): Promise<Found<Pick<Offer, 'sandboxes' | 'problems'>>> {
  const { context, home, flags, options, isAlone } = plan;
  const { sandbox: mode, allowHosts } = options;
  const opened = await openSandboxes({ mode, peerHome: home.folder, allowHosts });
  const share = (sandboxes: Sandboxes): Promise<Sandboxes> => sharing(sandboxes, options, context.env);
  if (opened.type === 'sandbox')
    return [[good(opened.sandboxes.name ?? '')], { sandboxes: await share(opened.sandboxes), problems: [] }];
  const sandboxes = await share(noSandboxes);
  if (mode === 'auto' && existsSync(home.hadSandbox)) {
    const problem = { type: 'sandbox-gone', reason: opened.reason } as const;
    return [[(isAlone ? bad : warning)(problemLine(problem))], { sandboxes, problems: [problem] }];
  }
  const none = { sandboxes, problems: [] };
  if (mode !== 'require') return [[warning(`agents can read what you can: ${opened.reason}`)], none];
  const isFlag = flags.sandbox !== undefined;
  const text = isFlag
    ? `no sandbox: ${opened.reason}; or start with --sandbox auto`
    : `${await settingPlace(home, ['sandbox'])}: "sandbox" requires one: ${opened.reason}`;
  return [[bad(text)], none];
}

/** Without an error for a malformed file, agents would work with another prompt or more tools. */
async function specialists({ home }: Start, specialties: readonly string[]): Promise<Found<SpecialistCatalogue>> {
  const catalogue = await readCatalogue(home.folder);
  const own = catalogue.specialists.filter(({ origin }) => origin === 'home').length;
  const missing = missingSpecialistNote(specialties, catalogue);
  const findings = [
    good(`${catalogue.specialists.length - own} built in, ${own} of your own`),
    ...catalogue.problems.map((problem) => bad(`${problemText(problem)}: fix or remove it`)),
    // First, because a start logs only a few warnings.
    ...(missing === null ? [] : [warning(missing)]),
    ...doubtsIn(catalogue).map((doubt) => warning(problemText(doubt))),
  ];
  return [findings, catalogue];
}

async function mesh({ context, home }: Start): Promise<Found<null>> {
  const found = await loadMesh(home, context.env);
  const none = 'none yet: make one with `peer init`, or join one with `peer join CODE`';
  return [[found === null ? warning(none) : good(nameText(found.name))], null];
}

async function identity({ home }: Start): Promise<Found<null>> {
  const found = await readIdentity(home);
  return [[good(found?.peer ?? 'none yet: the first `peer start` creates one')], null];
}

async function servers({ context }: Start): Promise<Found<null>> {
  const isWrong = (url = ''): boolean => url !== '' && !(URL.canParse(url) && /^https?:/i.test(url));
  const wrong = (['GITHUB_API_URL', 'GITHUB_SERVER_URL'] as const).filter((name) => isWrong(context.env[name]));
  return [wrong.map((name) => bad(`${name} is not an address such as https://github.example.org`)), null];
}

/** What programs and GitHub must know to use the ports of this peer. */
async function access({ context, options }: Planned): Promise<Found<null>> {
  if (options.http !== null) givenToken(context.env);
  if (options.webhook !== null) webhookSecret(context);
  return [[], null];
}
