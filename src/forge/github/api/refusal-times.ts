/**
 * During an incident, GitHub answers 403 and 404 for things that exist, often several times in a row. Callers read these
 * answers as "absent" or "not allowed", and would then cancel work or ignore a reviewer. So a refusal counts only after
 * a minute in which the same request has never succeeded.
 */
import { setBounded } from '../../../protocol/values/set-bounded.ts';
import type { Answer, ApiRequest } from '../../http/api.ts';
import { isWrite } from '../../http/api.ts';
import { slugOf } from '../../names.ts';
import type { GitHubLogin } from './login.ts';

export const refusalConfirmationMs = 60_000;
const maxEntries = 2_000;

/** GitHub gives these refusals no code. If its wording changes, they only count a minute later. */
const lastingCausePattern = /is not a user|Upgrade to GitHub/;
/** An App's new token can get the first of these for a read, so they are certain only for a write. */
const deniedWritePattern = /Resource not accessible|\blocked\b|\barchived\b|refusing to allow|already running/i;

function hasKnownCause({ request, headers, data }: Answer): boolean {
  const text = JSON.stringify(data ?? '');
  return (
    headers.get('x-github-sso')?.startsWith('required') === true ||
    lastingCausePattern.test(text) ||
    (isWrite(request) && deniedWritePattern.test(text))
  );
}

/** The text of a write may change between two tries. That of a GraphQL query says what it asks for. */
const keyOf = (request: ApiRequest): string =>
  JSON.stringify([request.method, request.path, request.query, !isWrite(request) && request.body]);

const repositoryOf = ({ about }: ApiRequest): string => (about === undefined ? '' : slugOf(about).toLowerCase());

/** Remembers since when GitHub has refused each request of one login. */
export class RefusalTimes {
  readonly #refusedSince = new Map<string, number>();
  readonly #readableRepositories = new Map<string, true>();

  recordSuccess(request: ApiRequest): void {
    this.#refusedSince.delete(keyOf(request));
    setBounded(this.#readableRepositories, repositoryOf(request), true, maxEntries);
  }

  /** Records a 403 or 404, and returns whether it counts. It does at once if the login has never seen the repository. */
  confirm(answer: Answer, now: number): boolean {
    const { request } = answer;
    if (hasKnownCause(answer) || !this.#readableRepositories.has(repositoryOf(request))) return true;
    const since = Math.min(now, this.#refusedSince.get(keyOf(request)) ?? now);
    setBounded(this.#refusedSince, keyOf(request), since, maxEntries);
    return now - since >= refusalConfirmationMs;
  }
}

const timesByLogin = new WeakMap<GitHubLogin, RefusalTimes>();

export function refusalTimesOf(login: GitHubLogin): RefusalTimes {
  return timesByLogin.getOrInsertComputed(login, () => new RefusalTimes());
}
