import { expect, it } from 'vitest';
import { Mesh } from './mesh.ts';
import { waitFor } from './wait.ts';

it('a wait ends as soon as a peer has died, and says how', async () => {
  await using mesh = await Mesh.start([{ name: 'alpha', args: ['--no-mdns', '--command', 'true'] }]);
  process.kill(mesh.peer('alpha').pid, 'SIGKILL');
  await expect(waitFor('nothing', () => false)).rejects.toThrow(/"nothing": the peer .* has ended with SIGKILL/);
});
