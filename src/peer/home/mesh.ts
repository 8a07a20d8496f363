import { createHash, createHmac, randomBytes } from 'node:crypto';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { type MeshKey, openMember, type SignedMember } from '../../protocol/mesh/member.ts';
import { editSchema } from '../../protocol/values/edits.ts';
import { wallMs } from '../../protocol/values/ids.ts';
import { nameSchema } from '../../protocol/values/schemas.ts';
import { HomeError } from './errors.ts';
import { createAtomically, readSecret, writeAtomically } from './files.ts';
import type { Home } from './home.ts';
import { addressesSchema, type MeshCredentials, maxAddresses } from './join-code.ts';
import { type JsonFile, parseJsonFile } from './json-file.ts';
import { defaultName } from './name.ts';

const keySchema = z.string().regex(/^[0-9a-fA-F]{64}$/, '64 hex digits expected');
const meshFileSchema = z.object({
  version: z.literal(1),
  name: nameSchema,
  key: keySchema,
  addresses: addressesSchema.default([]),
  change: editSchema.extend({ signature: z.base64() }).nullable().default(null),
  /** Each is the entry and its signature, in base64. */
  members: z.array(z.tuple([z.base64(), z.base64()])).default([]),
  formerKeys: z.array(keySchema).default([]),
  firstKey: keySchema.optional(),
  /** The name of the PC that has removed this one from the mesh. */
  removedBy: nameSchema.optional(),
});
type MeshFile = z.infer<typeof meshFileSchema>;

/** Besides the first one. */
const formerKeysKept = 20;

/** These texts do not quote the value, because it may be the key. */
const expected: Readonly<Record<string, string>> = {
  version: 'expected version 1',
  name: 'expected a name of 1 to 100 characters',
  key: 'expected 64 hex digits',
  addresses: 'expected a list of multiaddrs',
};

const meshFile: JsonFile<MeshFile> = {
  code: 'bad-mesh',
  schema: meshFileSchema,
  most: 1,
  trouble: ({ path: [field] }) => {
    const what = expected[String(field)];
    return what === undefined ? 'expected an object with the mesh' : `${String(field)}: ${what}`;
  },
  fix: 'fix it, or move it away and run `peer join CODE` with a code from another PC of the mesh',
};

/**
 * This home's mesh, from `PEER_MESH_KEY` or else from mesh.json. Null if neither is set. A removal on this PC applies
 * under every key that the variable names.
 * @throws HomeError `bad-mesh-key`, `bad-mesh`, `not-a-member`.
 */
export async function loadMesh(
  home: Home,
  env: Readonly<Record<string, string | undefined>>,
): Promise<MeshCredentials | null> {
  const given = env.PEER_MESH_KEY ? parseKeyVariable(env.PEER_MESH_KEY) : null;
  const main = await readFile(home.mesh);
  const files = [...(main === null ? [] : [main]), ...(await otherFiles(home))];
  const file = given === null ? main : files.find((one) => keysOf(meshOf(one)).some((key) => sameKey(key, given)));
  if (file?.removedBy !== undefined) {
    const message = `${file.removedBy} has removed this PC from the mesh ${file.name}: to come back, run \`peer invite\` there and \`peer join\` here`;
    throw new HomeError('not-a-member', home.mesh, message);
  }
  const mesh = file ? meshOf(file) : given && newMeshWith(given);
  const removals = files.flatMap((one) => (one === file || one.removedBy !== undefined ? [] : removalsIn(meshOf(one))));
  return mesh === null || removals.length === 0 ? mesh : { ...mesh, members: [...(mesh.members ?? []), ...removals] };
}

/** The entries that remove a PC which was not invited again. The last entry about a PC decides. */
function removalsIn({ members = [] }: MeshCredentials): readonly SignedMember[] {
  const opened = members.flatMap((one) => openMember(one, () => true, wallMs(Date.now())) ?? []);
  const last = new Map(opened.map((one) => [one.body.peer, one]));
  return [...last.values()].flatMap(({ body, signed }) => (body.isMember ? [] : [signed]));
}

