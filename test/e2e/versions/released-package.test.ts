import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { Mesh, type PeerProcess } from '../../support/mesh.ts';
import { packBuild } from '../../support/programs/install.ts';
import { releasedFolder, releasedProgram, whyNotReleased } from '../../support/programs/other-programs.ts';
import { packAs, packFolder } from '../../support/programs/packages.ts';
import { latestRelease } from '../../support/programs/releases.ts';
import { waitFor } from '../../support/wait.ts';

const root = join(import.meta.dirname, '../../..');
const versionIn = (folder: string): string => JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')).version;

it.skipIf(whyNotReleased !== null)(
  whyNotReleased ?? 'the last release rolls back a broken update, takes this version, and comes back on request',
  async () => {
    const [before, current] = [versionIn(releasedFolder(latestRelease)), versionIn(root)];
    expect(current).not.toBe(before);
    expect(readFileSync(join(root, 'CHANGELOG.md'), 'utf8')).toContain(`\n## ${current}\n`);
    await using mesh = Mesh.empty();
    const add = (name: string) => mesh.add({ name, program: releasedProgram(latestRelease) });
    const [alpha, beta] = [add('alpha'), add('beta')];
    await mesh.makeWhole();
    const statusOf = async (peer: PeerProcess) => (await peer.cli(['status'])).stdout;

    const broken = await packAs(mesh.folder, current, 'process.exit(1)');
    expect(await alpha.cli(['update', broken])).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('so the peer rolled back'),
    });
    expect((await alpha.cli(['--version'])).stdout.trim()).toBe(before);

    await alpha.json(['update', await packBuild(mesh.folder)]);
    const difference = new RegExp(`${current} on alpha, ${before} on beta|${before} on beta, ${current} on alpha`);
    for (const peer of [alpha, beta])
      await waitFor(
        'the status shows both versions',
        async () => difference.test(await statusOf(peer)),
        () => statusOf(peer),
      );

    await alpha.json(['update', await packFolder(mesh.folder, join(releasedProgram(latestRelease), '../..'))]);
    await mesh.connected();
    expect((await alpha.status()).peers.map(({ version }) => version)).toEqual([before, before]);
  },
);
