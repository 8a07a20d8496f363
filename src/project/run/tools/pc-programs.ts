import { existsSync } from 'node:fs';
import { readdir, realpath, stat } from 'node:fs/promises';
import { homedir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { run } from '../../../base/processes/run.ts';
import { findExecutable, listUsableFolders } from '../../../sandbox/processes/search-path.ts';
import type { ToolRequest } from '../../pipeline.ts';
import { type Tool, tools } from '../../read/tools/table.ts';
import { newestFirst, parseVersion, satisfies } from '../../read/tools/versions.ts';

/** A tool that the user has installed. */
export interface PcProgram {
  readonly version: string;
  readonly fits: boolean;
  /** Null if it is on the PATH. */
  readonly binFolder: string | null;
}

/** Returns the PC's best program that fits, or else the one on its PATH. */
export async function findPcProgram(request: ToolRequest, isConfined: boolean): Promise<PcProgram | null> {
  const { name, range, pin } = request;
  const onPath = await findOnPath(request, isConfined);
  if (onPath?.fits && pin === null) return onPath;
  const managed = (await listManaged(tools[name], range)).toSorted((a, b) => newestFirst(a.version, b.version));
  // With a pin, version managers come first: a shim on the PATH would insist on exactly that version.
  const fitting = onPath?.fits ? [...managed, onPath] : managed;
  return fitting.find(({ version }) => satisfies(version, pin)) ?? fitting[0] ?? onPath;
}

async function findOnPath({ name, range, pin }: ToolRequest, isConfined: boolean): Promise<PcProgram | null> {
  const tool = tools[name];
  const file = await findExecutable(listUsableFolders(process.env.PATH, isConfined), tool.versionCommand[0]);
  if (file === null) return null;
  // Corepack fetches the version that the project names.
  if ((await realpath(file)).includes('/corepack/'))
    return { version: pin ?? 'of Corepack', fits: true, binFolder: null };
  const version = await readVersion(tool, file);
  return version === null ? null : { version, fits: satisfies(version, range), binFolder: null };
}

/** Behind a shim, the version changes while the file stays the same. */
const versionTtlMs = 10 * 60_000;
const versionsByFile = new Map<string, { readonly stamp: string; readonly version: string }>();

/** Returns null if the program does not work, as a shim without a version behind it. Poetry takes a second to answer. */
async function readVersion({ versionCommand, header, normalize }: Tool, file: string): Promise<string | null> {
  const { ino, ctimeMs } = await stat(file);
  const stamp = `${ino} ${ctimeMs} ${Math.floor(Date.now() / versionTtlMs)}`;
  const known = versionsByFile.get(file);
  if (known?.stamp === stamp) return known.version;
  const { failed, stdout, stderr } = await run(file, versionCommand.slice(1), { cwd: '/' });
  if (failed || (header !== undefined && !(await hasHeader(file, header)))) return null;
  const printed = /\d+(?:\.\d+){0,2}/.exec(stdout || stderr)?.[0] ?? 'of unknown version';
  const version = normalize?.(printed) ?? printed;
  versionsByFile.set(file, { stamp, version });
  return version;
}

async function hasHeader(configProgram: string, header: string): Promise<boolean> {
  const { stdout } = await run(configProgram, ['--includedir'], { cwd: '/' });
  return existsSync(join(stdout.trim(), header));
}

/** Where version managers keep the programs of one version. */
const binFolderNames = ['bin', 'installation/bin', 'go/bin', '.'];

async function listManaged(tool: Tool, range: string | null): Promise<readonly PcProgram[]> {
  const programs: PcProgram[] = [];
  for (const root of tool.managerFolders.map((folder) => resolve(homedir(), folder))) {
    for (const name of await readdir(root).catch(() => [])) {
      const version = parseVersion(tool.normalize?.(name) ?? name);
      if (version === null || !satisfies(version, range)) continue;
      const folders = binFolderNames.map((folder) => join(root, name, folder));
      const file = await findExecutable(folders, tool.versionCommand[0]);
      if (file !== null) programs.push({ version, fits: true, binFolder: dirname(file) });
    }
  }
  return programs;
}
