import { execFile } from 'node:child_process';
import { type Dirent, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, delimiter, dirname, join, relative } from 'node:path';
import { promisify } from 'node:util';
import { Level } from 'level';
import { parseJsonc } from '../../../src/base/user-input/json.ts';
import type { Env } from '../cli.ts';

/** Where each credential belongs, by its value. It is a leak everywhere else. */
export type Secrets = ReadonlyMap<string, { readonly name: string; readonly files: readonly string[] }>;

interface SearchedPlace {
  readonly name: string;
  readonly content: Buffer;
}

const isCredential = /_(?:TOKEN|KEY|SECRET)$/;
/** A peer needs these again at its next start. All others come from its environment, and belong in no file. */
const ownFiles = ['api-token', 'identity.key', 'mesh.json'];

export function secretsOf(peers: readonly { readonly home: string; readonly env: Env }[]): Secrets {
  const secrets = new Map<string, { name: string; files: string[] }>();
  const add = (name: string, value: string): { files: string[] } => {
    const secret = secrets.get(value) ?? { name, files: [] };
    secrets.set(value, secret);
    return secret;
  };
  for (const { home, env } of peers) {
    const shared = sharedBy(home);
    for (const [name, value] of Object.entries(env))
      if (value && (isCredential.test(name) || shared.includes(name))) add(name, value);
    for (const name of ownFiles) {
      const file = join(home, name);
      const text = contentOf(file).toString().trim();
      // mesh.json also has the keys that the mesh had before.
      const values = name === 'mesh.json' ? (text.match(/\b[\da-f]{64}\b/g) ?? []) : [text];
      for (const value of new Set(values)) if (value !== '') add(name, value).files.push(file);
    }
  }
  return secrets;
}

/** The variables that the peer hands to its agents, as `passEnv` in config.json. */
function sharedBy(home: string): readonly string[] {
  const config = contentOf(join(home, 'config.json')).toString();
  return Object(parseJsonc(config)).value?.passEnv ?? [];
}

/**
 * Searches `texts`, and everything below a folder that no peer uses any more. What is compressed there is unpacked: the
 * values in stores, and the objects in git repositories and checkpoints. For most meshes this takes about 0.1 s.
 */
export async function findLeaks(
  folder: string,
  secrets: Secrets,
  texts: Readonly<Record<string, string>>,
): Promise<readonly string[]> {
  const entries = entriesIn(folder);
  const pathsOf = (some: readonly Dirent[]): readonly string[] => some.map((one) => join(one.parentPath, one.name));
  const files = pathsOf(entries.filter((entry) => entry.isFile())).map(fileAt);
  const stores = files.filter(({ name }) => basename(name) === 'CURRENT').map(({ name }) => dirname(name));
  const objects = pathsOf(entries.filter(isObjects));
  // Several peers have the same checkpoint, by the same name.
  const bundles = new Map(files.filter(isBundle).map((file) => [basename(file.name), file]));
  const places: readonly SearchedPlace[] = [
    ...Object.entries(texts).map(([name, text]) => ({ name, content: Buffer.from(text) })),
    ...files.map(({ name, content }) => ({ name: relative(folder, name), content })),
    ...(await Promise.all(stores.map((store) => valuesIn(store, `${relative(folder, store)}, unpacked`)))),
    await objectsIn(join(folder, 'all-objects.git'), objects, [...bundles.values()]),
  ];
  return [...secrets].flatMap(([value, { name, files: own }]) => {
    const forms = formsOf(value);
    const belongs = own.map((file) => relative(folder, file));
    return places
      .filter(
        (place) => !belongs.includes(place.name) && forms.some((form) => place.content.includes(form, 0, 'latin1')),
      )
      .map((place) => `${name} in ${place.name}`);
  });
}

/**
 * The value itself, and in base64, as in `Authorization: Basic`. Of a key in hex also the bytes, which are in join codes.
 * Bytes are written as latin1.
 */
function formsOf(value: string): readonly string[] {
  const bytes = /^[0-9a-f]{64}$/.test(value) ? [Buffer.from(value, 'hex')] : [];
  const all = [Buffer.from(value), ...bytes].flatMap((plain) => [plain.toString('latin1'), ...inBase64(plain)]);
  return [...new Set(all)];
}

/** What every base64 text with these bytes contains, depending on how many bytes are before them. */
const inBase64 = (bytes: Buffer): readonly string[] =>
  [0, 1, 2].flatMap((before) => {
    const padded = Buffer.concat([Buffer.alloc(before), bytes]);
    const [first, end] = [Math.ceil((before * 8) / 6), Math.floor((padded.length * 8) / 6)];
    return [padded.toString('base64'), padded.toString('base64url')].map((text) => text.slice(first, end));
  });

/** Agents that are just being ended may still remove something. */
function orNone<T>(read: () => T, none: T): T {
  try {
    return read();
  } catch {
    return none;
  }
}

/** Without the files of git's objects. */
function entriesIn(folder: string): readonly Dirent[] {
  const entries = orNone(() => readdirSync(folder, { withFileTypes: true }), []);
  const below = entries.filter((entry) => entry.isDirectory() && !isObjects(entry));
  return [...entries, ...below.flatMap((entry) => entriesIn(join(entry.parentPath, entry.name)))];
}

const contentOf = (path: string): Buffer => orNone(() => readFileSync(path), Buffer.alloc(0));
const fileAt = (name: string): SearchedPlace => ({ name, content: contentOf(name) });
const isObjects = ({ name, parentPath }: Dirent): boolean => name === 'objects' && existsSync(join(parentPath, 'HEAD'));
const isBundle = ({ content }: SearchedPlace): boolean => content.subarray(0, 16).toString().includes('git bundle');

async function valuesIn(folder: string, name: string): Promise<SearchedPlace> {
  const store = new Level<Buffer, Buffer>(folder, { keyEncoding: 'buffer', valueEncoding: 'buffer' });
  await store.open();
  const entries = await store.iterator().all();
  await store.close();
  return { name, content: Buffer.concat(entries.flat()) };
}

/** Of all repositories at once, because starting git takes longest. */
async function objectsIn(
  gitDir: string,
  objects: readonly string[],
  bundles: readonly SearchedPlace[],
): Promise<SearchedPlace> {
  for (const name of ['objects', 'refs']) mkdirSync(join(gitDir, name), { recursive: true });
  writeFileSync(join(gitDir, 'HEAD'), 'ref: refs/heads/main\n');
  const env = { PATH: process.env.PATH, GIT_DIR: gitDir, GIT_ALTERNATE_OBJECT_DIRECTORIES: objects.join(delimiter) };
  const git = (args: readonly string[], input?: Buffer): Promise<Buffer> => {
    const running = promisify(execFile)('git', args, { env, encoding: 'buffer', maxBuffer: Number.POSITIVE_INFINITY });
    running.child.stdin?.end(input);
    return running.then(({ stdout }) => stdout);
  };
  // A bundle is a text, an empty line and a pack. A killed peer may have only a part of it, which git cannot read.
  const packs = bundles.map(({ content }) => content.subarray(content.indexOf('\n\n') + 2));
  await Promise.allSettled(packs.map((pack) => git(['index-pack', '--stdin', '--fix-thin'], pack)));
  return { name: 'git objects', content: await git(['cat-file', '--batch-all-objects', '--batch', '--unordered']) };
}
