import { createHash } from 'node:crypto';
import { createReadStream, existsSync } from 'node:fs';
import { copyFile, mkdir, readdir, rename, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { CliError, ExitCodes, usageError } from '../../base/exit.ts';
import { nodeProgram } from '../../base/node-program.ts';
import { parseJson } from '../../base/parse-json.ts';
import { run } from '../../base/run.ts';
import { syncFolder } from '../../peer/home/files.ts';
import type { Home } from '../../peer/home/home.ts';
import { cliOf, type ProgramChoice } from './choice.ts';

/** Of the packed file. The package has 4 MB. */
export const mostPackageBytes = 64 * 1024 ** 2;
/** For each step, on a slow PC. */
const patienceMs = 60_000;

/** A version of this program, ready to run. */
export interface Program {
  /** The SHA-256 of its package. */
  readonly hash: string;
  readonly version: string;
}

const manifestSchema = z.object({
  name: z.literal('issue-mesh'),
  version: z.string().max(50),
  bundleDependencies: z.unknown().optional(),
});

export const packageOf = ({ programs }: Pick<Home, 'programs'>, hash: string): string =>
  join(programs, hash, 'package.tgz');

/**
 * What a package says that it is. Runs nothing of it.
 * @throws CliError
 */
export async function inspect(tarball: string): Promise<Program> {
  if ((await stat(tarball)).size > mostPackageBytes)
    throw usageError(`${tarball} has more than ${mostPackageBytes / 1024 ** 2} MiB`);
  const { stdout } = await run('tar', ['-xzOf', tarball, 'package/package.json'], { timeoutMs: patienceMs });
  const manifest = manifestSchema.safeParse(parseJson(stdout)).data;
  if (manifest === undefined)
    throw usageError('this is not a package of issue-mesh: `npm pack` in its checkout makes one');
  // Only the first release did not bundle its dependencies.
  if (manifest.bundleDependencies === undefined)
    throw usageError('this version has no `peer update`, so there would be no way back: install it with npm instead');
  return { hash: await hashOf(tarball), version: manifest.version };
}

/**
 * Unpacks a package beside the other programs, and checks that it starts with this Node. Removes the programs that the
 * choice does not name.
 * @throws CliError
 */
export async function addProgram(
  home: Home,
  tarball: string,
  { current, trial, probation }: ProgramChoice,
): Promise<Program> {
  const program = await inspect(tarball);
  const kept = [program.hash, current, trial?.program, probation?.previous];
  await mkdir(home.programs, { recursive: true, mode: 0o700 });
  for (const name of await readdir(home.programs))
    if (/^[0-9a-f]{64}/.test(name) && !kept.includes(name)) await rm(join(home.programs, name), removed);
  if (!existsSync(join(home.programs, program.hash))) await unpack(home, tarball, program);
  return program;
}

const removed = { recursive: true, force: true } as const;

export async function hashOf(file: string): Promise<string> {
  const hash = createHash('sha256');
  for await (const chunk of createReadStream(file)) hash.update(chunk as Buffer);
  return hash.digest('hex');
}

async function unpack(home: Home, tarball: string, { hash, version }: Program): Promise<void> {
  const name = `${hash}.new`;
  const folder = join(home.programs, name);
  try {
    await mkdir(folder, { mode: 0o700 });
    await copyFile(tarball, packageOf(home, name));
    await succeeds(['tar', '-xzf', 'package.tgz'], folder, `${tarball} is not an npm package`);
    const said = await succeeds(
      [nodeProgram(), cliOf(home, name), '--version'],
      folder,
      `version ${version} does not start`,
    );
    if (said !== version) throw usageError(`the package says that it is version ${version}, and its program ${said}`);
    // A program of which the disk has only a part must not take the place of one that works.
    await run('sync', [], { timeoutMs: patienceMs });
    await rename(folder, join(home.programs, hash));
    await syncFolder(home.programs);
  } finally {
    await rm(folder, removed);
  }
}

/** What the command prints. @throws CliError with its last line. */
async function succeeds(command: readonly string[], cwd: string, trouble: string): Promise<string> {
  const [file = '', ...args] = command;
  const { failed, stdout, stderr, reason } = await run(file, args, { cwd, timeoutMs: patienceMs });
  if (!failed) return stdout;
  throw new CliError(ExitCodes.failed, `${trouble}: ${stderr.trim().split('\n').at(-1) || reason}`);
}
