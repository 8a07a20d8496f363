import { statSync } from 'node:fs';
import { homedir } from 'node:os';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { run } from '../../base/run.ts';
import { copied, referenceIn } from '../../base/typed/reference.ts';
import { folderId } from '../../git/folder-id.ts';
import { type Environment, gitHubSettings } from '../../github/api/settings.ts';
import { type Repository, repositoryText } from '../../protocol/record.ts';
import type { HostId } from '../../protocol/values/ids.ts';
import { RepositoryError } from './errors.ts';
import { expandedUrl, originUrlOf, rootOf } from './folder.ts';

/** A person's setting for a repository, found by its `owner/name` (in any case), URL or path; null if there is none. */
export function settingFor<Setting>(
  repository: Repository,
  settings: Readonly<Record<string, Setting>>,
): Setting | null {
  const name = repositoryText(repository);
  const isIt = (key: string): boolean =>
    key === name || (repository.type === 'github' && key.toLowerCase() === name.toLowerCase());
  return Object.entries(settings).find(([key]) => isIt(key))?.[1] ?? null;
}

/** The name of a repository in settings as `repositoryText` writes it. Asks no program, unlike `parseRepository`. */
export function repositoryNamed(text: string, env: Environment): string {
  const said = withoutGitPlus(copied(text)).replace(/^github:(?!\/\/)/, '');
  if (isPath(said)) return resolve(said.replace(/^~(?=\/|$)/, homedir()));
  const short = said.replace(/\/$/, '');
  const named = Slug.test(short) ? gitHubRepository(...short.split('/')) : null;
  if (named !== null) return repositoryText(named);
  const { host = null, owner, name } = referenceIn(said) ?? {};
  const isOnGitHub = host !== null && [true, false].some((isHttp) => isGitHub(host, isHttp, env));
  return isOnGitHub ? `${owner}/${name}` : said;
}

/** The context that a person's input refers to. */
export interface Here {
  readonly cwd: string;
  readonly host: HostId;
  /** GITHUB_SERVER_URL says which GitHub is meant. */
  readonly env: Environment;
}

/** Accounts that a company manages end in `_` and its short name. */
const Slug = /^[A-Za-z0-9][\w-]{0,98}\/[A-Za-z0-9._-]{1,100}$/;
/** An address as browsers show it: `github.com/owner/name`. */
const WithoutProtocol = /^[\w-]+(?:\.[\w-]+)+(?::\d+)?\/[^/\s]+\/\S+$/;
const ScpLike = /^(?:[\w.-]+@)?(?<host>\w[\w.-]*):(?!\/\/|:)(?<path>\S+)$/;

/**
 * Reads `owner/name`, a URL of GitHub or of any git server, or the path of a repository on this PC. `a/b` means a
 * repository on GitHub, `./a/b` a folder. Throws RepositoryError.
 */
export async function parseRepository(text: string, here: Here): Promise<Repository> {
  if (isPath(text.trim())) return pathRepository(text.trim(), here);
  const said = withoutGitPlus(copied(text));
  if (Slug.test(said)) return gitHubRepository(...said.split('/')) ?? notOne(said);
  const url = said === '' || hasProtocol(said) ? said : withoutLogin(await expandedUrl(said, here.cwd));
  if (hasProtocol(url)) return urlRepository(url, here);
  if (isPath(url)) return pathRepository(url, here);
  const scp = ScpLike.exec(url)?.groups;
  if (scp !== undefined) return onServer(scp.host ?? '', scp.path ?? '', url, here);
  if (url !== '' && isFolder(resolve(here.cwd, url))) return pathRepository(url, here);
  // People end names with a slash as they do with folders, and there is no such folder.
  const short = url.replace(/\/$/, '');
  if (Slug.test(short)) return gitHubRepository(...short.split('/')) ?? notOne(said);
  return WithoutProtocol.test(url) ? urlRepository(`https://${url}`, here) : notOne(said);
}

/** `package.json` puts `git+` before the URL. */
const withoutGitPlus = (text: string): string => text.replace(/^git\+(?=(?:https?|ssh):)/i, '');

const hasProtocol = (text: string): boolean => /^(?:https?|ssh|git|file):\/\//i.test(text);

const isPath = (text: string): boolean => /^(?:\.{1,2}(?:\/|$)|\/|~(?:\/|$))/.test(text);

function notOne(text: string): never {
  const fix = 'give owner/name, an https, ssh or git URL, or the path of a git repository';
  throw new RepositoryError('not-a-repository', `"${text.slice(0, 200)}" is not a repository: ${fix}`);
}

function gitHubRepository(owner = '', rest = ''): Repository | null {
  const name = rest.replace(/\.git$/, '');
  return Slug.test(`${owner}/${name}`) && !/^\.{1,2}$/.test(name) ? { type: 'github', owner, name } : null;
}

