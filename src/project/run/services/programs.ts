import { existsSync, globSync } from 'node:fs';
import { realpath } from 'node:fs/promises';
import { basename, delimiter, dirname, isAbsolute, join } from 'node:path';
import { run } from '../../../base/processes/run.ts';
import { isExecutable } from '../../../sandbox/processes/search-path.ts';
import { groupByDistance, lineOf, satisfies } from '../../read/tools/versions.ts';
import { parseImage, type ServiceKind, serviceKinds } from '../../service-kinds.ts';
import { InstallError, type InstallOptions } from '../tools/micromamba.ts';
import type { Packages } from '../tools/packages.ts';

export interface ServerProgram {
  /** That of the image, or its substitute. */
  readonly kind: ServiceKind;
  readonly version: string;
  readonly binFolder: string;
  readonly readablePaths: readonly string[];
  /** False if it is only the nearest to the image that can be had. */
  readonly fits: boolean;
}

/**
 * Returns the PC's own server if its version fits the image, else an installed one, else the nearest that the PC has.
 * @throws InstallError
 */
export async function provideServer(
  kind: ServiceKind,
  image: string,
  packages: Pick<Packages, 'install'>,
  options: InstallOptions,
): Promise<ServerProgram> {
  const { name, version } = parseImage(image);
  const range = version === null ? null : lineOf(version, kind.lineLength);
  const extension = kind.extensions?.[name];
  const own = await findOnPc(kind, range, extension);
  if (own?.fits || (own && kind.packages.length === 0)) return own;
  try {
    if (kind.packages.length === 0) throw new InstallError(`${kind.title} is not on this PC`);
    const extensionPackages = extension === undefined ? [] : [{ name, range: null }];
    const wanted = kind.packages.map((one, index) => ({ name: one, range: index === 0 ? range : null }));
    const { prefix, version, isNearest } = await packages.install([...wanted, ...extensionPackages], options);
    return { kind, version, binFolder: join(prefix, 'bin'), readablePaths: [prefix], fits: !isNearest };
  } catch (error) {
    options.signal.throwIfAborted();
    if (own !== undefined) return own;
    const other = serviceKinds.find(({ title }) => title === kind.substitute);
    if (other === undefined) throw error;
    const substitute =
      kind.packages.length === 0 ? await provideServer(other, '', packages, options) : await findOnPc(other, null);
    if (substitute === undefined) throw error;
    return { ...substitute, fits: false };
  }
}

async function findOnPc(
  kind: ServiceKind,
  range: string | null,
  extension?: string,
): Promise<ServerProgram | undefined> {
  const folders = [...(process.env.PATH ?? '').split(delimiter).filter(isAbsolute), ...globSync([...kind.folders])];
  const programs: ServerProgram[] = [];
  for (const file of new Set(folders.map((folder) => join(folder, kind.program)))) {
    if (!(await isExecutable(file))) continue;
    const realFile = await realpath(file);
    const binFolder = dirname(basename(realFile) === kind.program ? realFile : file);
    const { stdout } = await run(file, ['--version'], { cwd: '/' });
    // MariaDB also installs itself as `mysqld`.
    if (kind.substitute !== undefined && stdout.includes(kind.substitute)) continue;
    const [, version] = /[ v=](\d+\.\d+(?:\.\d+)?)/.exec(stdout) ?? [];
    if (version === undefined || (extension !== undefined && !(await hasExtension(binFolder, extension)))) continue;
    programs.push({ kind, version, binFolder, readablePaths: [], fits: satisfies(version, range) });
  }
  const [nearest = []] = groupByDistance(
    programs.map(({ version }) => version),
    range,
  );
  return programs.find(({ version }) => nearest.includes(version));
}

async function hasExtension(binFolder: string, name: string): Promise<boolean> {
  const { stdout } = await run(join(binFolder, 'pg_config'), ['--sharedir'], { cwd: '/' });
  return existsSync(join('/', stdout.trim(), 'extension', `${name}.control`));
}
