/** Compares what two texts of a lock file pin, whichever version of the package manager has written each. */
import { isDeepStrictEqual } from 'node:util';
import { parse as parseToml } from 'smol-toml';
import { z } from 'zod';

/**
 * An entry, and its version or git commit. The name `a > b` says which of several versions of `b` the package `a` gets.
 * Formats differ in which of those they list, so one that is missing is no change.
 */
type Pin = readonly [name: string, version: string | undefined];

/** False if a text does not parse, or if the format is binary. */
export function locksSameVersions(fileName: string, before: string, after: string): boolean {
  const [old, now] = [before, after].map((text) => readVersions(fileName, text));
  if (!old || !now) return false;
  return [...new Set([...old.keys(), ...now.keys()])].every((name) => {
    const [a, b] = [old.get(name), now.get(name)];
    if (a === undefined || b === undefined) return name.includes(' > ');
    // Some formats leave a value out, as uv does with a version that the build computes.
    return a.size === 0 || b.size === 0 || isDeepStrictEqual(a, b);
  });
}

function readVersions(fileName: string, text: string): ReadonlyMap<string, ReadonlySet<string>> | null {
  const content = text.replace(/^\uFEFF/, '').replaceAll('\r\n', '\n');
  try {
    const pins = lockReaders[fileName]?.(content);
    if (pins === undefined) return null;
    const groups = Map.groupBy([...pins, readManifestRecord(content)], ([name]) => name);
    return new Map([...groups].map(([name, all]) => [name, new Set(all.flatMap((pin) => pin[1] ?? []))]));
  } catch {
    return null;
  }
}

