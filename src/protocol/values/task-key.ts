import type { TaskKey } from './ids.ts';

/**
 * A parsed task key. Two tasks with the same key are the same work, so every peer must format keys identically. Only
 * this file knows the format.
 */
export type ParsedTaskKey =
  | { readonly type: 'prompt' }
  /** In this variant and the next, `repository` is `owner/name` in lower case. */
  | { readonly type: 'issue'; readonly repository: string; readonly number: number }
  | { readonly type: 'pull'; readonly repository: string; readonly number: number; readonly event: PullEvent };

/**
 * A pull request event that needs a follow-up task. For a review, `id` is the review's id. For failed checks or a
 * conflict, `id` is the head commit. For a recheck, it is the head commit and the start of the base branch's commit.
 */
export interface PullEvent {
  readonly kind: (typeof PullEventKinds)[number];
  readonly id: string;
}

const PullEventKinds = ['review', 'checks', 'conflict', 'recheck'] as const;

interface RepositoryName {
  readonly owner: string;
  readonly name: string;
}

export const promptKey = (uuid: string): TaskKey => `prompt:${uuid}` as TaskKey;

/** Builds a key such as `github:acme/widgets#7`. */
export const issueKey = ({ owner, name }: RepositoryName, number: number): TaskKey =>
  `github:${owner}/${name}#${number}`.toLowerCase() as TaskKey;

/** Builds a key such as `github:acme/widgets!12:checks:<head commit>`. */
export const pullKey = (repository: RepositoryName, number: number, { kind, id }: PullEvent): TaskKey =>
  `${pullKeyPrefix(repository, number)}${kind}:${id}`.toLowerCase() as TaskKey;

export const pullKeyPrefix = ({ owner, name }: RepositoryName, number: number): string =>
  `github:${owner}/${name}!${number}:`.toLowerCase();

/**
 * Inserts a timestamp into a follow-up key, so that the same event can start a new task:
 * `github:acme/widgets!12:1767225600000:checks:<head commit>`.
 */
export const addTimestampToKey = (key: TaskKey, at: number): TaskKey => key.replace(/!\d+:/, `$&${at}:`) as TaskKey;

/** Moves a key from one `owner/name` to another. Returns null if the key does not belong to `from`. */
export const replaceKeyRepository = (key: TaskKey, from: string, to: string): TaskKey | null =>
  issueOrPullKeyPattern.exec(key)?.[1] === from ? (key.replace(`:${from}`, `:${to}`) as TaskKey) : null;

const issueOrPullKeyPattern = /^github:([^#!]+)([#!])(\d+)(?::(?:\d+:)?([a-z]+):(.*))?$/;

/** Parses a task key. Returns null for an unknown format, which a newer issue-mesh version may have created. */
export function parseTaskKey(key: string): ParsedTaskKey | null {
  if (key.startsWith('prompt:')) return { type: 'prompt' };
  const [, repository = '', separator, digits, kindName, id = ''] = issueOrPullKeyPattern.exec(key) ?? [];
  const number = Number(digits);
  if (separator === '#') return { type: 'issue', repository, number };
  const kind = PullEventKinds.find((candidate) => candidate === kindName);
  return kind === undefined ? null : { type: 'pull', repository, number, event: { kind, id } };
}

/** Returns the issue that the key refers to, or null for other keys. */
export function parseIssueKey(key: string): Extract<ParsedTaskKey, { type: 'issue' }> | null {
  const parsed = parseTaskKey(key);
  return parsed?.type === 'issue' ? parsed : null;
}

/** Returns the pull request that a follow-up key refers to, or null for other keys. */
export function parsePullKey(key: string): Extract<ParsedTaskKey, { type: 'pull' }> | null {
  const parsed = parseTaskKey(key);
  return parsed?.type === 'pull' ? parsed : null;
}

/** A recheck runs the checks on the merge of a pull request, without an agent. It changes nothing on the forge. */
export const isRecheck = ({ key }: { readonly key: string }): boolean => parsePullKey(key)?.event.kind === 'recheck';

/** Returns the only head commit that a recheck may run. */
export const recheckedHeadOf = ({ key }: { readonly key: string }): string | undefined =>
  parsePullKey(key)?.event.id.split('-')[0];

export const extractPullKeyPrefix = (key: TaskKey): string => key.slice(0, key.indexOf(':', key.indexOf('!')) + 1);

/** Formats an issue or pull request key as GitHub does: `acme/widgets#7`. Returns null for other keys. */
export function formatTaskKey(key: string): string | null {
  const parsed = parseTaskKey(key);
  return parsed === null || parsed.type === 'prompt' ? null : `${parsed.repository}#${parsed.number}`;
}
