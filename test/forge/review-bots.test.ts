import { expect, test } from 'vitest';
import { defaultCheckSelection, readChecks } from '../../src/forge/checks/counted-checks.ts';
import { wallMs } from '../../src/protocol/values/ids.ts';

import { prepareWatch } from '../../src/watch/intake/prepare-watch.ts';
import { name, Setup } from './github/setup.ts';

test("a review bot's check is no part of CI, unless the branch requires it", async () => {
  await using setup = await Setup.start();
  const { commit } = await setup.pushed(setup.publisher.commit());
  const discussion = setup.github.discussion();
  for (const context of ['CodeRabbit', 'Critic'])
    discussion.status(commit, { context, state: 'failure', description: 'Review rate limited' });
  discussion.workflowRun(commit, { id: 2, workflow: 2, name: 'Claude Code Review', status: 'queued' });
  discussion.check(commit, [
    { name: 'Greptile Review', conclusion: 'failure', log: null },
    { name: 'claude-review', conclusion: 'failure', log: 'The actor is a bot.' },
    { name: 'test', conclusion: 'success', log: '' },
  ]);
  const counted = async (changes: object): Promise<readonly string[]> => {
    const selection = { ...defaultCheckSelection, ...changes };
    const { checks } = await readChecks(setup.repository().reviews, commit, wallMs(Date.now()), selection);
    return checks.map((check) => check.name);
  };
  expect(await counted({})).toEqual(['test', 'Critic']);
  expect(await counted({ reviewBots: ['critic[bot]'] })).toEqual(['test']);
  expect(await counted({ requiredChecks: new Set(['CodeRabbit']) })).toEqual(['test', 'CodeRabbit', 'Critic']);
});

test('--review-bot takes the name by which people address the bot', async () => {
  await using setup = await Setup.start();
  const { watch } = await prepareWatch(setup.api(), { ...name, reviewBots: ['@Codex', 'copilot'] }, null);
  expect(watch.reviewBots).toEqual(['chatgpt-codex-connector[bot]', 'copilot-pull-request-reviewer[bot]']);
});
