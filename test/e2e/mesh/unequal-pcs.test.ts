import { chmodSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { isEnded } from '../../../src/view/text/task-text.ts';
import { GiteaRepository } from '../../support/gitea/repository.ts';
import { lacksGitea, onGitea, useGitea } from '../../support/gitea/server.ts';
import { Mesh } from '../../support/mesh.ts';
import { waitFor } from '../../support/wait.ts';

const files = {
  Makefile: 'test:\n\t@sh test.sh\n',
  'test.sh': `set -e
test -e "$IMAGE_LIBS/libmagic.so.1" || { echo 'error: cannot find libmagic'; exit 1; }
thumbnail --webp
echo 'ok 1 - makes a thumbnail'
`,
};
const newTool = '#!/bin/sh\n';
const oldTool = '#!/bin/sh\necho "error: thumbnail 1.0 has no option $1"; exit 2\n';

const pcs = [
  { name: 'tower', specialty: 'backend', title: 'Speed up the SQL query', hasLibrary: true, tool: newTool },
  { name: 'mini', specialty: 'testing', title: 'Fix the flaky unit test', hasLibrary: true, tool: newTool },
  { name: 'studio', specialty: 'frontend', title: 'ボタンのCSSを直す', hasLibrary: false, tool: newTool },
  { name: 'laptop', specialty: 'devops', title: 'Shrink the Dockerfile', hasLibrary: true, tool: oldTool },
];

describe.skipIf(lacksGitea)(onGitea('four PCs, of which one lacks a library and one has an old tool'), () => {
  const gitea = useGitea();

  it('verify twelve issues with twelve agents, and `peer status` names both PCs with their causes', async () => {
    const repository = await GiteaRepository.create(gitea, files);
    await using mesh = Mesh.empty();
    const agentRuns = join(mesh.folder, 'agent-runs');
    const agent = `cat > /dev/null; echo run >> ${agentRuns}; echo "$$" > "change-$$.txt"`;
    for (const { name, specialty, hasLibrary, tool } of pcs) {
      const folder = join(mesh.folder, `system-of-${name}`);
      mkdirSync(folder);
      if (hasLibrary) writeFileSync(join(folder, 'libmagic.so.1'), '');
      writeFileSync(join(folder, 'thumbnail'), tool);
      chmodSync(join(folder, 'thumbnail'), 0o755);
      const args = ['--specialties', specialty, '--sandbox', 'off', '--command', agent];
      const env = { IMAGE_LIBS: folder, PATH: `${folder}:${process.env.PATH}` };
      mesh.add({ name, args, env, config: { passEnv: ['IMAGE_LIBS'] } }, gitea.envOf());
    }
    await mesh.makeWhole();
    const tower = mesh.peer('tower');
    const issues: string[] = [];
    for (const { title } of [...pcs, ...pcs, ...pcs]) issues.push(`${await repository.openIssue(title)}`);

    expect(await tower.cli(['submit', ...issues, '--repo', repository.slug])).toMatchObject({ code: 0 });
    for (let count = 1; count <= issues.length; count += 1)
      await waitFor(
        `${count} tasks have ended`,
        () => delay(500).then(async () => (await tower.status()).tasks.filter(isEnded).length >= count),
        async () => (await tower.cli(['status'])).stdout,
      );

    const { tasks } = await tower.status();
    expect(tasks.map(({ result }) => result?.verified)).toEqual(Array(12).fill(true));
    expect((await repository.pulls()).map(({ title }) => title).filter((title) => !/^WIP/.test(title))).toHaveLength(
      12,
    );
    expect(readFileSync(agentRuns, 'utf8')).toBe('run\n'.repeat(12));
    const { stdout } = await tower.cli(['status']);
    expect(stdout.split('\n').filter((line) => line.startsWith('problem: '))).toEqual([
      expect.stringMatching(
        /`make test` fails on laptop \(.*thumbnail 1\.0 has no option --webp\), and passes on (tower|mini)\./,
      ),
      expect.stringMatching(/`make test` fails on studio \(.*cannot find libmagic\), and passes on (tower|mini)\./),
    ]);
    expect(stdout).not.toContain('--fix');
  });
});
