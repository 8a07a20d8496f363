// @module-tag longest

import { execFileSync } from 'node:child_process';
import { setTimeout as delay } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { isRecheck } from '../../../src/protocol/values/task-key.ts';
import { git } from '../../support/git/repository.ts';
import { GiteaRepository } from '../../support/gitea/repository.ts';
import { lacksGitea, onGitea, useGitea } from '../../support/gitea/server.ts';
import { Mesh } from '../../support/mesh.ts';
import { waitFor } from '../../support/wait.ts';

/** Each change claims a port in a file of its own. The tests fail if two files claim the same one. */
const ports = [1, 1, 2, 3, 4, 4, 5, 6, 7, 8];
const files = { 'ports/0': '0\n', 'test.sh': '! sort ports/* | uniq -d | sed "s/^/claimed twice: /" | grep .\n' };
/** A follow-up without a session lists the other services' commits before its own issue, so the agent skips those lines. */
const agent = `prompt=$(cat)
set -- $(echo "$prompt" | grep -E '^(Issue #[0-9]+: )?Service' | grep -o 'Service [0-9]* port [0-9]*' | head -n 1)
case "$prompt" in *'claimed twice'*) echo "10$2" ;; *) echo "$4" ;; esac > "ports/$2"`;

describe.skipIf(lacksGitea)(onGitea('ten pull requests that get a yes at once'), () => {
  const gitea = useGitea();

  it.each([
    ['may be behind', { required_approvals: 1 }],
    ['must be up to date', { required_approvals: 1, block_on_outdated_branch: true }],
    ['has no rules, and one account does everything', null],
  ])('are all merged and keep main green, where a branch %s', async (_, rule) => {
    const repository = await GiteaRepository.create(gitea, files);
    if (rule !== null) await repository.protect('main', rule);
    const args = ['--executor', 'command', '--command', agent];
    // Ann owns the repository.
    await using mesh = await Mesh.start(
      ['alpha', 'beta', 'gamma'].map((name) => ({ name, args })),
      { ...gitea.envOf(), GITEA_TOKEN: gitea.ann.token },
    );
    const living = () => mesh.peers.find(({ isAlive }) => isAlive) ?? expect.unreachable();
    const tasks = async () => (await living().status()).tasks;
    const until = (what: string, condition: () => Promise<boolean>) =>
      waitFor(
        what,
        () => delay(2_000).then(condition),
        async () =>
          (await tasks()).map(({ key, status, reason, result }) =>
            [key, status, reason, result?.pullRequest?.merge].join(' '),
          ),
      );
    const countMerged = async () =>
      (await gitea.ann.get<unknown[]>(`${repository.path}/issues?type=pulls&state=closed`)).length;

    const issues: number[] = [];
    for (const [index, port] of ports.entries())
      issues.push(await repository.openIssue(`Service ${index + 1} port ${port}`, '', gitea.ann));
    await Promise.all(
      issues.map((issue) => living().json(['submit', `${repository.slug}#${issue}`, '--verify', 'sh test.sh'])),
    );
    await until('all are verified', async () => (await tasks()).every(({ result }) => result?.verified));
    await living().json(['watch', '--repo', repository.url, ...(rule ? ['--auto-merge'] : [])]);
    await until('all wait for a yes', async () =>
      (await tasks()).every(({ result }) => result?.pullRequest?.merge === (rule ? 'review' : 'person')),
    );
    for (const { number } of await repository.pulls())
      await (rule
        ? repository.review(number, { event: 'APPROVED' })
        : repository.comment(number, '/peer merge', gitea.ann));
    for (let count = 1; count <= ports.length; count += 1) {
      await until(`merge ${count}`, async () => (await countMerged()) >= count);
      if (count === 4) await mesh.peer((await living().status()).watches[0]?.poller?.name ?? '').end('SIGKILL');
    }

    const clone = repository.clone();
    const commits = git(clone, 'rev-list', '--first-parent', 'main').split('\n');
    expect(commits).toHaveLength(1 + ports.length);
    for (const commit of commits) {
      git(clone, 'checkout', '--quiet', commit);
      expect(execFileSync('sh', ['test.sh'], { cwd: clone, encoding: 'utf8' })).toBe('');
    }
    const movedPorts = ports.filter((port, index) => git(clone, 'show', `main:ports/${index + 1}`) !== `${port}`);
    expect(movedPorts).toEqual([1, 4]);
    const steps = (await tasks()).filter(({ continues }) => continues !== undefined);
    expect(steps.filter((step) => !isRecheck(step)).map(({ key }) => key)).toEqual(
      Array(2).fill(expect.stringContaining(':checks:')),
    );
    const rechecks = steps.filter(isRecheck);
    expect(rechecks.flatMap(({ attempts }) => attempts.flatMap(({ agent }) => agent ?? []))).toEqual([]);
    expect(rechecks.length).toBeLessThanOrEqual(20);
    console.info(`${rechecks.length} rechecks`);
  });
});
