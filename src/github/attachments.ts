import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import type { Fetch } from './api/proxy.ts';
import type { GitHubSettings } from './api/settings.ts';
import type { RepositoryName } from './logins/login.ts';

/** A picture that somebody has pasted into a text on GitHub. */
export interface Picture {
  readonly bytes: Uint8Array;
  /** For the name of its file, such as `png`. */
  readonly type: string;
}

const loadMs = 60_000;
const mostPictureBytes = 5 * 1024 ** 2;
/** GitHub takes no larger ones. */
const mostFileBytes = 25 * 1024 ** 2;
/** How files of each type begin, in Latin-1. A name may lie about the type, and models refuse such a picture. */
const beginnings = { png: /^\x89PNG/, jpeg: /^\xFF\xD8\xFF/, gif: /^GIF8/, webp: /^RIFF.{4}WEBP/s };

const textSchema = z.object({ body_html: z.string().nullish() });

/** Loads a picture of an issue or pull request. Null if that is not possible, or if it is too large. */
export async function loadPicture(
  octokit: Octokit,
  { serverUrl, fetch }: GitHubSettings,
  repository: RepositoryName,
  { id, issue }: { readonly id: string; readonly issue: number },
): Promise<Picture | null> {
  const plain = `${serverUrl}/user-attachments/assets/${id}`;
  const signed = await signedAddress(octokit, repository, issue, id).catch(() => null);
  const address = signed !== null && isFromGitHub(signed, serverUrl) ? signed : plain;
  const bytes = await download(fetch, address, mostPictureBytes);
  const beginning = Buffer.from(bytes?.subarray(0, 12) ?? []).toString('latin1');
  const [type] = Object.entries(beginnings).find(([, pattern]) => pattern.test(beginning)) ?? [];
  return bytes === null || type === undefined ? null : { bytes, type };
}

/**
 * Loads a file that is attached to a text of a repository, such as a log. Null if that is not possible. The login is used
 * only if the repository is private: elsewhere, strangers could name a file that only this login may read.
 */
export async function loadFile(
  { serverUrl, login, fetch }: GitHubSettings,
  repository: RepositoryName & { readonly isPrivate: boolean },
  address: string,
): Promise<Uint8Array | null> {
  if (!address.startsWith(`${serverUrl}/`)) return null;
  const token = repository.isPrivate ? await login.token(repository) : null;
  return download(fetch, address, mostFileBytes, token);
}

/** Null if there is no such file, or if it is too large. `fetch` sends the token to no other server. */
async function download(
  fetch: Fetch,
  address: string,
  mostBytes: number,
  token: string | null = null,
): Promise<Uint8Array | null> {
  try {
    const headers = token === null ? {} : { authorization: `Bearer ${token}` };
    const answer = await fetch(address, { headers, signal: AbortSignal.timeout(loadMs) });
    // Without access to a file, GitHub redirects to the login page.
    if (!answer.ok || answer.body === null || new URL(answer.url).pathname === '/login') return null;
    const chunks: Uint8Array[] = [];
    let length = 0;
    for await (const chunk of answer.body) {
      length += chunk.length;
      if (length > mostBytes) return null;
      chunks.push(chunk);
    }
    return Buffer.concat(chunks);
  } catch {
    return null;
  }
}

/**
 * In a private repository, a picture's address works only in a browser that is logged in. GitHub's HTML of the text
 * contains another address, which works for some minutes.
 */
async function signedAddress(
  octokit: Octokit,
  { owner, name: repo }: RepositoryName,
  issue_number: number,
  id: string,
): Promise<string | null> {
  const where = { owner, repo, mediaType: { format: 'full' }, per_page: 100 };
  const { issues, pulls } = octokit.rest;
  const places = [
    async () => [(await issues.get({ owner, repo, issue_number, mediaType: where.mediaType })).data],
    () => octokit.paginate(issues.listComments, { ...where, issue_number }),
    () => octokit.paginate(pulls.listReviewComments, { ...where, pull_number: issue_number }),
    () => octokit.paginate(pulls.listReviews, { ...where, pull_number: issue_number }),
  ];
  for (const texts of places) {
    const html = (await texts()).map((one) => textSchema.safeParse(one).data?.body_html ?? '').join('\n');
    const [, address] = new RegExp(`src="([^"]*${id}[^"]*)"`, 'i').exec(html) ?? [];
    if (address !== undefined) return address.replaceAll('&amp;', '&');
  }
  return null;
}

const isFromGitHub = (address: string, serverUrl: string): boolean =>
  URL.canParse(address) &&
  (/^https:\/\/[\w.-]+\.githubusercontent\.com$/.test(new URL(address).origin) || address.startsWith(`${serverUrl}/`));
