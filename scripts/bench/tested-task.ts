import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Mesh } from '../../test/support/mesh.ts';
import { git, makeBareRepository } from '../../test/support/repository.ts';
import { type Figure, figure, quantile } from './figures.ts';

const run = promisify(execFile);
const packages = 200;
const filesPerPackage = 50;

/** A project whose install makes 10,000 files from local packages, and whose tests compute for a few seconds. */
function generatedProject(): Readonly<Record<string, string>> {
  const install = `const fs = require('node:fs');
    for (let p = 0; p < ${packages}; p++) {
      fs.mkdirSync('p' + p);
      for (let f = 0; f < ${filesPerPackage}; f++) fs.writeFileSync('p' + p + '/' + f + '.js', 'exports.n = ' + f + ';' + ' '.repeat(4000));
    }`;
  const test = `require('node:test')('it adds up', () => {
      for (let p = 0; p < ${packages}; p++) require('generated/p' + p + '/1.js');
      require('node:crypto').pbkdf2Sync('a', 'b', 2e7, 32, 'sha256');
    });`;
  return {
    '.gitignore': 'node_modules\n',
    '.npmrc': 'offline=true\naudit=false\nupdate-notifier=false\ninstall-links=true\n',
    'package.json': JSON.stringify({
      scripts: { test: 'node --test a.test.js' },
      dependencies: { generated: 'file:./generated' },
    }),
    'generated/package.json': JSON.stringify({
      name: 'generated',
      version: '1.0.0',
      scripts: { install: 'node install.js' },
    }),
    'generated/install.js': install,
    'a.test.js': test,
  };
}

async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const begun = performance.now();
  await work();
  return (performance.now() - begun) / 1_000;
}

/** A task with an agent that ends at once, beside the same tests in a warm checkout. The first task is not counted. */
export async function testedTask(rounds: number): Promise<readonly Figure[]> {
  await using mesh = await Mesh.start([
    { name: 'solo', args: ['--no-mdns', '--no-notify', '--command', 'date +%N >> notes.txt'] },
  ]);
  const peer = mesh.peer('solo');
  const bare = makeBareRepository(join(mesh.folder, 'project.git'), generatedProject());
  const cwd = join(mesh.folder, 'checkout');
  git(mesh.folder, 'clone', '--quiet', bare, cwd);
  await run('npm', ['install'], { cwd });
  const [byMesh, byHand]: [number[], number[]] = [[], []];
  for (let round = 0; round <= rounds; round += 1) {
    byMesh.push(
      await secondsOf(async () => {
        const { id } = await peer.json<{ id: string }>(['submit', '--prompt', `Note ${round}`, '--repo', bare]);
        const { result } = await peer.done(id);
        if (result?.verified !== true) throw new Error(`the task is not verified: ${JSON.stringify(result)}`);
      }),
    );
    byHand.push(await secondsOf(() => run('npm', ['test'], { cwd })));
  }
  const hand = quantile(byHand.slice(1), 0.5);
  return [
    figure('tests by hand, in a warm checkout', hand, 's', null),
    figure(
      'a later task, from submit to done',
      quantile(byMesh.slice(1), 0.5),
      's',
      Math.round((1.2 * hand + 2) * 10) / 10,
    ),
  ];
}
