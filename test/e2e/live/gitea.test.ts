// @module-tag longest

import { setTimeout as delay } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { git } from '../../support/git/repository.ts';
import { GiteaRepository } from '../../support/gitea/repository.ts';
import { lacksGitea, onGitea, useGitea } from '../../support/gitea/server.ts';
import { LiveRun, quickPeer } from './live-run.ts';

describe.skipIf(lacksGitea)(onGitea('npm run test:live on the real Gitea'), () => {
  const gitea = useGitea();

  it('passes with a runner and a bot, and then without either on the same repository', async () => {
    const repository = await GiteaRepository.create(gitea, {}, { private: true });
    const env = gitea.envOf(gitea.bob);
    const runner = await repository.addRunner();
    // This run has the program as users get it, with its real pauses between polls.
    await using first = new LiveRun([repository.slug], { ...env, GITEA_BOT_TOKEN: gitea.bot.token });
    while (!first.process.isOver) {
      const job = await runner.poll();
      await (job === undefined ? delay(1_000) : runner.end(job, 'SUCCESS'));
    }
    expect(await first.process.ended(), first.output + first.report).toBe(0);
    expect(first.exceptions).toEqual({ 304: 'skipped' });
    expect(first.output).toContain('\n16 passed');
    expect(await repository.pulls()).toMatchObject([{ merged: true }, { merged: true }]);
    for (const { token } of [gitea.bob, gitea.bot]) expect(first.output + first.report).not.toContain(token);

    await using second = new LiveRun([repository.url, ...quickPeer(), '--ci-timeout', '5s'], env);
    expect(await second.process.ended(), second.output + second.report).toBe(0);
    expect(second.exceptions).toEqual({ CI: 'skipped', bot: 'skipped', 'peer:merge': 'not run', 304: 'skipped' });
    expect(second.output).toMatch(/merged #\d+ without CI.*remedy: set GITEA_BOT_TOKEN/s);
  });

  it.each([
    ['write:issue', ['write:repository', 'read:issue', 'read:user']],
    ['write:repository', ['read:repository', 'write:issue', 'read:user']],
    ['read:user', ['write:repository', 'write:issue']],
  ])('writes nothing with a token that lacks %s, and names that scope', async (lacking, scopes) => {
    const repository = await GiteaRepository.create(gitea, {});
    await using run = new LiveRun([repository.slug], gitea.envOf(await gitea.logIn('bob', scopes)));

    expect(await run.process.ended(), run.output).toBe(1);
    expect(run.output).toMatch(new RegExp(`seen: .*(?:lacks |required=\\[)${lacking}`));
    expect(git(gitea.folder, 'ls-remote', repository.url)).toBe('');
    for (const list of ['issues', 'labels']) expect(await gitea.ann.get(`${repository.path}/${list}`)).toEqual([]);
  });
});
