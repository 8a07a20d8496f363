import { setTimeout as delay } from 'node:timers/promises';
import { type ChosenAgents, describePayers, type ExecutorChoiceFailure } from '../../agents/executors/choose.ts';
import type { ProcessContext } from '../../base/process-context.ts';
import { spawnJob } from '../../base/supervisor.ts';
import { forgeAddress } from '../../forge/http/address.ts';
import { checkToken, type TokenCheckResult } from '../../forge/open.ts';
import type { ForgeAddress } from '../../forge/server.ts';
import type { Log } from '../../peer/driver.ts';
import type { LogFormat } from '../../peer/home/choices.ts';
import type { PeerService } from '../../peer/service.ts';
import type { Check } from '../checks/finding.ts';
import { stderrWriter } from '../log/stderr-writer.ts';
import { createInvitation } from '../mesh/routes.ts';
import type { RunningPeer } from '../running-peer.ts';
import { defaultColumns, type HttpApiInfo, overviewText, readyJson, readyText, type StartupOverview } from './ready.ts';

/** How long the startup overview waits for the check of the GitHub token. */
const loginWaitMs = 3_000;

/**
 * Prints the startup overview asynchronously, because the overview waits for the check of the GitHub token. With JSON
 * logs, only warns if the token is missing or its check fails.
 */
export function announceStart(peer: RunningPeer, api: HttpApiInfo | null, isNewMesh: boolean): void {
  const { context, service, options, offer, isFirstStart, isAlone, log } = peer;
  // Create a join code only for a terminal, so it never ends up in a log file.
  const joinCode = isNewMesh && !isAlone && context.isTerminal ? createInvitation(service) : null;
  const tokenCheckPromise = checkToken(context.env);
  const overview = {
    agents: offer.agentChoice,
    login: tokenCheckPromise,
    forge: forgeAddress(context.env),
    api,
    firstStart: isFirstStart ? { joinCode } : null,
  };
  if (options.logFormat === 'json')
    spawnJob('checking the login', async () => warnIfNoLogin(await tokenCheckPromise, overview.forge, log));
  else spawnJob('printing the overview', () => printOverview(context, overview, log));
}

/**
 * Logs the first few warnings of each startup check. The limit matters because specialist files can produce hundreds.
 */
export function logWarnings(checks: readonly Check[], log: Log): void {
  for (const [name, event] of Object.entries(warningEventByCheck)) {
    const warnings = checks.filter((check) => check.name === name && check.state === 'warning');
    for (const { detail } of warnings.slice(0, maxWarningsPerCheck)) log('warn', event, { reason: detail });
    const omittedCount = warnings.length - maxWarningsPerCheck;
    if (omittedCount > 0) log('warn', event, { reason: `${omittedCount} more warnings: \`peer doctor\` lists them` });
  }
}

const maxWarningsPerCheck = 3;

/**
 * Maps a check's name to the log event for its warnings, in logging order. The warnings of other checks are not logged:
 * the startup overview covers them.
 */
const warningEventByCheck: Readonly<Record<string, string>> = {
  specialists: 'specialties',
  'config.json': 'config',
  sandbox: 'no-sandbox',
  devices: 'devices',
  review: 'no-reviewer',
  GitHub: 'github',
};

export function formatAgents(agentChoice: ChosenAgents | ExecutorChoiceFailure): string {
  if ('reason' in agentChoice) return `this PC takes no work: ${agentChoice.reason}`;
  const names = agentChoice.agents.map(({ executor }) => executor.name).join(', then ');
  return [
    `agent: ${names}`,
    ...describePayers(agentChoice),
    ...agentChoice.unavailable.map(({ reason }) => `missing: ${reason}`),
  ].join('\n');
}

/** Warns if there is no valid GitHub login, because this PC then declines every GitHub task. */
function warnIfNoLogin(tokenCheck: TokenCheckResult, { name, loginAdvice }: ForgeAddress, log: Log): void {
  if (tokenCheck.type === 'valid') return;
  const cause = tokenCheck.type === 'none' ? 'no login' : tokenCheck.error.message;
  const hint = `${loginAdvice}, then run \`peer stop\` and \`peer start\``;
  log('warn', 'github', {
    reason: `this PC cannot open pull requests on ${name}: ${cause}${tokenCheck.type === 'none' ? `: ${hint}` : ''}`,
  });
}

/** Prints the ready line regardless of LOG_LEVEL, because scripts wait for it. */
export function printReady(
  context: ProcessContext,
  service: PeerService,
  format: LogFormat,
  api: HttpApiInfo | null,
): void {
  if (format === 'json') return context.err(JSON.stringify(readyJson(service, api)));
  context.err(readyText(service));
}

/**
 * Prints the startup overview below the ready line. If the token check takes longer than `loginWaitMs`, prints without
 * its result and logs any token problem later.
 */
async function printOverview(
  context: ProcessContext,
  { login, ...overview }: Omit<StartupOverview, 'login'> & { readonly login: Promise<TokenCheckResult> },
  log: Log,
): Promise<void> {
  const earlyTokenCheck = await Promise.race([login, delay(loginWaitMs, null, { ref: false })]);
  // Some terminals do not report their width.
  const columns = context.screenColumns ?? (context.isTerminal ? defaultColumns : null);
  const text = overviewText({ ...overview, login: earlyTokenCheck }, columns);
  // Bypass redaction: the join code is a secret, but the user needs to see it.
  if (overview.firstStart?.joinCode) stderrWriter().writeLine(text);
  else context.err(text);
  if (earlyTokenCheck === null) warnIfNoLogin(await login, overview.forge, log);
}
