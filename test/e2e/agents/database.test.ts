// @module-tag promise ("Verified" means that your own tests have passed)

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { shop, whyNoPostgres } from '../../agents/testing/shop.ts';
import { makeBareRepository } from '../../support/git/repository.ts';
import { Mesh } from '../../support/mesh.ts';
import { waitFor } from '../../support/wait.ts';

/** The shop's test passes only on an empty table. */
const agent = `
prompt=$(cat)
make test | grep 'ok total' || exit 1
case $prompt in
  *Harmless*) echo >> total.sql ;;
  *) echo 'my rows are in'; sleep 600 ;;
esac`;

it.skipIf(whyNoPostgres !== null)(
  whyNoPostgres ?? 'three tasks at once have a database each, and none outlives a killed peer',
  async () => {
    await using mesh = Mesh.empty();
    const args = ['--no-mdns', '--capacity', '3', '--sandbox', 'require', '--command', agent];
    const peer = mesh.add({ name: 'alpha', args });
    await mesh.makeWhole();
    const bare = makeBareRepository(join(mesh.folder, 'shop.git'), shop());
    const submit = async (prompt: string) =>
      (await peer.json<{ id: string }>(['submit', '--prompt', prompt, '--repo', bare])).id;
    for (const id of [await submit('First'), await submit('Second')]) {
      const readLog = async () => (await peer.cli(['logs', id])).stdout;
      await waitFor(
        'the agent has filled its table',
        async () => (await readLog()).includes('my rows are in'),
        readLog,
      );
    }
    const { result } = await peer.done(await submit('Harmless'));
    expect(result).toMatchObject({ verified: true, checks: [{ command: 'make test', tests: 2 }] });

    const servers = listServersOf(peer.home);
    expect(servers.length).toBeGreaterThanOrEqual(2);
    await peer.end('SIGKILL');
    await waitFor('no server is left', () => listServersOf(peer.home).length === 0);
  },
);

/** Postgres overwrites its environment, so its mounts tell whose it is. */
function listServersOf(home: string): readonly string[] {
  return readdirSync('/proc').filter((pid) => {
    try {
      const read = (name: string): string => readFileSync(`/proc/${pid}/${name}`, 'utf8');
      return read('comm') === 'postgres\n' && read('mountinfo').includes(home);
    } catch {
      return false;
    }
  });
}
