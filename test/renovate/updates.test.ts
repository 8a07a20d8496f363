/** The real Renovate, the real Gitea and a registry on loopback, with the recipe of docs/guides/dependency-updates.md. */
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { describe, expect, inject, it } from 'vitest';
import { createTempFolder } from '../../src/base/files/temp-folder.ts';
import { isRecheck } from '../../src/protocol/values/task-key.ts';
import { git } from '../support/git/repository.ts';
import { type GiteaPull, GiteaRepository } from '../support/gitea/repository.ts';
import { lacksGitea, onGitea, useGitea } from '../support/gitea/server.ts';
import { Mesh } from '../support/mesh.ts';
import { waitFor } from '../support/wait.ts';
import { Registry } from './registry.ts';

const run = promisify(execFile);
const guide = readFileSync(new URL('../../docs/guides/dependency-updates.md', import.meta.url), 'utf8');
const recipe = /```json\n(.*?)```/s.exec(guide)?.[1] ?? '';
const allowBot = /^peer watch --repo \S+ (.*renovate)$/m.exec(guide)?.[1]?.split(' ') ?? [];

const code = { harmless: 'exports.price = 5;', renamed: 'exports.cents = 5;', buggy: 'exports.price = 4;' };

/**
 * Updates of neighbouring lines conflict, and Renovate must rebase them. `q`, `s` and `u` are never updated, and keep the
 * last three apart: a conflict in a repaired update rightly costs another agent.
 */
const names = [...'abcdefghqrstuv'].map((letter) => `lib-${letter}`);
type Update = readonly [name: string, version: string, kind: keyof typeof code];
const harmless = (letters: string): readonly Update[] =>
  [...letters].map((letter) => [`lib-${letter}`, '1.1.0', 'harmless']);
const waves: readonly (readonly Update[])[] = [
  [...harmless('abc'), ['lib-r', '1.1.0', 'renamed']],
  [...harmless('def'), ['lib-t', '2.0.0', 'renamed']],
  [...harmless('gh'), ['lib-a', '1.2.0', 'harmless'], ['lib-v', '1.0.1', 'buggy']],
];

const sources = {
  ...Object.fromEntries(names.map((name) => [`src/${name}.js`, `module.exports = require('${name}').price;\n`])),
  'test/prices.test.js': `for (const name of ${JSON.stringify(names)})
  require('node:test')(name, () => require('node:assert').equal(require('../src/' + name), 5));\n`,
  '.gitignore': 'node_modules\n',
  'renovate.json': recipe,
};

/** It adapts the callers of a renamed export. Against a wrong value it can do nothing. */
const agent = `cat > /dev/null; report='The new version has a bug, so I changed nothing.'
for file in $(grep -l cents node_modules/lib-*/index.js); do
  sed -i s/price/cents/ src/$(basename $(dirname $file)).js
done
git diff --quiet || report='Adapted the caller.'; echo "$report"`;