async function urlRepository(text: string, here: Here): Promise<Repository> {
  if (!URL.canParse(text)) return notOne(text);
  const url = new URL(text);
  if (url.protocol === 'file:') return url.host === '' ? pathRepository(fileURLToPath(url), here) : notOne(text);
  const isHttp = url.protocol.startsWith('http');
  if (url.password !== '' || (isHttp && url.username !== '')) {
    const fix = 'leave it out, and set GITHUB_TOKEN, a credential helper or an ssh key';
    throw new RepositoryError(
      'secret-in-url',
      `the URL of ${url.host} contains a login, which every peer would see: ${fix}`,
    );
  }
  // The port is part of an http server's identity. ssh uses another port of the same server.
  return onServer(isHttp ? url.host : url.hostname, url.pathname, text, here);
}

/** Recognizes GitHub by its host, so that its http and ssh URLs give the same repository. */
async function onServer(host: string, path: string, text: string, { env }: Here): Promise<Repository> {
  const isHttp = /^https?:/i.test(text);
  const isKnown = isHttp || isGitHub(host.toLowerCase(), isHttp, env);
  const server = isKnown ? host.toLowerCase() : await sshHost(host);
  // npm writes `github:owner/name`. It could also be a server that ssh knows by this name.
  const isShort = server === 'github' && text.startsWith('github:');
  if (!isShort && !isGitHub(server, isHttp, env)) return { type: 'git', url: text };
  const { owner, name } = referenceIn(`https://${host}/${path.replace(/^\/+/, '')}`) ?? {};
  return gitHubRepository(owner ?? '', name ?? '') ?? notOne(text);
}

/** People with several GitHub accounts define a host alias for each in their ssh configuration. */
async function sshHost(alias: string): Promise<string> {
  // ssh would read this as an option.
  if (alias.startsWith('-')) return alias;
  const { stdout } = await run('ssh', ['-G', alias]);
  return /^hostname (\S+)$/m.exec(stdout)?.[1]?.toLowerCase() ?? alias;
}

function isGitHub(host: string, isHttp: boolean, env: Environment): boolean {
  const { serverUrl } = gitHubSettings(env);
  if (!URL.canParse(serverUrl)) return false;
  const server = new URL(serverUrl);
  const known = isHttp
    ? [server.host, `www.${server.host}`, `api.${server.host}`]
    : [server.hostname, `ssh.${server.hostname}`];
  return known.includes(host);
}

async function pathRepository(text: string, { cwd, host }: Here): Promise<Repository> {
  const folder = resolve(cwd, text.replace(/^~(?=\/|$)/, homedir()));
  if (!isFolder(folder))
    throw new RepositoryError('not-a-repository', (nameOf) => `there is no folder ${folder}: check ${nameOf('repo')}`);
  const path = await rootOf(folder);
  const id = folderId(path);
  return { type: 'path', path, host, ...(id !== null && { folder: id }) };
}

/** The repository that the folder was cloned from. Throws RepositoryError. */
export async function originOf(folder: string, here: Omit<Here, 'cwd'>): Promise<Repository> {
  const cwd = await rootOf(folder);
  const origin = await originUrlOf(cwd);
  // In a remote's URL, git reads `a/b` as a folder, never as a repository on GitHub.
  const isLocal = Slug.test(origin) && isFolder(resolve(cwd, origin));
  return parseRepository(isLocal ? `./${origin}` : withoutLogin(origin), { ...here, cwd });
}

/** Removes the login from a URL, because a tool may have put a token into the clone's origin. */
const withoutLogin = (url: string): string => url.replace(/^(https?:\/\/)[^/@]+@/i, '$1');

function isFolder(path: string): boolean {
  try {
    return statSync(path).isDirectory();
  } catch {
    return false;
  }
}

export interface IssueReference {
  readonly number: number;
  /** Null if only a number was given. */
  readonly repository: Extract<Repository, { type: 'github' }> | null;
}

/** Reads the number of an issue, `owner/name#7`, or its address on the GitHub in use. Throws RepositoryError. */
export function parseIssue(text: string, env: Environment): IssueReference {
  const { host = null, owner = null, name = null, number = null, isPull = false } = referenceIn(text) ?? {};
  if (host !== null && !isGitHub(host, true, env)) {
    const fix = `only ${gitHubSettings(env).serverUrl} is known here; set GITHUB_SERVER_URL for another`;
    throw new RepositoryError('not-an-issue', `${host} is not the GitHub in use: ${fix}`);
  }
  if (number === null || (name !== null && owner === null)) return noIssue(text.trim());
  if (isPull) {
    throw new RepositoryError('not-an-issue', `${copied(text)} is a pull request: give the URL of an issue`);
  }
  return { number, repository: owner === null || name === null ? null : { type: 'github', owner, name } };
}

function noIssue(text: string): never {
  throw new RepositoryError(
    'not-an-issue',
    (nameOf) =>
      `"${text.slice(0, 200)}" is not an issue: give its number or URL, or say what to do with ${nameOf('prompt')}`,
  );
}
