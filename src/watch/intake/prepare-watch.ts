import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import { ForgeError } from '../../forge/errors.ts';
import type { RepositoryName } from '../../forge/github/api/github.ts';
import { nullIfNotFound, parseResponse } from '../../forge/github/api/responses.ts';
import { requireWriteAccess } from '../../forge/github/api/writers.ts';
import { findAutoMergeProblem } from '../../forge/github/pulls/auto-merge.ts';
import { type WallMs, wallMs } from '../../protocol/values/ids.ts';
import type { Watch } from '../../protocol/watch.ts';
import { listLabelledIssues } from './backlog.ts';

export const defaultLabel = 'peer';

/** A user's request to watch a repository. If it is already watched, omitted settings keep their current values. */
export interface WatchOptions extends RepositoryName {
  readonly label?: string;
  /** Logins of the bots that may start work. */
  readonly bots?: readonly string[];
  readonly budgetUsd?: number;
  /** Base branch for pull requests. */
  readonly base?: string;
  readonly autoMerge?: boolean;
  /** Whether to also submit the issues that already have the label. */
  readonly backlog?: boolean;
}

const repositorySchema = z.object({
  id: z.int(),
  name: z.string(),
  owner: z.object({ login: z.string() }),
  has_issues: z.boolean().optional(),
  archived: z.boolean().optional(),
});

const accountSchema = z.object({ login: z.string(), id: z.int(), type: z.string() });

/**
 * Validates a watch request, and returns the watch and notices for the user. Creates the label on GitHub if it is
 * missing. `watchWithSameName` is the stored watch for this repository name, if any.
 *
 * @throws ForgeError
 */
export async function prepareWatch(
  octokit: Octokit,
  { owner, name: repo, label = '', bots, budgetUsd, base, autoMerge, backlog = false }: WatchOptions,
  watchWithSameName: Watch | null,
): Promise<{ readonly watch: Watch; readonly notes: string[] }> {
  const { rest } = octokit;
  const { data, headers } = await rest.repos.get({ owner, repo });
  const repository = parseResponse(repositorySchema, data);
  // Ignore the existing watch if another repository has taken over its name.
  const existingWatch =
    watchWithSameName?.id === undefined || watchWithSameName.id === repository.id ? watchWithSameName : null;
  const canonicalName = { owner: repository.owner.login, name: repository.name };
  const repoParams = { owner: canonicalName.owner, repo: canonicalName.name };
  const slug = `${canonicalName.owner}/${canonicalName.name}`;
  if (repository.archived === true) throw invalidError(`${slug} is archived`, 'nobody can change it');
  if (repository.has_issues === false) throw invalidError(`${slug} has no issues`, 'enable them in its settings');
  await requireWriteAccess(octokit, canonicalName);
  const effectiveLabel = label || existingWatch?.label || defaultLabel;
  const allowedBots =
    bots === undefined
      ? (existingWatch?.bots ?? [])
      : await Promise.all(bots.map((login) => resolveBot(rest, login, canonicalName)));
  const isSameLabel = existingWatch !== null && existingWatch.label.toLowerCase() === effectiveLabel.toLowerCase();
  if (base !== undefined && (await nullIfNotFound(rest.git.getRef({ ...repoParams, ref: `heads/${base}` }))) === null)
    throw invalidError(`${slug} has no branch ${base}`, 'check --base');
  const watch = {
    // Preserve unknown fields, which a newer version of issue-mesh may have written.
    ...existingWatch,
    ...(base !== undefined && { base }),
    ...(autoMerge !== undefined && { autoMerge }),
    ...canonicalName,
    id: repository.id,
    label: effectiveLabel,
    bots: allowedBots,
    budgetUsd: budgetUsd ?? existingWatch?.budgetUsd ?? null,
    // If the label changed, ignore earlier events: adding the new label was not yet a request to start work.
    since: isSameLabel ? existingWatch.since : serverTimeOf(headers),
  };
  // Keep all validation above this point, because `ensureLabel` may change the repository.
  const mergeProblem = autoMerge === true ? findAutoMergeProblem(data) : null;
  const notes = await ensureLabel(rest, repoParams, effectiveLabel);
  const backlogIssues = isSameLabel || backlog ? [] : await listLabelledIssues(octokit, watch);
  if (backlogIssues.length > 0) notes.push(formatBacklogNotice(backlogIssues.length));
  return { watch, notes: mergeProblem === null ? notes : [...notes, mergeProblem] };
}

function formatBacklogNotice(count: number): string {
  const [subject, pronoun] = count === 1 ? ['an open issue has', 'it'] : [`${count} open issues have`, 'them'];
  return `${subject} the label already: the same command with --backlog starts work on ${pronoun}`;
}

type RestApi = Octokit['rest'];
type RepoParams = { readonly owner: string; readonly repo: string };

/**
 * Resolves a bot name to its account, using the credentials for `repository`. `@renovate` also matches `renovate[bot]`,
 * the login of the GitHub App. An app cannot impersonate a user this way, because GitHub does not let an app take the
 * name of someone else's account.
 */
async function resolveBot(rest: RestApi, input: string, repository: RepositoryName): Promise<Watch['bots'][number]> {
  const login = input.replace(/^@/, '');
  for (const username of [login, `${login}[bot]`]) {
    const response = await nullIfNotFound(rest.users.getByUsername({ username, request: { about: repository } }));
    const account = response && parseResponse(accountSchema, response.data);
    if (account?.type === 'Bot') return { login: account.login, id: account.id };
  }
  throw invalidError(
    `GitHub has no bot ${login}`,
    'people need no permission here, only write access to the repository',
  );
}

/** Creates the label if it is missing. Returns notices for the user. */
async function ensureLabel(rest: RestApi, repoParams: RepoParams, label: string): Promise<string[]> {
  try {
    await rest.issues.getLabel({ ...repoParams, name: label });
    return [];
  } catch (error) {
    if (!(error instanceof ForgeError) || error.code !== 'not-found') throw error;
  }
  try {
    await rest.issues.createLabel({
      ...repoParams,
      name: label,
      description: 'Starts work on an issue',
      color: '1d76db',
    });
    return [`created the label ${label}`];
  } catch (error) {
    if (!(error instanceof ForgeError) || (error.code !== 'forbidden' && error.code !== 'not-found')) throw error;
    return [`the repository has no label ${label}, and this login may not create it: create it on GitHub`];
  }
}

const invalidError = (message: string, fix: string): ForgeError => new ForgeError('invalid', message, fix, null);

/** Returns GitHub's time from the `Date` response header, or the local time as a fallback. */
const serverTimeOf = (headers: { readonly date?: string | undefined }): WallMs =>
  wallMs(Date.parse(headers.date ?? '') || Date.now());
