import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { type Home, openHome } from '../../../src/peer/home/home.ts';
import { createTemporaryIdentity } from '../../../src/peer/home/identity.ts';
import { decodeJoinCode, encodeKeyJoinCode, parseKeyPayload } from '../../../src/peer/home/join-code.ts';
import { allKeysOf, initMesh, loadMesh, meshId, saveMesh, withKeyAndMembers } from '../../../src/peer/home/mesh.ts';
import { join as joinWith } from '../../../src/peer/join.ts';
import { signKey, signMember } from '../../../src/protocol/mesh/member.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import { modeOf, useTemporaryHome } from './temporary.ts';

const joinByCode = (home: Home, code: string) => joinWith(home, code, 'pc');
const hex = (key: Uint8Array | undefined): string => Buffer.from(key ?? []).toString('hex');

describe('the mesh of a home', () => {
  const temporary = useTemporaryHome();
  const otherHome = () => openHome({ PEER_HOME: join(temporary.folder, 'other') });

  test('does not exist at first', async () => {
    expect(await loadMesh(temporary.home, {})).toBeNull();
  });

  test('init creates one with its own key, in a file with mode 0600', async () => {
    const mesh = await initMesh(temporary.home, { name: 'cellar' });
    const loaded = await loadMesh(temporary.home, {});
    expect(loaded?.name).toBe('cellar');
    expect(hex(loaded?.key)).toBe(hex(mesh.key));
    expect(mesh.key).toHaveLength(32);
    expect(await modeOf(temporary.home.mesh)).toBe(0o600);
    expect(hex((await initMesh(await otherHome())).key)).not.toBe(hex(mesh.key));
  });

  test('init chooses a name if none is given, and rejects an invalid one', async () => {
    await expect(initMesh(temporary.home, { name: '' })).rejects.toMatchObject({ code: 'bad-mesh' });
    await expect(initMesh(temporary.home, { name: 'x'.repeat(101) })).rejects.toMatchObject({ code: 'bad-mesh' });
    expect((await initMesh(temporary.home)).name).not.toBe('');
  });

  test('init is refused on a PC that is already in a mesh', async () => {
    await initMesh(temporary.home, { name: 'first' });
    const before = await readFile(temporary.home.mesh, 'utf8');
    const message = expect.stringMatching(
      /^this PC is already in the mesh first[^\n]*peer invite[^\n]*mesh\.json away$/,
    );
    await expect(initMesh(temporary.home, { name: 'second' })).rejects.toMatchObject({ code: 'mesh-exists', message });
    expect(await readFile(temporary.home.mesh, 'utf8')).toBe(before);
  });

  test('join adds a PC to the mesh of the code', async () => {
    const mesh = await initMesh(temporary.home, { name: 'cellar' });
    const other = await otherHome();
    const { wasMember } = await joinByCode(other, encodeKeyJoinCode(mesh, ['/ip4/10.0.0.7/tcp/1']));
    expect(wasMember).toBe(false);
    const loaded = await loadMesh(other, {});
    expect(loaded).toMatchObject({ name: 'cellar', addresses: ['/ip4/10.0.0.7/tcp/1'] });
    expect(hex(loaded?.key)).toBe(hex(mesh.key));
    expect(await modeOf(other.mesh)).toBe(0o600);
  });

  test('joining the same mesh again only adds addresses, the new ones first', async () => {
    const mesh = await initMesh(temporary.home, { name: 'cellar' });
    for (const address of ['/a', '/b', '/a']) {
      expect(await joinByCode(temporary.home, encodeKeyJoinCode(mesh, [address]))).toMatchObject({ wasMember: true });
    }
    const loaded = await loadMesh(temporary.home, {});
    expect(loaded).toMatchObject({ name: 'cellar', addresses: ['/a', '/b'] });
    expect(hex(loaded?.key)).toBe(hex(mesh.key));
  });

  test('joining another mesh is refused with the fix', async () => {
    const other = await initMesh(await otherHome(), { name: 'attic' });
    await initMesh(temporary.home, { name: 'cellar' });
    const before = await readFile(temporary.home.mesh, 'utf8');
    const message = expect.stringMatching(
      /another mesh, cellar: to join the one of this code,[^\n]*mesh\.json away first$/,
    );
    const joining = joinByCode(temporary.home, encodeKeyJoinCode(other));
    await expect(joining).rejects.toMatchObject({ code: 'other-mesh', message });
    expect(await readFile(temporary.home.mesh, 'utf8')).toBe(before);
  });

  test('join rejects a mistyped code', async () => {
    const code = encodeKeyJoinCode(await initMesh(await otherHome()));
    await expect(joinByCode(temporary.home, code.slice(0, -2))).rejects.toMatchObject({ code: 'bad-join-code' });
    expect(await loadMesh(temporary.home, {})).toBeNull();
  });

  const key = 'ab'.repeat(32);
  test.each([
    ['invalid JSON', `{"version":1,"name":"x","key": "${key}}`, 'is not JSON'],
    ['an empty file', '', 'is not JSON'],
    ['a short key', JSON.stringify({ version: 1, name: 'x', key: key.slice(2) }), ': key: expected 64 hex digits'],
    ['no name', JSON.stringify({ version: 1, key }), ': name: expected a name of'],
    ['a newer version', JSON.stringify({ version: 2, name: 'x', key }), ': version: expected version 1'],
  ])('%s in mesh.json is reported with the file, the field and the fix, but not the key', async (_, text, part) => {
    await writeFile(temporary.home.mesh, text);
    const error = await loadMesh(temporary.home, {}).catch((caught: unknown) => caught);
    expect(error).toMatchObject({ code: 'bad-mesh', subject: temporary.home.mesh });
    const { message } = error as Error;
    expect(message).toContain(temporary.home.mesh);
    expect(message).toContain(part);
    expect(message).toMatch(/peer join CODE/);
    expect(message).not.toMatch(/\n/);
    expect(message).not.toContain('abab');
  });
});