/** The meshes that `PEER_MESH_KEY` has named while mesh.json had another one. */
async function otherFiles({ folder }: Home): Promise<readonly MeshFile[]> {
  const names = (await readdir(folder).catch(() => [])).filter((name) => /^mesh-[0-9a-f]{16}\.json$/.test(name));
  return (await Promise.all(names.toSorted().map((name) => readFile(join(folder, name))))).flatMap((one) => one ?? []);
}

const newMeshWith = (given: Uint8Array): MeshCredentials => ({
  name: `mesh-${meshId(given).slice(0, 4)}`,
  key: given,
  addresses: [],
});

export const firstKeyOf = ({ firstKey, key }: Pick<MeshCredentials, 'firstKey' | 'key'>): Uint8Array => firstKey ?? key;

/** A secret that marks the commits of this mesh. It does not reveal the key. */
export const marksOf = (mesh: MeshCredentials): string =>
  createHmac('sha256', firstKeyOf(mesh)).update('issue-mesh commits\n').digest('hex');

const isSame = (a: MeshCredentials, b: MeshCredentials): boolean => sameKey(firstKeyOf(a), firstKeyOf(b));

/** A mesh that nobody else is in. It is not saved. */
export const newMesh = (name = defaultName()): MeshCredentials => ({ name, key: randomBytes(32), addresses: [] });

/**
 * Creates a new mesh with this PC as its first member.
 * @throws HomeError `mesh-exists`; `bad-mesh` for an invalid name.
 */
export async function initMesh(
  home: Home,
  options: { readonly name?: string | undefined } = {},
): Promise<MeshCredentials> {
  const name = nameSchema.safeParse(options.name ?? defaultName());
  if (!name.success) throw new HomeError('bad-mesh', 'name', 'a mesh name has 1 to 100 characters: choose another');
  const mesh = newMesh(name.data);
  if (await createAtomically(home.mesh, textOf(mesh))) return mesh;
  const kept = await readFile(home.mesh);
  if (kept?.removedBy !== undefined) {
    await writeAtomically(home.mesh, textOf(mesh));
    return mesh;
  }
  const message = `this PC is already in the mesh ${kept?.name ?? ''}: add others with \`peer invite\`, or leave it by moving ${home.mesh} away`;
  throw new HomeError('mesh-exists', home.mesh, message);
}

/**
 * Joins this mesh. If this PC is already in it, only adds what is new.
 * @throws HomeError `other-mesh`.
 */
export async function joinMesh(
  home: Home,
  invited: MeshCredentials,
): Promise<{ readonly mesh: MeshCredentials; readonly already: boolean }> {
  if (await createAtomically(home.mesh, textOf(invited))) return { mesh: invited, already: false };
  const file = await readFile(home.mesh);
  if (file === null) return joinMesh(home, invited);
  const kept = meshOf(file);
  if (file.removedBy !== undefined) {
    await writeAtomically(home.mesh, textOf(invited));
    return { mesh: invited, already: false };
  }
  const isOldCode = keysOf(kept).some((one) => sameKey(one, invited.key));
  if (!isOldCode && !isSame(kept, invited)) {
    const message = `this PC is in another mesh, ${kept.name}: to join the one of this code, stop the peer and move ${home.mesh} away first`;
    throw new HomeError('other-mesh', home.mesh, message);
  }
  const addresses = [...new Set([...invited.addresses, ...kept.addresses])].slice(0, maxAddresses);
  // An old code must not bring the old key back.
  const mesh = { ...kept, ...(isOldCode ? {} : invited), name: kept.name, addresses };
  await writeAtomically(home.mesh, textOf(mesh));
  return { mesh, already: true };
}

