import { randomUUID } from 'node:crypto';
import { afterEach, describe, expect, it } from 'vitest';
import { answerMeshQueries, listenForMeshes } from '../../../src/peer/network/discovery/beacon.ts';
import { LanSocket } from '../../../src/peer/network/discovery/multicast.ts';
import { waitFor } from '../../support/wait.ts';

const interfaces = ['127.0.0.1'];
const listenMs = 300;

describe('the search for meshes on the network', () => {
  const beacons: LanSocket[] = [];

  afterEach(() => {
    for (const beacon of beacons.splice(0)) beacon.destroy();
  });

  const mesh = (meshName: string): void => {
    const socket = new LanSocket(interfaces, () => {});
    beacons.push(socket);
    answerMeshQueries(socket, { name: meshName, key: new Uint8Array(32) });
  };

  /** The meshes heard here, as soon as the given names are among them. A busy machine may answer too late. */
  const hear = (...names: readonly string[]): Promise<readonly string[]> =>
    waitFor(`hear of ${names.join(' and ')}`, async () => {
      const heard = await listenForMeshes(listenMs, { interfaces });
      return names.every((name) => heard.includes(name)) && heard;
    });

  it('reports the names of the meshes on this network, each once, sorted', async () => {
    for (const name of ['willow', 'maple', 'maple']) mesh(name);
    const heard = await hear('maple', 'willow');
    // A real mesh nearby may be heard too.
    expect(heard.filter((name) => ['maple', 'willow'].includes(name))).toEqual(['maple', 'willow']);
  });

  it('reports a long name completely', async () => {
    const name = 'ü'.repeat(100);
    mesh(name);
    expect(await hear(name)).toContain(name);
  });

  it('removes control characters from a name', async () => {
    mesh('evil\u001b[2J\u0007\nname');
    expect(await hear('evil[2Jname')).not.toContain('evil\u001b[2J\u0007\nname');
  });

  it('does not report a mesh that has stopped', async () => {
    // Somebody else may run the same test on this machine.
    const name = `gone tomorrow ${randomUUID()}`;
    mesh(name);
    beacons.pop()?.destroy();
    expect(await listenForMeshes(listenMs, { interfaces })).not.toContain(name);
  });

  it('does not fail if there is no interface', async () => {
    // Linux also passes on what other processes of this machine receive, so some meshes may be heard.
    await expect(listenForMeshes(listenMs, { interfaces: [] })).resolves.toBeInstanceOf(Array);
  });
});