/** Many formats record the manifest's ranges or its hash. A frozen install fails until that record is up to date. */
function readManifestRecord(content: string): Pin {
  const values = content.match(/(?<=\b(?:specifier|content[-_]hash|sha256(?="))"?(?::| =) ["']?)[^"'\n]+/g);
  return ['the manifest', values?.toSorted().join()];
}

/** A commit decides the version too, which some formats leave out beside it. Yarn 1 puts a checksum after `.tgz#`. */
const commitIn = (text = ''): string | undefined => text.match(/(?<!\.tgz#)\b[0-9a-f]{40}\b/g)?.at(-1);

const text = z.string().optional();
const recordOf = <T extends z.ZodType>(entry: T) => z.record(z.string(), entry).default({});

const npmEntry = z.object({ name: text, version: text, resolved: text, dependencies: z.unknown().optional() });
const npmLock = npmEntry.extend({ lockfileVersion: z.int(), packages: z.record(z.string(), npmEntry).optional() });
const npmEntries = recordOf(npmEntry);

function readNpm(json: string): readonly Pin[] {
  const lock = npmLock.parse(JSON.parse(json));
  // The first format nests the entries, and has an alias or a repository in `version`.
  const flatten = (folder: string, dependencies: unknown): (readonly [string, z.infer<typeof npmEntry>])[] =>
    Object.entries(npmEntries.parse(dependencies)).flatMap(([name, entry]) => [
      [`${folder}node_modules/${name}`, entry] as const,
      ...flatten(`${folder}node_modules/${name}/`, entry.dependencies),
    ]);
  const entries = lock.packages ? Object.entries(lock.packages) : flatten('', lock.dependencies);
  return [['', lock] as const, ...entries].map(([path, { version, resolved }]) => [
    path,
    commitIn(resolved) ?? commitIn(version) ?? version?.replace(/^npm:.+@/, ''),
  ]);
}

const outlinePattern = /^( *)(?:(.+):|("[^"]*"|'[^']*'|\S+?):? (.*))$/;
const unquote = (word: string): string => word.replaceAll(/["']/g, '');

/**
 * Lists each line of a generated, indented file with the keys above it. Yarn 1 writes no YAML, and a YAML parser would
 * hold up the peer for seconds on a large lock file.
 */
function* readOutline(content: string): Iterable<readonly [keys: readonly string[], value: string]> {
  const keys: string[] = [];
  // YAML writes a very long key as `? key`, and its value after `: `.
  for (const line of content.replaceAll(/^( *)\? (.*)\n *:/gm, '$1$2:\n$1 ').split('\n')) {
    if (/^ *(?:#|$)|^---$/.test(line)) continue;
    const [, indent, parent, key = parent, value = ''] = outlinePattern.exec(line) ?? [];
    if (indent === undefined || key === undefined || /^[<>]{7}/.test(key)) throw new SyntaxError(line);
    keys.splice(indent.length / 2, Infinity, unquote(key));
    yield [keys, unquote(value)];
  }
}

function readYarn(content: string): readonly Pin[] {
  const versions = new Map<string, string>();
  for (const [[entry = '', field, inner], value] of readOutline(content)) {
    if (field === undefined && value !== '') throw new SyntaxError(entry);
    const version = field === 'version' ? value : /^resol/.test(field ?? '') ? commitIn(value) : undefined;
    // Yarn adds its own patches, such as the one for TypeScript, and each version names them differently.
    if (version && inner === undefined && !/^__metadata$|builtin</.test(entry)) versions.set(entry, version);
  }
  return [...versions].flatMap(([ranges, version]) =>
    ranges.split(', ').map((range): Pin => [range.replace('@npm:', '@'), version]),
  );
}

/** `/a/1.0.0_b@2.0.0`, `/a@1.0.0(b@2.0.0)` and `a@1.0.0` are the same package in three formats. */
function parsePnpmId(id: string): readonly [name: string, version: string] {
  const [own = ''] = id.split('(');
  const [, name, version] = /^\/?(?:(.+?)[/@])??(\d+\.\d+\.\d+[^_/]*)(?:_|$)/.exec(own) ?? [];
  const commit = commitIn(own);
  return commit || !version ? ['', commit ?? own.replace(/^@?[^@:]+@/, '')] : [name ?? '', version];
}

function readPnpm(content: string): readonly Pin[] {
  if (!/^lockfileVersion:/m.test(content)) throw new SyntaxError('no lock file');
  const pins: Pin[] = [];
  for (const [keys, value] of readOutline(content)) {
    // The first formats have no importers if there is only one.
    const [section, id = '', kind, name, field] = /ependencies$/.test(keys[0] ?? '')
      ? ['importers', '.', ...keys]
      : keys;
    const owner = section === 'importers' ? [id] : parsePnpmId(id);
    if (section === 'packages' && keys.length === 2) pins.push([owner.join('@'), '']);
    if (/^(?:d|devD|optionalD)ependencies$/.test(kind ?? '') && value !== '' && field !== 'specifier')
      pins.push([`${owner.join('@')} > ${name}`, parsePnpmId(value)[1]]);
  }
  return pins;
}

const bunLock = z.object({ lockfileVersion: z.int(), packages: recordOf(z.tuple([z.string()], z.unknown())) });

const readBun = (json: string): readonly Pin[] =>
  Object.entries(bunLock.parse(JSON.parse(json.replaceAll(/,(?=\s*[}\]])/g, ''))).packages).map(([path, [id]]) => [
    path,
    id,
  ]);

const tomlLock = z.object({
  package: z.array(
    z.object({
      name: z.string(),
      version: text,
      revision: text,
      source: z.unknown().optional(),
      /** Only Cargo names the version of a dependency. */
      dependencies: z.array(z.string()).catch([]),
    }),
  ),
});

const readToml = (toml: string): readonly Pin[] =>
  tomlLock
    .parse(parseToml(toml))
    .package.flatMap(({ name, version, revision, source, dependencies }): Pin[] => [
      [name.toLowerCase().replaceAll(/[_.]/g, '-'), commitIn(JSON.stringify([source, revision])) ?? version],
      ...dependencies
        .map((dependency) => dependency.split(' '))
        .map(
          ([other = '', pinned = '']): Pin => [
            `${name} ${version} needs ${/^[\w.-]*/.exec(other)}`,
            /^\d/.test(pinned) ? pinned : undefined,
          ],
        ),
    ]);

const pipenvLock = z.object({ _meta: z.object({}) }).catchall(recordOf(z.object({ version: text, ref: text })));

const readPipenv = (json: string): readonly Pin[] =>
  Object.values(pipenvLock.parse(JSON.parse(json))).flatMap((category) =>
    Object.entries(category).map(([name, { version, ref }]): Pin => [name, ref ?? version]),
  );

const origin = z.object({ reference: z.string().nullish() }).nullish();
const composerEntries = z.array(z.object({ name: z.string(), version: z.string(), source: origin, dist: origin }));
const composerLock = z.object({ packages: composerEntries, 'packages-dev': composerEntries.nullish() });

const readComposer = (json: string): readonly Pin[] =>
  Object.values(composerLock.parse(JSON.parse(json)))
    .flatMap((entries) => entries ?? [])
    .map(({ name, version, source, dist }) => [name, `${version} ${source?.reference ?? dist?.reference}`]);

function readBundler(content: string): readonly Pin[] {
  if (!/^DEPENDENCIES$/m.test(content) || /^<{7}/m.test(content)) throw new SyntaxError('no lock file');
  return content.split('\n\n').flatMap((section) => {
    const commit = /^ {2}revision: (.*)/m.exec(section)?.[1];
    return [...section.matchAll(/^ {4}(\S+) \(([^)]+)/gm)].map(
      ([, name = '', version]): Pin => [name, commit ?? version],
    );
  });
}

export const lockReaders: Readonly<Record<string, (content: string) => readonly Pin[]>> = {
  'package-lock.json': readNpm,
  'npm-shrinkwrap.json': readNpm,
  'yarn.lock': readYarn,
  'pnpm-lock.yaml': readPnpm,
  'bun.lock': readBun,
  'Cargo.lock': readToml,
  'poetry.lock': readToml,
  'pdm.lock': readToml,
  'uv.lock': readToml,
  'Pipfile.lock': readPipenv,
  'composer.lock': readComposer,
  'Gemfile.lock': readBundler,
};
