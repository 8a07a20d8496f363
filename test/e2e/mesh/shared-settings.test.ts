// @module-tag longest

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import type { JsonOutput } from '../../../src/cli/output/json-output.ts';
import { GiteaRepository } from '../../support/gitea/repository.ts';
import { lacksGitea, onGitea, useGitea } from '../../support/gitea/server.ts';
import { Mesh, type PeerProcess, type TaskJson } from '../../support/mesh.ts';
import { releasedProgram, whyNotReleased } from '../../support/programs/other-programs.ts';
import { latestRelease } from '../../support/programs/releases.ts';
import { TerminalRun } from '../../support/system/terminal.ts';
import { waitFor } from '../../support/wait.ts';
import { Scene, slug } from '../support.ts';

const files = {
  Makefile: ".PHONY: test\ntest:\n\t@echo 'ok 1 - adds'\n",
  'order.sh': '! grep -q bug change-*\n',
  'change-0': '',
};
const command = 'make test && sh order.sh';
/** The title of the issue says what to write. */
const agent = `cat > /dev/null; name=$(grep -oE '(bug|feature)[0-9]+' "$PEER_TASK_FILE" | head -n 1); echo $name > change-$name`;

describe.skipIf(lacksGitea)(onGitea('three PCs, of which only the first has settings'), () => {
  const gitea = useGitea();

  it('give the same verdicts, also while the first PC is off, and each verified change merges with one key', async () => {
    const repository = await GiteaRepository.create(gitea, files);
    const names = ['desktop', 'laptop', 'tower'];
    const config = { verify: { [repository.slug]: command } };
    const args = (name: string) => ['--specialties', name, '--capacity', '2', '--command', agent];
    await using mesh = await Mesh.start(
      names.map((name) => ({ name, args: args(name), ...(name === 'desktop' && { config }) })),
      gitea.envOf(),
    );
    const laptop = mesh.peer('laptop');
    let count = 0;
    async function workOn(pcs: readonly string[]): Promise<readonly TaskJson[]> {
      const ids: string[] = [];
      for (const pc of pcs)
        for (const kind of ['bug', 'feature']) {
          count += 1;
          const issue = await repository.openIssue(`Add ${kind}${count}`);
          ids.push((await laptop.json<TaskJson>(['submit', `${repository.slug}#${issue}`, '--requires', pc])).id);
        }
      const tasks: TaskJson[] = [];
      for (const id of ids) tasks.push(await laptop.done(id));
      expect(tasks.map(({ attempts }) => mesh.peer(attempts.at(-1)?.worker ?? '').name)).toEqual(
        pcs.flatMap((pc) => [pc, pc]),
      );
      return tasks;
    }

    const withFirst = await workOn(['desktop', 'laptop', 'tower', 'desktop']);
    await mesh.peer('desktop').end('SIGTERM');
    await mesh.peer('tower').update();
    const tasks = [...withFirst, ...(await workOn(['laptop', 'tower']))];
    expect(tasks.map(({ result }) => result?.verified)).toEqual(Array(6).fill([false, true]).flat());

    // A recheck asks for the specialty of its task.
    await mesh.makeWhole();
    await laptop.json(['watch', '--repo', repository.slug]);
    const pulls = tasks.flatMap(({ result }) =>
      result?.verified ? `${repository.slug}#${result.pullRequest?.number}` : [],
    );
    const person = { ...laptop.env, ...gitea.envOf(gitea.bob), GIT_PAGER: 'cat' };
    await using terminal = new TerminalRun(
      `merge ${pulls.map((pull) => `'${pull}'`).join(' ')}`,
      person,
      'echo "exit=$?"',
    );
    for (let position = 1; position <= 6; position += 1) {
      const question = new RegExp(String.raw`\[${position}/6\] (?:(?!/6\])[^])*?\[m\]erge`);
      await waitFor(
        `question ${position}`,
        () => question.test(terminal.output),
        () => terminal.lines,
      );
      terminal.press('m');
    }
    await terminal.ended();
    expect(terminal.output).not.toContain('warning');
    const countMerged = async () => (await repository.pulls()).filter(({ merged }) => merged).length;
    for (let merged = 1; merged <= 6; merged += 1)
      await waitFor(
        `merge ${merged}`,
        () => delay(2_000).then(async () => (await countMerged()) >= merged),
        async () => (await laptop.cli(['status'])).stdout,
      );
  });
});

/** `beta` submits a task that only the PC `name` can take. */
async function isVerifiedOn(scene: Scene, name: string): Promise<boolean | null | undefined> {
  const prompt = `Fix the greeting, ${(await scene.status(name)).tasks.length}`;
  const { id } = await scene
    .peer('beta')
    .json<TaskJson>(['submit', '--prompt', prompt, '--repo', slug, '--requires', name]);
  return (await scene.done(name, id)).result?.verified;
}

const change = (peer: PeerProcess, ...args: readonly string[]) =>
  peer.json<JsonOutput['config set']>(['config', ...args, '--repo', slug]);
const greets = 'echo hello > greeting.txt';
const pc = (name: string) => ({ name, args: ['--specialties', name], config: { maxFixes: 0 } });

it('`peer config set verify` binds the next attempt on another PC, until `unset`', async () => {
  await using scene = await Scene.start([pc('alpha'), pc('beta')], greets);
  scene.push('main', 'Makefile', files.Makefile);
  const alpha = scene.peer('alpha');

  expect(await change(alpha, 'set', 'verify', 'grep helo greeting.txt')).toMatchObject({
    needsRestart: false,
    otherPcs: [{ name: 'beta', effect: 'now' }],
  });
  expect(await isVerifiedOn(scene, 'beta')).toBe(false);

  const path = join(alpha.home, 'config.json');
  const valid = readFileSync(path);
  writeFileSync(path, '{ "verify": ');
  expect(await isVerifiedOn(scene, 'alpha')).toBe(false);
  expect(alpha.log).toContain('the earlier settings still apply');
  expect(await isVerifiedOn(scene, 'beta')).toBe(false);

  writeFileSync(path, valid);
  await change(alpha, 'unset', 'verify');
  expect(await isVerifiedOn(scene, 'beta')).toBe(true);
});

it.skipIf(whyNotReleased !== null)(
  whyNotReleased ?? 'after a rollback, the previous release reads an edited file and shares its settings',
  async () => {
    await using scene = await Scene.start([pc('alpha'), pc('beta')], greets);
    scene.push('main', 'Makefile', files.Makefile);
    const [alpha, beta] = [scene.peer('alpha'), scene.peer('beta')];
    writeFileSync(join(alpha.home, 'config.json'), '\uFEFF{\r\n\t// mine\r\n\t"maxFixes": 0,\r\n}\r\n');
    await change(alpha, 'set', 'verify', 'grep helo greeting.txt');
    await alpha.json(['config', 'set', 'planReservePercent', '20%']);

    await alpha.update(releasedProgram(latestRelease));
    await scene.mesh.connected();

    expect([await isVerifiedOn(scene, 'alpha'), await isVerifiedOn(scene, 'beta')]).toEqual([false, false]);
    await change(beta, 'set', 'verify', 'test -e shared-later');
    await waitFor('the new setting', async () => (await alpha.cli(['config'])).stdout.includes('shared-later'));
  },
);
