/** Turns the reports of `probe.mts` into a text that is short, and the same on every PC. */
import { basename, dirname } from 'node:path';

const kinds = ['descriptors', 'variables', 'processes', 'sockets', 'canaries', 'mounts'] as const;
export type Inventory = Readonly<Record<(typeof kinds)[number], readonly string[]>>;

/** Entries that lead nowhere, or that depend on which shell `sh` is. */
const noise: Readonly<Partial<Record<keyof Inventory, RegExp>>> = {
  descriptors: /^(?:pipe:|anon_inode:|\/dev\/null$)/,
  // The last depends on the system's npmrc.
  variables: /^(?:_|PWD|OLDPWD|SHLVL|npm_config_cafile)$/,
  processes: /^(?:ba)?sh$/,
};

const variableParts: readonly (readonly [RegExp, string])[] = [
  [/^socket:.*/, 'socket'],
  [/ \(deleted\)$/, ''],
  [/\/(work|mirrors)\/[^/]+/, '/$1/ID'],
  [/\/(output|service)-\w{6}\b/, '/$1-ID'],
  // A `cafile` in the system's npmrc adds a second file.
  [/\/roots-\d+\.pem/, '/roots-1.pem'],
  [/[\da-f]{8}-[\da-f-]{27}/g, 'ID'],
];

/** Returns entries such as `mounts ro:~/.nvm/versions`. */
export function normalize(inventory: Inventory, home: string, port: number): readonly string[] {
  const canaries = new Set(inventory.canaries);
  const isReadable = (path: string): boolean => path !== '/' && (canaries.has(path) || isReadable(dirname(path)));
  // A readable folder stands for its subfolders, and for the read-only mounts that show them.
  const topmost = {
    ...inventory,
    canaries: inventory.canaries.filter((folder) => !isReadable(dirname(folder))),
    mounts: inventory.mounts.filter((mount) => !(mount.startsWith('ro:') && isReadable(mount.slice('ro:'.length)))),
  };
  const shorten = (entry: string): string =>
    variableParts
      .reduce((text, [pattern, name]) => text.replace(pattern, name), entry)
      .replace(home, '~')
      .replaceAll(' ', '%20')
      .replace(`:${port}`, ':TEST');
  return kinds.flatMap((kind) =>
    topmost[kind].filter((entry) => !noise[kind]?.test(entry)).map((entry) => `${kind} ${shorten(entry)}`),
  );
}

/** Lists what all roles have, and then what each role has besides. A role that has run twice has what either run had. */
export function formatInventories(reports: readonly { role: string; entries: readonly string[] }[]): string {
  const roles = [...new Set(reports.map(({ role }) => role))].toSorted();
  const entriesOf = (role: string) => reports.flatMap((report) => (report.role === role ? report.entries : []));
  const isCommon = (entry: string): boolean => roles.every((role) => entriesOf(role).includes(entry));
  const common = formatSection('every role', entriesOf(roles[0] ?? '').filter(isCommon));
  const others = roles.map((role) =>
    formatSection(
      role,
      entriesOf(role).filter((entry) => !isCommon(entry)),
    ),
  );
  return [common, ...others].join('\n');
}

function formatSection(title: string, entries: readonly string[]): string {
  const lines = kinds.flatMap((kind) => {
    const own = entries.flatMap((entry) => (entry.startsWith(`${kind} `) ? entry.slice(kind.length + 1) : []));
    const text = joinSiblings([...new Set(own)].toSorted()).join(' ');
    return own.length === 0
      ? []
      : [`${kind}:`, ...(text.match(/\S.{0,115}(?= |$)|\S+/g) ?? []).map((line) => `  ${line}`)];
  });
  return `# ${title}\n${lines.map((line) => `${line}\n`).join('')}`;
}

/** Writes `a/b` and `a/c` as `a/{b,c}`. */
function joinSiblings(paths: readonly string[]): readonly string[] {
  return [...new Set(paths.map(dirname))].flatMap((parent) => {
    const siblings = paths.filter((path) => dirname(path) === parent);
    const names = siblings.map((path) => basename(path));
    return parent === '.' || siblings.length === 1 ? siblings : `${parent}/{${names.join(',')}}`;
  });
}
