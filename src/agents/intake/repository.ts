import { homedir } from 'node:os';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { isFolder } from '../../base/files/inspect.ts';
import type { Environment } from '../../base/process-context.ts';
import { run } from '../../base/processes/run.ts';
import { cleanPastedText, parseReference, type Reference } from '../../base/user-input/reference.ts';
import { forgeAddress } from '../../forge/http/address.ts';
import { folderId } from '../../git/folder-id.ts';
import { formatRepository, type Repository } from '../../protocol/task/repository.ts';
import type { HostId } from '../../protocol/values/ids.ts';
import { RepositoryError } from './errors.ts';
import { expandGitUrl, gitRootOf, originUrlOf } from './local-repository.ts';

/**
 * Normalizes a repository name from the settings to its canonical text form. Unlike `parseRepository`, this runs no
 * subprocess.
 */
export function normalizeRepositoryName(text: string, env: Environment): string {
  const input = stripGitPlusPrefix(cleanPastedText(text)).replace(/^github:(?!\/\/)/, '');
  if (isPath(input)) return resolve(input.replace(/^~(?=\/|$)/, homedir()));
  const slug = input.replace(/\/$/, '');
  const repository = slugPattern.test(slug) ? toHostedRepository(...slug.split('/')) : null;
  if (repository !== null) return formatRepository(repository);
  const { host = null, owner, name } = parseForgeReference(input, env) ?? {};
  const isOnForge = host !== null && [true, false].some((isHttp) => isForgeHost(host, isHttp, env));
  return isOnForge ? `${owner}/${name}` : input;
}

/** The context in which the user's input is resolved. */
export interface InputContext {
  readonly cwd: string;
  /** Identifies this PC. A repository that is given as a local path is tied to it. */
  readonly host: HostId;
  /** The environment variables. GITHUB_SERVER_URL selects the GitHub server. */
  readonly env: Environment;
}

/** Matches `owner/name`. The owner may contain `_`, because enterprise-managed accounts end in `_<shortcode>`. */
const slugPattern = /^[A-Za-z0-9][\w-]{0,98}\/[A-Za-z0-9._-]{1,100}$/;
/** Matches a URL as browsers show it: `github.com/owner/name`. */
const schemelessUrlPattern = /^[\w-]+(?:\.[\w-]+)+(?::\d+)?\/[^/\s]+\/\S+$/;
/** Matches git's scp-like SSH syntax: `git@host:owner/name`. */
const scpUrlPattern = /^(?:[\w.-]+@)?(?<host>\w[\w.-]*):(?!\/\/|:)(?<path>\S+)$/;

/**
 * Parses `owner/name`, a URL of GitHub or any git server, or the path of a local repository. `a/b` means a repository
 * on GitHub, and `./a/b` a folder. Throws RepositoryError.
 */
export async function parseRepository(text: string, context: InputContext): Promise<Repository> {
  if (isPath(text.trim())) return repositoryFromPath(text.trim(), context);
  const input = stripGitPlusPrefix(cleanPastedText(text));
  if (slugPattern.test(input)) return toHostedRepository(...input.split('/')) ?? throwNotARepository(input);
  const url = input === '' || hasProtocol(input) ? input : stripCredentials(await expandGitUrl(input, context.cwd));
  if (hasProtocol(url)) return repositoryFromUrl(url, context);
  if (isPath(url)) return repositoryFromPath(url, context);
  const scp = scpUrlPattern.exec(url)?.groups;
  if (scp !== undefined) return repositoryFromServer(scp.host ?? '', scp.path ?? '', url, context);
  if (url !== '' && isFolder(resolve(context.cwd, url))) return repositoryFromPath(url, context);
  // The text is not an existing folder, so treat `owner/name/` as a GitHub name with a stray trailing slash.
  const slug = url.replace(/\/$/, '');
  if (slugPattern.test(slug)) return toHostedRepository(...slug.split('/')) ?? throwNotARepository(input);
  return schemelessUrlPattern.test(url) ? repositoryFromUrl(`https://${url}`, context) : throwNotARepository(input);
}

/** Strips the `git+` prefix that repository URLs have in `package.json`. */
const stripGitPlusPrefix = (text: string): string => text.replace(/^git\+(?=(?:https?|ssh):)/i, '');

const hasProtocol = (text: string): boolean => /^(?:https?|ssh|git|file):\/\//i.test(text);

const isPath = (text: string): boolean => /^(?:\.{1,2}(?:\/|$)|\/|~(?:\/|$))/.test(text);

function throwNotARepository(text: string): never {
  const fix = 'give owner/name, an https, ssh or git URL, or the path of a git repository';
  throw new RepositoryError('not-a-repository', `"${text.slice(0, 200)}" is not a repository: ${fix}`);
}

function toHostedRepository(owner = '', rawName = ''): Repository | null {
  const name = rawName.replace(/\.git$/, '');
  return slugPattern.test(`${owner}/${name}`) && !/^\.{1,2}$/.test(name) ? { type: 'github', owner, name } : null;
}