/** The mesh with another list of members, and perhaps another key. */
export function withMembers(
  mesh: MeshCredentials,
  { key, change }: MeshKey,
  members: readonly SignedMember[],
): MeshCredentials {
  const formerKeys = keysOf(mesh).filter((one) => !sameKey(one, key));
  return { ...mesh, key, change, members, firstKey: firstKeyOf(mesh), formerKeys: formerKeys.slice(0, formerKeysKept) };
}

/**
 * Leaves the file of another mesh alone, and writes one beside it: `PEER_MESH_KEY` may name a mesh for a while.
 * `removedBy`: this PC does not belong to it any more.
 */
export async function keepMesh(home: Home, mesh: MeshCredentials, removedBy?: string): Promise<void> {
  const file = await readFile(home.mesh);
  const beside = join(home.folder, `mesh-${meshId(firstKeyOf(mesh))}.json`);
  await writeAtomically(file === null || isSame(meshOf(file), mesh) ? home.mesh : beside, textOf(mesh, removedBy));
}

/** The current key, then earlier ones. Every PC of the mesh knows the last one, however long it was away. */
export function keysOf({ key, formerKeys = [], firstKey = key }: MeshCredentials): readonly Uint8Array[] {
  return [...[key, ...formerKeys].filter((one) => !sameKey(one, firstKey)), firstKey];
}

/** A short identifier that does not reveal the key, for display and to tell meshes apart. */
export const meshId = (key: Uint8Array): string =>
  createHash('sha256').update('issue-mesh mesh id\n').update(key).digest('hex').slice(0, 16);

async function readFile(path: string): Promise<MeshFile | null> {
  const text = await readSecret(path);
  return text === null ? null : parseJsonFile(path, text, meshFile);
}

const fromBase64 = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, 'base64'));

function meshOf({ name, key, addresses, change, members, formerKeys, firstKey }: MeshFile): MeshCredentials {
  const plain = { name, key: Buffer.from(key, 'hex'), addresses };
  if (firstKey === undefined) return plain;
  return {
    ...plain,
    change: change && { edit: { count: change.count, by: change.by }, signature: fromBase64(change.signature) },
    firstKey: Buffer.from(firstKey, 'hex'),
    members: members.map(([bytes, signature]) => ({ bytes: fromBase64(bytes), signature: fromBase64(signature) })),
    formerKeys: formerKeys.map((one) => Buffer.from(one, 'hex')),
  };
}

function parseKeyVariable(text: string): Uint8Array {
  const key = keySchema.safeParse(text);
  if (key.success) return Buffer.from(key.data, 'hex');
  // Does not quote the value, which may be a valid key with one typing error.
  const isHex = /^[0-9a-f]*$/i.test(text);
  const found = isHex ? `it has ${text.length}` : 'it contains other characters';
  const message = `PEER_MESH_KEY must be 64 hex digits, but ${found}: correct it, or unset it`;
  throw new HomeError('bad-mesh-key', 'PEER_MESH_KEY', message);
}

function textOf(
  { name, key, addresses, firstKey, change, members = [], formerKeys = [] }: MeshCredentials,
  removedBy?: string,
): string {
  const text = (bytes: Uint8Array, encoding: 'hex' | 'base64'): string => Buffer.from(bytes).toString(encoding);
  const file = {
    version: 1,
    name,
    key: text(key, 'hex'),
    addresses,
    // Absent until somebody is invited or removed, so that the file stays as people know it.
    ...(firstKey !== undefined && {
      change: change ? { ...change.edit, signature: text(change.signature, 'base64') } : null,
      members: members.map(({ bytes, signature }) => [text(bytes, 'base64'), text(signature, 'base64')]),
      formerKeys: formerKeys.map((one) => text(one, 'hex')),
      firstKey: text(firstKey, 'hex'),
    }),
    ...(removedBy !== undefined && { removedBy }),
  };
  return `${JSON.stringify(file, null, 2)}\n`;
}

const sameKey = (a: Uint8Array, b: Uint8Array): boolean => Buffer.compare(a, b) === 0;
