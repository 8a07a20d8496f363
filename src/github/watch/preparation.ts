import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import { type WallMs, wallMs } from '../../protocol/values/ids.ts';
import type { Watch } from '../../protocol/watch.ts';
import { parsed, unlessMissing } from '../api/answers.ts';
import { ForgeError } from '../api/errors.ts';
import type { RepositoryName } from '../api/github.ts';
import { requireWriteAccess } from '../api/writers.ts';
import { autoMergeProblem } from '../follow-up/auto-merge.ts';
import { labelledIssues } from './backlog.ts';

export const defaultLabel = 'peer';

/** The watch that a person asks for. If the repository is already watched, absent settings keep their values. */
export interface WatchOptions extends RepositoryName {
  readonly label?: string;
  /** Logins of bots. */
  readonly bots?: readonly string[];
  readonly budgetUsd?: number;
  readonly base?: string;
  readonly autoMerge?: boolean;
  /** Whether the issues that have the label now are submitted, too. */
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
 * Checks that the repository can be watched with this PC's login, and creates the label if there is none. `watched` is
 * the current watch of that name. @throws ForgeError
 */
export async function prepareWatch(
  octokit: Octokit,
  { owner, name: repo, label = '', bots, budgetUsd, base, autoMerge, backlog = false }: WatchOptions,
  watched: Watch | null,
): Promise<{ readonly watch: Watch; readonly notes: string[] }> {
  const { rest } = octokit;
  const { data, headers } = await rest.repos.get({ owner, repo });
  const present = parsed(repositorySchema, data);
  // Another repository may have got the name of the watched one.
  const known = watched?.id === undefined || watched.id === present.id ? watched : null;
  const place = { owner: present.owner.login, name: present.name };
  const name = { owner: place.owner, repo: place.name };
  const title = `${place.owner}/${place.name}`;
  if (present.archived === true) throw refused(`${title} is archived`, 'nobody can change it');
  if (present.has_issues === false) throw refused(`${title} has no issues`, 'enable them in its settings');
  await requireWriteAccess(octokit, place);
  const wanted = label || known?.label || defaultLabel;
  const listed =
    bots === undefined ? (known?.bots ?? []) : await Promise.all(bots.map((login) => botOf(rest, login, place)));
  const isSame = known !== null && known.label.toLowerCase() === wanted.toLowerCase();
  if (base !== undefined && (await unlessMissing(rest.git.getRef({ ...name, ref: `heads/${base}` }))) === null)
    throw refused(`${title} has no branch ${base}`, 'check --base');
  const watch = {
    // Keeps what a newer version has added.
    ...known,
    ...(base !== undefined && { base }),
    ...(autoMerge !== undefined && { autoMerge }),
    ...place,
    id: present.id,
    label: wanted,
    bots: listed,
    budgetUsd: budgetUsd ?? known?.budgetUsd ?? null,
    // If the label is new, earlier events were not meant to start work.
    since: isSame ? known.since : timeOf(headers),
  };
  // This comes last, because it may create the label.
  const mergeProblem = autoMerge === true ? autoMergeProblem(data) : null;
  const notes = await labelNotes(rest, name, wanted);
  const earlier = isSame || backlog ? [] : await labelledIssues(octokit, watch);
  if (earlier.length > 0) notes.push(backlogNote(earlier.length));
  return { watch, notes: mergeProblem === null ? notes : [...notes, mergeProblem] };
}

function backlogNote(count: number): string {
  const [which, those] = count === 1 ? ['an open issue has', 'it'] : [`${count} open issues have`, 'them'];
  return `${which} the label already: the same command with --backlog starts work on ${those}`;
}

type Rest = Octokit['rest'];
type Name = { readonly owner: string; readonly repo: string };

/**
 * `@renovate` means `renovate[bot]`, the login of the app "renovate". GitHub refuses an app with the name of somebody
 * else's account, so both have the same owner.
 * `about` decides which login is used.
 */
async function botOf(rest: Rest, typed: string, about: RepositoryName): Promise<Watch['bots'][number]> {
  const login = typed.replace(/^@/, '');
  for (const username of [login, `${login}[bot]`]) {
    const found = await unlessMissing(rest.users.getByUsername({ username, request: { about } }));
    const account = found && parsed(accountSchema, found.data);
    if (account?.type === 'Bot') return { login: account.login, id: account.id };
  }
  throw refused(`GitHub has no bot ${login}`, 'people need no permission here, only write access to the repository');
}

async function labelNotes(rest: Rest, name: Name, label: string): Promise<string[]> {
  try {
    await rest.issues.getLabel({ ...name, name: label });
    return [];
  } catch (error) {
    if (!(error instanceof ForgeError) || error.code !== 'not-found') throw error;
  }
  try {
    await rest.issues.createLabel({ ...name, name: label, description: 'Starts work on an issue', color: '1d76db' });
    return [`created the label ${label}`];
  } catch (error) {
    if (!(error instanceof ForgeError) || (error.code !== 'forbidden' && error.code !== 'not-found')) throw error;
    return [`the repository has no label ${label}, and this login may not create it: create it on GitHub`];
  }
}

const refused = (what: string, fix: string): ForgeError => new ForgeError('invalid', what, fix, null);

/** GitHub's clock, from the headers of an answer. */
const timeOf = (headers: { readonly date?: string | undefined }): WallMs =>
  wallMs(Date.parse(headers.date ?? '') || Date.now());
