/** The rules for the other repositories that a task may read. They apply to `--with`, and again to every attempt. */
import { cloneFolderName } from '../git/clone/clone.ts';
import { Limits } from '../protocol/values/limits.ts';
import type { RepositoryInfo } from './code-host.ts';
import { ForgeError, nullIfInaccessible } from './errors.ts';
import { type RepositoryName, slugOf } from './names.ts';
import type { ForgeRepository } from './server.ts';

/** The repositories are not allowed, or this login cannot read one. */
export class GrantError extends ForgeError {
  constructor(problem: string, fix: string) {
    super('invalid', problem, fix, null);
  }
}

/**
 * Looks up other repositories by name or by id, and checks that work in `repository` may read them. Asks the forge
 * anew each time, because any of them may have become public or private.
 *
 * @throws GrantError, or another ForgeError if the forge does not answer.
 */
export async function resolveOtherRepositories(
  repository: ForgeRepository,
  wanted: readonly (RepositoryName | number)[],
): Promise<readonly RepositoryInfo[]> {
  if (wanted.length === 0) return [];
  const distinct = [...new Map(wanted.map((one) => [describe(one).toLowerCase(), one])).values()];
  if (distinct.length > Limits.otherRepositories) {
    const fix = `list at most ${Limits.otherRepositories}`;
    throw new GrantError(`--with lists ${distinct.length} repositories`, fix);
  }
  const [own, found] = await Promise.all([
    repository.host.fetchInfo(),
    Promise.all(distinct.map((one) => lookUp(repository, one))),
  ]);
  // A former name and the current name lead to the same repository.
  const others = [...new Map(found.map((info) => [info.id, info])).values()];
  for (const [index, other] of others.entries()) checkPair(own, other, others.slice(0, index));
  return others;
}

const describe = (wanted: RepositoryName | number): string =>
  typeof wanted === 'number' ? `the repository with the id ${wanted}` : slugOf(wanted);

async function lookUp({ server, host }: ForgeRepository, wanted: RepositoryName | number): Promise<RepositoryInfo> {
  const info = await nullIfInaccessible(
    typeof wanted === 'number' ? host.fetchInfo(wanted) : server.repository(wanted).host.fetchInfo(),
  );
  if (info !== null) return info;
  throw new GrantError(
    `--with lists ${describe(wanted)}, which does not exist on ${server.name}, or which this PC's token cannot read`,
    'give the token read access to that repository, or correct --with',
  );
}

/** Returns the name of the repository's folder beside the clone. */
export const folderNameOf = ({ owner, name }: RepositoryName): string =>
  cloneFolderName({ type: 'github', owner, name });

/** The higher it is, the fewer people can read the repository. */
const privacyOf = ({ isPrivate, needsSignIn }: RepositoryInfo): number => (isPrivate ? 2 : needsSignIn ? 1 : 0);

function checkPair(own: RepositoryInfo, other: RepositoryInfo, earlier: readonly RepositoryInfo[]): void {
  const slug = slugOf(other);
  if (other.id === own.id)
    throw new GrantError(
      `--with lists ${slug}, which is the repository that the agent works in`,
      'remove it from --with',
    );
  if (privacyOf(other) > privacyOf(own)) {
    throw new GrantError(
      `${slug} is private and ${slugOf(own)} is public, so the agent could publish private code`,
      `remove ${slug} from --with`,
    );
  }
  // macOS ignores the case of folder names.
  const folder = folderNameOf(other);
  const rival = [own, ...earlier].find((one) => folderNameOf(one).toLowerCase() === folder.toLowerCase());
  if (rival !== undefined)
    throw new GrantError(
      `${slugOf(rival)} and ${slug} would both be in the folder ../${folder}`,
      `remove ${slug} from --with`,
    );
}

/** Returns why a public repository must not get the submodule at this URL, or null if it may. */
export async function findSubmoduleProblem({ server, host }: ForgeRepository, url: string): Promise<string | null> {
  const [, owner, name] = /^\/([\w.-]+)\/([\w.-]+?)(?:\.git)?\/?$/.exec(url.slice(server.url.length)) ?? [];
  const isOnForge = url.toLowerCase().startsWith(server.url.toLowerCase()) && owner !== undefined && name !== undefined;
  const info = isOnForge ? await nullIfInaccessible(server.repository({ owner, name }).host.fetchInfo()) : null;
  if (info === null) return `${server.name} does not show that it is public, and this repository is public`;
  const isHidden = info.isPrivate || (info.needsSignIn === true && privacyOf(await host.fetchInfo()) === 0);
  return isHidden ? 'it is private, and this repository is public' : null;
}
