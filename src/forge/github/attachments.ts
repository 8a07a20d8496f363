import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import type { Fetch } from '../http.ts';
import type { GitHubSettings } from './api/settings.ts';
import type { RepositoryName } from './logins/login.ts';

/** An image pasted into an issue, pull request or comment. */
export interface AttachedImage {
  readonly bytes: Uint8Array;
  /** The file extension, such as `png`. */
  readonly extension: string;
}

const downloadTimeoutMs = 60_000;
const maxImageBytes = 5 * 1024 ** 2;
/** GitHub's size limit for attached files. */
const maxFileBytes = 25 * 1024 ** 2;
/**
 * The magic bytes of each image type, as Latin-1. A file name may have the wrong extension, and models reject a
 * mislabelled image.
 */
const imageSignatures = { png: /^\x89PNG/, jpeg: /^\xFF\xD8\xFF/, gif: /^GIF8/, webp: /^RIFF.{4}WEBP/s };

const renderedBodySchema = z.object({ body_html: z.string().nullish() });

/** Downloads an image from an issue or pull request. Returns null if the download fails or the image is too large. */
export async function downloadImage(
  octokit: Octokit,
  { serverUrl, fetch }: GitHubSettings,
  repository: RepositoryName,
  { id, issue }: { readonly id: string; readonly issue: number },
): Promise<AttachedImage | null> {
  const plainUrl = `${serverUrl}/user-attachments/assets/${id}`;
  const signedUrl = await findSignedUrl(octokit, repository, issue, id).catch(() => null);
  const fileUrl = signedUrl !== null && isGitHubUrl(signedUrl, serverUrl) ? signedUrl : plainUrl;
  const bytes = await download(fetch, fileUrl, maxImageBytes);
  const header = Buffer.from(bytes?.subarray(0, 12) ?? []).toString('latin1');
  const [type] = Object.entries(imageSignatures).find(([, pattern]) => pattern.test(header)) ?? [];
  return bytes === null || type === undefined ? null : { bytes, extension: type };
}

/**
 * Downloads an attached file, such as a log. Returns null on failure.
 *
 * The token is sent only for a private repository. In a public repository, an outsider could link to a private file and
 * have this PC download it.
 */
export async function downloadAttachment(
  { serverUrl, login, fetch }: GitHubSettings,
  repository: RepositoryName & { readonly isPrivate: boolean },
  fileUrl: string,
): Promise<Uint8Array | null> {
  if (!fileUrl.startsWith(`${serverUrl}/`)) return null;
  const token = repository.isPrivate ? await login.token(repository) : null;
  return download(fetch, fileUrl, maxFileBytes, token);
}

/**
 * Downloads a file. Returns null if the file is missing or too large. A redirect cannot leak the token to another
 * origin, because `fetch` drops it.
 */
async function download(
  fetch: Fetch,
  fileUrl: string,
  maxBytes: number,
  token: string | null = null,
): Promise<Uint8Array | null> {
  try {
    const headers = token === null ? {} : { authorization: `Bearer ${token}` };
    const response = await fetch(fileUrl, { headers, signal: AbortSignal.timeout(downloadTimeoutMs) });
    // Without access to a file, GitHub redirects to the login page.
    if (!response.ok || response.body === null || new URL(response.url).pathname === '/login') return null;
    const chunks: Uint8Array[] = [];
    let length = 0;
    for await (const chunk of response.body) {
      length += chunk.length;
      if (length > maxBytes) return null;
      chunks.push(chunk);
    }
    return Buffer.concat(chunks);
  } catch {
    return null;
  }
}

/**
 * Returns a signed URL for an image, taken from GitHub's rendered HTML. The URL is valid for a few minutes. In a
 * private repository, the plain URL works only in a logged-in browser.
 */
async function findSignedUrl(
  octokit: Octokit,
  { owner, name: repo }: RepositoryName,
  issue_number: number,
  id: string,
): Promise<string | null> {
  const params = { owner, repo, mediaType: { format: 'full' }, per_page: 100 };
  const { issues, pulls } = octokit.rest;
  const bodyFetchers = [
    async () => [(await issues.get({ owner, repo, issue_number, mediaType: params.mediaType })).data],
    () => octokit.paginate(issues.listComments, { ...params, issue_number }),
    () => octokit.paginate(pulls.listReviewComments, { ...params, pull_number: issue_number }),
    () => octokit.paginate(pulls.listReviews, { ...params, pull_number: issue_number }),
  ];
  for (const fetchBodies of bodyFetchers) {
    const html = (await fetchBodies())
      .map((item) => renderedBodySchema.safeParse(item).data?.body_html ?? '')
      .join('\n');
    const [, fileUrl] = new RegExp(`src="([^"]*${id}[^"]*)"`, 'i').exec(html) ?? [];
    if (fileUrl !== undefined) return fileUrl.replaceAll('&amp;', '&');
  }
  return null;
}

const isGitHubUrl = (fileUrl: string, serverUrl: string): boolean =>
  URL.canParse(fileUrl) &&
  (/^https:\/\/[\w.-]+\.githubusercontent\.com$/.test(new URL(fileUrl).origin) || fileUrl.startsWith(`${serverUrl}/`));
