import { homedir, release, type } from 'node:os';
import { stripVTControlCharacters } from 'node:util';
import { sanitizeLine } from '../../src/base/console-text.ts';
import type { Environment } from '../../src/base/process-context.ts';
import { secrets } from '../../src/base/secrets/secrets.ts';
import { forgeAddress } from '../../src/forge/http/address.ts';
import { slugOf } from '../../src/forge/names.ts';
import { fenceFor } from '../../src/forge/text/markdown/code-block.ts';
import type { LiveOptions } from './options.ts';
import type { StepResult } from './step-runner.ts';
import { formatSeconds } from './wait.ts';

export interface Attachment {
  readonly title: string;
  readonly text: string;
}

const outcomes = ['passed', 'failed', 'skipped', 'not run'] as const;

/** One line. A step that has failed or was skipped gets a second one. */
export function formatResult(result: StepResult): string {
  const outcome = result.outcome === 'failed' ? 'FAILED' : result.outcome;
  const duration = result.outcome === 'not run' ? '' : formatSeconds(result.durationMs);
  const start = `${outcome.padEnd(7)}  ${result.name.padEnd(12)}  ${duration.padStart(5)}  `;
  return (
    start +
    detailsOf(result)
      .map(toLine)
      .join(`\n${' '.repeat(start.length)}`)
  );
}

const toLine = (text: string): string => sanitizeLine(text.trim().replaceAll(/\s+/g, ' '));

function detailsOf(result: StepResult): readonly string[] {
  switch (result.outcome) {
    case 'passed':
      return [result.seen];
    case 'failed':
      return [`expected: ${result.expected}`, `seen: ${result.seen}`];
    case 'skipped':
      return [`cause: ${result.cause}`, `remedy: ${result.remedy}`];
    case 'not run':
      return [result.cause];
  }
}

export function formatSummary(results: readonly StepResult[]): string {
  const counts = outcomes.map((outcome) => `${results.filter((one) => one.outcome === outcome).length} ${outcome}`);
  return `${counts.join(', ')}, in ${formatSeconds(results.reduce((sum, { durationMs }) => sum + durationMs, 0))}`;
}

/** Names the steps that were skipped or not run, because the exit code does not show them. Null if there are none. */
export function formatUntried(results: readonly StepResult[]): string | null {
  const names = results.filter(({ outcome }) => outcome === 'skipped' || outcome === 'not run').map(({ name }) => name);
  return names.length === 0 ? null : `Not tried: ${names.join(', ')}. The lines above say why.`;
}

/** Markdown, without secrets and without the path of the user's home folder. */
export function formatReport(
  { repository, agent }: Pick<LiveOptions, 'repository' | 'agent'>,
  env: Environment,
  results: readonly StepResult[],
  attachments: readonly Attachment[],
): string {
  const forge = forgeAddress(env);
  const facts = [
    `Result: ${formatSummary(results)}`,
    `Ended: ${new Date().toISOString()}`,
    `Repository: ${slugOf(repository)} on ${forge.name} at ${forge.url}`,
    `Agent: ${agent === null ? 'scripted' : `${agent.executor}, with a budget of $${agent.budgetUsd}`}`,
    `System: ${type()} ${release()} ${process.arch}, Node.js ${process.versions.node}`,
  ];
  const sections = [{ title: 'Steps', text: results.map(formatResult).join('\n') }, ...attachments].map(
    ({ title, text }) => `## ${title}\n\n${fenceFor(text)}text\n${text.trim()}\n${fenceFor(text)}`,
  );
  const report = ['# Live test of issue-mesh', facts.map((fact) => `- ${fact}`).join('\n'), ...sections].join('\n\n');
  return `${secrets.redact(stripVTControlCharacters(report)).replaceAll(`${homedir()}/`, '~/')}\n`;
}