async function repositoryFromUrl(text: string, context: InputContext): Promise<Repository> {
  if (!URL.canParse(text)) return throwNotARepository(text);
  const url = new URL(text);
  if (url.protocol === 'file:')
    return url.host === '' ? repositoryFromPath(fileURLToPath(url), context) : throwNotARepository(text);
  const isHttp = url.protocol.startsWith('http');
  if (url.password !== '' || (isHttp && url.username !== '')) {
    const fix = 'leave it out, and set GITHUB_TOKEN, GITEA_TOKEN, a credential helper or an ssh key';
    throw new RepositoryError(
      'secret-in-url',
      `the URL of ${url.host} contains a login, which every peer would see: ${fix}`,
    );
  }
  // Keep the port for HTTP, where it identifies the server. Drop it for SSH, which uses another port on the same
  // server.
  return repositoryFromServer(isHttp ? url.host : url.hostname, url.pathname, text, context);
}

/** Recognizes GitHub by its host, so that its HTTP and ssh URLs yield the same repository. */
async function repositoryFromServer(
  host: string,
  path: string,
  text: string,
  { env }: InputContext,
): Promise<Repository> {
  const isHttp = /^https?:/i.test(text);
  const skipsAliasLookup = isHttp || isForgeHost(host.toLowerCase(), isHttp, env);
  const server = skipsAliasLookup ? host.toLowerCase() : await resolveSshAlias(host);
  // npm writes `github:owner/name`. Accept that shorthand unless `github` is an ssh alias for another host.
  const isNpmShorthand = server === 'github' && text.startsWith('github:');
  if (!isNpmShorthand && !isForgeHost(server, isHttp, env)) return { type: 'git', url: text };
  const { owner, name } = parseForgeReference(`https://${host}/${path.replace(/^\/+/, '')}`, env) ?? {};
  return toHostedRepository(owner ?? '', name ?? '') ?? throwNotARepository(text);
}

/**
 * Resolves a host alias from the ssh configuration. Users with several GitHub accounts define one alias per account.
 */
async function resolveSshAlias(alias: string): Promise<string> {
  // ssh would parse a leading `-` as an option.
  if (alias.startsWith('-')) return alias;
  const { stdout } = await run('ssh', ['-G', alias]);
  return /^hostname (\S+)$/m.exec(stdout)?.[1]?.toLowerCase() ?? alias;
}

/** A Gitea may be served below a path, such as `example.org/git`, which is not the name of an owner. */
function parseForgeReference(text: string, env: Environment): Reference | null {
  const { host = '', pathname = '/' } = URL.parse(forgeAddress(env).url) ?? {};
  return parseReference(text.replace(`${host}${pathname}/`, `${host}/`));
}

function isForgeHost(host: string, isHttp: boolean, env: Environment): boolean {
  const { url: serverUrl } = forgeAddress(env);
  if (!URL.canParse(serverUrl)) return false;
  const server = new URL(serverUrl);
  const forgeHosts = isHttp
    ? [server.host, `www.${server.host}`, `api.${server.host}`]
    : [server.hostname, `ssh.${server.hostname}`];
  return forgeHosts.includes(host);
}

async function repositoryFromPath(text: string, { cwd, host }: InputContext): Promise<Repository> {
  const folder = resolve(cwd, text.replace(/^~(?=\/|$)/, homedir()));
  if (!isFolder(folder))
    throw new RepositoryError(
      'not-a-repository',
      (formatOption) => `there is no folder ${folder}: check ${formatOption('repo')}`,
    );
  const path = await gitRootOf(folder);
  const id = folderId(path);
  return { type: 'path', path, host, ...(id !== null && { folder: id }) };
}

/** Returns the repository that the folder was cloned from. Throws RepositoryError. */
export async function readOriginRepository(folder: string, context: Omit<InputContext, 'cwd'>): Promise<Repository> {
  const cwd = await gitRootOf(folder);
  const origin = await originUrlOf(cwd);
  // In a remote's URL, git reads `a/b` as a folder, never as a repository on GitHub.
  const isLocal = slugPattern.test(origin) && isFolder(resolve(cwd, origin));
  return parseRepository(isLocal ? `./${origin}` : stripCredentials(origin), { ...context, cwd });
}

/** Strips credentials from a URL, because a tool may have put a token into the clone's origin. */
const stripCredentials = (url: string): string => url.replace(/^(https?:\/\/)[^/@]+@/i, '$1');

export interface IssueReference {
  readonly number: number;
  /** Null if only a number was given. */
  readonly repository: Extract<Repository, { type: 'github' }> | null;
}

/** Parses an issue number, `owner/name#7`, or an issue URL on the configured GitHub server. Throws RepositoryError. */
export function parseIssue(text: string, env: Environment, allowsPull = false): IssueReference {
  const {
    host = null,
    owner = null,
    name = null,
    number = null,
    isPull = false,
  } = parseForgeReference(text, env) ?? {};
  if (host !== null && !isForgeHost(host, true, env)) {
    const forge = forgeAddress(env);
    const fix = `only ${forge.url} is known here; set ${forge.urlVariable} for another`;
    throw new RepositoryError('not-an-issue', `${host} is not the ${forge.name} in use: ${fix}`);
  }
  if (number === null || (name !== null && owner === null)) return throwNotAnIssue(text.trim());
  if (isPull && !allowsPull) {
    throw new RepositoryError('not-an-issue', `${cleanPastedText(text)} is a pull request: give the URL of an issue`);
  }
  return { number, repository: owner === null || name === null ? null : { type: 'github', owner, name } };
}

function throwNotAnIssue(text: string): never {
  throw new RepositoryError(
    'not-an-issue',
    (formatOption) =>
      `"${text.slice(0, 200)}" is not an issue: give its number or URL, or say what to do with ${formatOption('prompt')}`,
  );
}