describe('PEER_MESH_KEY', () => {
  const temporary = useTemporaryHome();
  const key = 'ab'.repeat(32);

  test('wins over mesh.json, with a name that is the same on every PC', async () => {
    await initMesh(temporary.home, { name: 'cellar' });
    const mesh = await loadMesh(temporary.home, { PEER_MESH_KEY: key });
    expect(hex(mesh?.key)).toBe(key);
    expect(mesh?.name).toMatch(/^mesh-[0-9a-f]{4}$/);
    expect((await loadMesh(temporary.home, { PEER_MESH_KEY: key.toUpperCase() }))?.name).toBe(mesh?.name);
  });

  test('uses the name in mesh.json if the key is the same', async () => {
    const { key: kept } = await initMesh(temporary.home, { name: 'cellar' });
    expect((await loadMesh(temporary.home, { PEER_MESH_KEY: hex(kept) }))?.name).toBe('cellar');
  });

  /** Starts with this key, removes a PC, and changes the key so many times. Returns the removal. */
  async function removeUnder(given: string, changes: number) {
    const [{ peer: by, sign }, { peer }] = [await createTemporaryIdentity(), await createTemporaryIdentity()];
    const { signed } = signMember({ peer, name: 'lost', isMember: false, edit: { count: 1, by }, at: wallMs(1) }, sign);
    let mesh = await loadMesh(temporary.home, { PEER_MESH_KEY: given });
    for (let count = 1; mesh !== null && count <= changes; count += 1)
      mesh = withKeyAndMembers(mesh, signKey(Buffer.alloc(32, count), { count, by }, sign), [signed]);
    if (mesh !== null) await saveMesh(temporary.home, mesh);
    return hex(signed.bytes);
  }

  test('does not open the mesh again, however often its key has changed', async () => {
    await removeUnder(key, 30);
    const mesh = await loadMesh(temporary.home, { PEER_MESH_KEY: key });
    expect(mesh?.change?.edit.count).toBe(30);
    expect(mesh && hex(allKeysOf(mesh).at(-1))).toBe(key);
  });

  test('undoes no removal, whatever key it names at the next start', async () => {
    const other = 'cd'.repeat(32);
    const removals = [await removeUnder(key, 1), await removeUnder(other, 1)];
    for (const given of [key, other, 'ef'.repeat(32), '']) {
      const mesh = await loadMesh(temporary.home, { PEER_MESH_KEY: given });
      expect(mesh?.members?.map(({ bytes }) => hex(bytes)).toSorted()).toEqual(removals.toSorted());
    }
  });

  test('is ignored if empty', async () => {
    expect(await loadMesh(temporary.home, { PEER_MESH_KEY: '' })).toBeNull();
  });

  test.each([key.slice(1), `${key}0`, `${key.slice(1)}g`, '0x12', ' '])(
    '%s is rejected without being repeated',
    async (value) => {
      const error = await loadMesh(temporary.home, { PEER_MESH_KEY: value }).catch((caught: unknown) => caught);
      expect(error).toMatchObject({ code: 'bad-mesh-key', subject: 'PEER_MESH_KEY' });
      expect((error as Error).message).toMatch(/^PEER_MESH_KEY must be 64 hex digits[^\n]*unset it$/);
      expect((error as Error).message).not.toContain('abab');
    },
  );
});

describe('meshId', () => {
  test('is short and unique for each key, and does not reveal the key', () => {
    const key = Buffer.alloc(32, 1);
    expect(meshId(key)).toMatch(/^[0-9a-f]{16}$/);
    expect(meshId(key)).toBe(
      meshId(parseKeyPayload(decodeJoinCode(encodeKeyJoinCode({ name: 'x', key, addresses: [] })).payload).key),
    );
    expect(meshId(key)).not.toBe(meshId(Buffer.alloc(32, 2)));
    expect(key.toString('hex')).not.toContain(meshId(key));
  });
});