describe.skipIf(lacksGitea)(onGitea('twelve updates by Renovate'), () => {
  const gitea = useGitea();

  it('need a person only after a repair, and an agent only if they break a test', async () => {
    await using folder = await createTempFolder('renovate-', tmpdir());
    await using registry = await new Registry(folder.path).start();
    const newFolder = (): string => mkdtempSync(join(folder.path, 'run-'));
    const env = { PATH: process.env.PATH, HOME: newFolder(), npm_config_update_notifier: 'false' };
    const npm = (cwd: string, ...args: string[]) => run('npm', args, { cwd, env });

    for (const name of names) registry.publish(name, '1.0.0', code.harmless);
    const dependencies = Object.fromEntries(names.map((name) => [name, '1.0.0']));
    const manifests = {
      'package.json': `${JSON.stringify({ name: 'app', scripts: { test: 'node --test' }, dependencies }, null, 2)}\n`,
      '.npmrc': `registry=${registry.url}\naudit=false\nfund=false\n`,
    };
    const project = newFolder();
    for (const [path, text] of Object.entries(manifests)) writeFileSync(join(project, path), text);
    await npm(project, 'install', '--package-lock-only');
    const lockFile = readFileSync(join(project, 'package-lock.json'), 'utf8');
    const repository = await GiteaRepository.create(gitea, { ...sources, ...manifests, 'package-lock.json': lockFile });
    await repository.grant(await gitea.addUser('renovate'), 'write');
    const { token } = await gitea.logIn('renovate', ['all']);

    const runRenovate = () =>
      run(process.execPath, [inject('renovatePath'), repository.slug], {
        env: {
          ...env,
          RENOVATE_PLATFORM: 'gitea',
          RENOVATE_ENDPOINT: gitea.url,
          RENOVATE_TOKEN: token,
          RENOVATE_GIT_AUTHOR: 'Renovate <renovate@example.test>',
          // Renovate would remember a package's versions for 15 minutes.
          RENOVATE_BASE_DIR: newFolder(),
          RENOVATE_FETCH_CHANGE_LOGS: 'off',
          RENOVATE_PR_HOURLY_LIMIT: '0',
        },
      });

    // A sandbox has a loopback interface of its own, without the registry.
    const args = ['--executor', 'command', '--command', agent, '--sandbox', 'off'];
    await using mesh = await Mesh.start([{ name: 'alpha', args }], gitea.envOf());
    const alpha = mesh.peer('alpha');
    await alpha.json(['watch', '--repo', repository.url, ...allowBot]);
    const tasks = async () => (await alpha.status()).tasks;
    const describeTasks = async () =>
      (await tasks()).map(({ key, status, reason, result }) => [key, status, reason, result]);
    const waitUntil = (what: string, condition: () => Promise<boolean>) =>
      waitFor(what, () => delay(2_000).then(condition), describeTasks);
    const pullOf = async ([name, version]: Update): Promise<GiteaPull> =>
      (await repository.pulls()).find(({ title }) => title.endsWith(`${name} to v${version.replace('.0.0', '')}`)) ??
      expect.unreachable(`Renovate has not proposed ${name} ${version}`);
    const repairsOf = async ({ number }: GiteaPull) =>
      (await tasks()).filter((task) => !isRecheck(task) && task.continues?.pullRequest === number);

    // This release is too new for the recipe.
    registry.publish('lib-q', '1.1.0', code.harmless, 1);
    for (const wave of waves) {
      for (const [name, version, kind] of wave) registry.publish(name, version, code[kind]);
      await runRenovate();
      const listOpen = async () =>
        (await Promise.all(wave.filter(([, , kind]) => kind === 'harmless').map(pullOf))).filter(
          ({ merged }) => !merged,
        );
      // Renovate runs again only when the mesh has nothing left but conflicts, which would have had time to cost an agent.
      for (let round = 0; ; round += 1) {
        await waitUntil('all that has no conflict to be merged', async () => {
          const isIdle = (await tasks()).every(({ status }) => status !== 'working' && status !== 'waiting');
          return isIdle && (await listOpen()).every(({ mergeable }) => !mergeable);
        });
        if ((await listOpen()).length === 0) break;
        expect(round).toBeLessThan(2 * wave.length);
        await runRenovate();
      }
    }

    const [renamed = [], buggy = []] = await Promise.all(
      ['renamed', 'buggy'].map((wanted) =>
        Promise.all(
          waves
            .flat()
            .filter(([, , kind]) => kind === wanted)
            .map(pullOf),
        ),
      ),
    );
    for (const pull of [...renamed, ...buggy])
      await waitUntil(`the repair of #${pull.number}`, async () =>
        (await repairsOf(pull)).some(({ state }) => state === 'done' || state === 'failed'),
      );
    expect((await Promise.all(renamed.map(({ number }) => repository.pull(number)))).map(({ state }) => state)).toEqual(
      ['open', 'open'],
    );
    for (const { number } of renamed) await repository.comment(number, '/peer merge');
    // Renovate answers each repair with a notice.
    await runRenovate();
    for (const { number } of renamed)
      await waitUntil(`the merge of #${number}`, async () => (await repository.pull(number)).merged);

    const [pulls, clone] = [await repository.pulls(), repository.clone()];
    const branchesOf = (some: readonly GiteaPull[]) => some.map(({ head }) => head.ref).toSorted();
    expect([pulls.length, branchesOf(pulls.filter(({ merged }) => !merged))]).toEqual([12, branchesOf(buggy)]);
    const agentTasks = (await tasks()).filter((task) => !isRecheck(task));
    expect(agentTasks.map(({ continues }) => continues?.branch).toSorted()).toEqual(branchesOf([...renamed, ...buggy]));
    // Renovate can still replace the buggy version, because nobody else has pushed.
    expect(pulls.find(({ merged }) => !merged)?.head.sha).toBe(
      git(clone, 'rev-list', '-1', '--author=Renovate', `origin/${buggy[0]?.head.ref}`),
    );
    for (const commit of git(clone, 'rev-list', '--first-parent', 'main').split('\n')) {
      git(clone, 'checkout', '--quiet', commit);
      await npm(clone, 'ci');
      expect((await npm(clone, 'test')).stdout).toContain(`pass ${names.length}`);
    }
  });
});
