import { homedir } from 'node:os';
import { describe, expect, it } from 'vitest';
import { formatReport, formatResult, formatUntried } from '../../scripts/live/report.ts';
import { StepRunner } from '../../scripts/live/step-runner.ts';
import { waitForWorkflow } from '../../scripts/live/steps/ci.ts';
import { Pending, waitFor } from '../../scripts/live/wait.ts';
import { ForgeError } from '../../src/forge/errors.ts';
import { openForge } from '../../src/forge/open.ts';
import { commitIdSchema } from '../../src/protocol/values/ids.ts';
import type { CheckState } from '../support/fake-github/discussion.ts';
import { startFakeGitHub } from '../support/fake-github/server.ts';
import { patientMs } from '../support/wait.ts';

const { signal } = new AbortController();
const repository = { owner: 'ann', name: 'scratch' };

/** Runs one step, and returns what the user reads, without the duration. */
async function printed(action: () => Promise<unknown>): Promise<string> {
  const steps = new StepRunner(signal, () => {});
  const run = () => action().then(() => ({ seen: 'all is well' }));
  await steps.run({ name: 'step', goal: 'the goal', run }, { value: null });
  return steps.results.map((result) => formatResult({ ...result, durationMs: 0 }).replaceAll(/ +/g, ' ')).join();
}

describe('a step of the live test', () => {
  it('says what it has waited for, and what it saw last', async () => {
    const wait = () =>
      waitFor({ timeoutMs: 0, signal }, 'a merge', async () => new Pending('an open\n\u001b[31mdraft'));
    expect(await printed(wait)).toMatch(/^FAILED step 0.0 s expected: a merge within 0.0 s\n seen: an open \S*draft$/);
    expect(await printed(wait)).not.toContain('\u001b');
  });

  it('says what it expected if a request is refused', async () => {
    const refuse = () => Promise.reject(new ForgeError('forbidden', 'GitHub forbids it', 'ask an owner', 403));
    expect(await printed(() => waitFor({ timeoutMs: patientMs, signal }, 'a merge', refuse))).toBe(
      'FAILED step 0.0 s expected: the goal\n seen: GitHub forbids it: ask an owner',
    );
  });

  it('goes on waiting after a network error', async () => {
    const errors = [new ForgeError('network', 'GitHub failed (502)', 'try again later', 502)];
    const probe = () => (errors.length > 0 ? Promise.reject(errors.pop()) : Promise.resolve(true));
    expect(await printed(() => waitFor({ timeoutMs: patientMs, signal }, 'a merge', probe))).toMatch(/^passed/);
  });

  const billing = [{ path: '.github', line: 1, message: 'Your spending limit needs to be increased.' }];
  it.each<[string, Pick<CheckState, 'conclusion' | 'step' | 'annotations'>, RegExp]>([
    ['fails, with the log, if a job fails', { conclusion: 'failure', step: 'Test' }, /^FAILED.*seen: .*not ok 1/s],
    [
      'is skipped if the account has no minutes left',
      { conclusion: 'failure', step: null, annotations: billing },
      /^skipped.*did not run the workflow CI.*Your spending limit/,
    ],
    ['is skipped if no runner takes the job', { conclusion: null }, /^skipped.*gave no result.*--ci-timeout/s],
  ])('%s', async (_, job, expected) => {
    await using github = await startFakeGitHub({ repositories: [{ ...repository, gitDir: '' }], tokens: ['token'] });
    const commit = commitIdSchema.parse('a'.repeat(40));
    github.discussion().check(commit, [{ name: 'test', log: 'not ok 1', ...job }]);
    const env = { GITHUB_API_URL: github.apiUrl, GITHUB_SERVER_URL: github.serverUrl, GITHUB_TOKEN: 'token' };
    const context = { forge: openForge(env).repository(repository), isGitHub: true, ciTimeoutMs: 0, signal };
    expect(await printed(() => waitForWorkflow(context, commit, 'CI'))).toMatch(expected);
  });
});

it("the live test's report masks tokens and the home folder in logs, and keeps a log inside its block", () => {
  const token = `ghp_${'a1B2c3'.repeat(6)}`;
  const log = `using ${token}\nin ${homedir()}/.claude\n\`\`\`\n# Not a heading`;
  const report = formatReport({ repository, agent: null }, {}, [], [{ title: 'Log', text: log }]);
  expect(report).toContain('## Log\n\n````text\nusing ***\nin ~/.claude\n```\n# Not a heading\n````\n');
});

it('names the steps that were not tried, for the last line', () => {
  const passed = { name: 'token', durationMs: 1, outcome: 'passed', seen: 'a token' } as const;
  const skipped = { name: 'bot', durationMs: 1, outcome: 'skipped', cause: 'a setting', remedy: 'change it' } as const;
  const notRun = { name: 'peer:merge', durationMs: 0, outcome: 'not run', cause: 'it needs the step "bot"' } as const;
  expect(formatUntried([passed])).toBeNull();
  expect(formatUntried([passed, skipped, notRun])).toMatch(/^Not tried: bot, peer:merge\./);
});
