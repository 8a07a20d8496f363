import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { requiresByName, requiresOf } from '../../agents/intake/classify/requires.ts';
import { RepositoryError } from '../../agents/intake/errors.ts';
import type { Place, Sight } from '../../agents/intake/place.ts';
import { originOf, parseIssue, parseRepository, settingFor } from '../../agents/intake/repository.ts';
import { printable } from '../../base/console-text.ts';
import { usageError } from '../../base/exit.ts';
import { clip } from '../../base/lines.ts';
import type { OptionText } from '../../base/option-text.ts';
import type { ProcessContext } from '../../base/process-context.ts';
import { referenceIn } from '../../base/typed/reference.ts';
import { gitHubSettings } from '../../github/api/settings.ts';
import type { FoundIssue } from '../../github/blocked/blockers.ts';
import type { IssueSnapshot } from '../../github/issues.ts';
import { withoutInvisible } from '../../github/text/invisible.ts';
import { ControlError } from '../../peer/control/errors.ts';
import { locateHome } from '../../peer/home/home.ts';
import { type Draft, type Repository, repositoryText } from '../../protocol/record.ts';
import type { HostId } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import type { Priority } from '../../protocol/values/names.ts';
import { promptKey } from '../../protocol/values/task-key.ts';
import { configFor } from '../config.ts';

/** What a person can say about a task. */
export interface TaskOptions {
  readonly repo?: string;
  readonly requires?: readonly string[];
  readonly priority: Priority;
  readonly base?: string;
  readonly verify?: string;
  readonly allowWorkflows?: boolean;
  readonly model?: string;
  readonly allComments?: boolean;
  /** For the pull request. */
  readonly label?: readonly string[];
  readonly path?: string;
  readonly budgetUsd?: number;
  /** In milliseconds. */
  readonly timeout?: number;
  readonly again?: boolean;
}

/** What a request refers to. Relative paths start at `cwd`. */
type Surroundings = Pick<ProcessContext, 'env' | 'cwd'>;

/** Where the request comes from. */
export interface RequestOrigin extends Surroundings {
  /** Tells the person something that does not prevent the submission. */
  readonly note: (text: OptionText) => void;
}

export const defaultWallMs = 60 * 60_000;
export const defaultIdleMs = 10 * 60_000;
const titleLength = 100;
/** Each costs two questions to GitHub. */
const mostPlaces = 5;

/** The work that a person asks for. An issue has not been fetched yet. */
export type Wanted = (
  | { readonly type: 'prompt'; readonly prompt: string; readonly repository: Repository }
  | { readonly type: 'issue'; readonly number: number; readonly repository: GitHubRepository }
) & {
  /** What the address of the repository may mean, if it is that of a folder: a branch's name can contain slashes. */
  readonly places?: readonly Pick<Place, 'base' | 'path'>[];
};

type GitHubRepository = Extract<Repository, { type: 'github' }>;

export async function wantedPrompt(context: Surroundings, prompt: string, flags: TaskOptions): Promise<Wanted> {
  checkPrompt(prompt);
  const repository = await repositoryOf(context, flags, {
    'not-a-repository': (nameOf) =>
      `a prompt needs a repository: go to your clone, or add ${nameOf('repo')} OWNER/NAME`,
    'no-origin': (nameOf) =>
      `this repository has no remote named origin: add ${nameOf('repo')} . to use the repository on this PC, or ${nameOf('repo')} OWNER/NAME`,
  });
  return { type: 'prompt', prompt, repository, ...placesIn(flags) };
}

export async function wantedIssue(context: Surroundings, text: string, flags: TaskOptions): Promise<Wanted> {
  const { number, repository: named } = parseIssue(text, context.env);
  if (named !== null && flags.repo === undefined) return { type: 'issue', number, repository: named };
  const { serverUrl } = gitHubSettings(context.env);
  const needed = `issue ${number} needs a repository on ${serverUrl}`;
  const noClone: OptionText = (nameOf) => `${needed}: go to your clone, or add ${nameOf('repo')} OWNER/NAME`;
  const repository = await repositoryOf(context, flags, { 'not-a-repository': noClone, 'no-origin': noClone });
  if (repository.type !== 'github')
    throw new RepositoryError(
      'not-an-issue',
      (nameOf) => `${needed}, and ${repositoryText(repository)} is not there: give ${nameOf('repo')} OWNER/NAME`,
    );
  if (named !== null && slugOf(named) !== slugOf(repository)) {
    const what = `the issue is in ${slugOf(named)}`;
    throw new RepositoryError(
      'not-an-issue',
      (nameOf) => `${what}, but ${nameOf('repo')} is ${slugOf(repository)}: omit ${nameOf('repo')}`,
    );
  }
  return { type: 'issue', number, repository, ...placesIn(flags) };
}

/** `https://github.com/acme/widgets/tree/develop/web` names the branch `develop` and the folder `web`. Flags win. */
function placesIn({ repo = '', base, path }: TaskOptions): Pick<Wanted, 'places'> {
  const parts = base === undefined && path === undefined ? (referenceIn(repo)?.tree?.split('/') ?? []) : [];
  if (parts.length === 0) return {};
  const places = parts.map((_, index) => ({
    base: parts.slice(0, index + 1).join('/'),
    path: parts.slice(index + 1).join('/') || null,
  }));
  return { places: places.slice(0, mostPlaces) };
}

/** Answers questions about a submission. A command asks the running peer, which asks GitHub and its own tasks. */
export interface Sources {
  issue(repository: IssueSnapshot['repository'], number: number, allComments: boolean): Promise<FoundIssue>;
  place(place: Place): Promise<Sight>;
  /** Whether there is, or was, a task for the issue: `acme/widgets#7`. */
  isKnown(issue: string): Promise<boolean>;
  /** Whether no other peer is known. Another one might have a token or key for the repository. */
  isAlone(): Promise<boolean>;
}

/**
 * Makes the task that a person wants, and checks that it can be done.
 * @throws CliError, RepositoryError, ForgeError
 */
export async function checkedDraft(
  context: RequestOrigin,
  flags: TaskOptions,
  wanted: Wanted,
  sources: Sources,
): Promise<Draft> {
  const what =
    wanted.type === 'prompt' ? ofPrompt(wanted) : ofIssue(context, await foundIssue(context, flags, wanted, sources));
  const draft = await draftOf(context, flags, what);
  const [first = draft, ...others] = (wanted.places ?? []).map((place) => ({ ...draft, ...place }));
  return firstThere(context, first, others, sources);
}

/** A running peer that was asked says the same as `forge`. */
const isMissing = (error: unknown): boolean =>
  (error instanceof RepositoryError && error.code === 'not-there') ||
  (error instanceof ControlError && error.code === 'forge');

/** The first draft whose branch and folder exist. @throws RepositoryError about the first one if there is none. */
async function firstThere(
  context: RequestOrigin,
  draft: Draft,
  others: readonly Draft[],
  sources: Sources,
): Promise<Draft> {
  try {
    await checkRepository(context, draft, sources);
    return draft;
  } catch (error) {
    const [next, ...rest] = others;
    if (next === undefined || !isMissing(error)) throw error;
    return firstThere(context, next, rest, sources).catch(() => Promise.reject(error));
  }
}

/**
 * The issue, which must be open. If a closed one already has a task, the submission continues and reports how that
 * task ended.
 */
async function foundIssue(
  { note }: RequestOrigin,
  { again, allComments }: TaskOptions,
  { repository, number }: Extract<Wanted, { type: 'issue' }>,
  sources: Sources,
): Promise<IssueSnapshot> {
  const issue = await sources.issue(repository, number, allComments === true);
  const name = `${issue.repository.owner}/${issue.repository.name}#${number}`;
  if (issue.state === 'open' || again === true || (await sources.isKnown(name))) {
    const { blockedBy = [], solvedBy = [] } = issue;
    if (blockedBy.length > 0)
      note(() => `issue #${number} is blocked by ${blockedBy.join(', ')}, but the work starts anyway`);
    // Of its own pull requests, the mesh tells in its answer.
    if (solvedBy.length > 0 && !(await sources.isKnown(name)))
      note(() => `${solvedBy.join(', ')} would close issue #${number} already, but the work starts anyway`);
    return issue;
  }
  throw new RepositoryError(
    'closed-issue',
    (nameOf) => `${name} is closed: add ${nameOf('again')} to work on it anyway`,
  );
}

/**
 * A missing repository, branch or folder would make every attempt fail. If this cannot be checked now, prints a note
 * and leaves it to the attempts.
 */
async function checkRepository({ note }: RequestOrigin, draft: Draft, sources: Sources): Promise<void> {
  // The issue was just fetched, so its repository exists.
  if (draft.source.type === 'issue' && draft.base === null && draft.path === null) return;
  const sight = await sources.place(draft);
  if (sight.type === 'there') return;
  const reason = printable(sight.reason);
  if (sight.type === 'unasked') return note(() => `could not check the repository: ${reason}`);
  if (await sources.isAlone()) throw usageError(reason);
  note(() => `${reason}; submitting it anyway, because another peer may have access`);
}

/** Makes the task to submit. */
export async function draftOf(
  { env, note }: RequestOrigin,
  flags: TaskOptions,
  { labels, ...what }: What,
): Promise<Draft> {
  const config = await configFor(env, locateHome(env));
  const requires =
    flags.requires === undefined
      ? requiresOf({ title: what.title, text: what.prompt, labels })
      : requiresByName(flags.requires);
  const pullLabels = flags.label ?? config.labels ?? [];
  return {
    ...what,
    ...(pullLabels.length > 0 && { labels: [...pullLabels] }),
    ...(flags.model !== undefined && { model: flags.model }),
    base: flags.base ?? null,
    path: flags.path ?? null,
    verify: flags.verify ?? null,
    allowWorkflows: flags.allowWorkflows ?? settingFor(what.repository, config.allowWorkflows ?? {}) ?? false,
    requires: await withSpecialist(requires, locateHome(env).folder, (text) => note(() => text)),
    priority: flags.priority,
    limits: { wallMs: flags.timeout ?? defaultWallMs, idleMs: defaultIdleMs, budgetUsd: flags.budgetUsd ?? null },
  };
}

type What = Pick<Draft, 'key' | 'title' | 'prompt' | 'source' | 'repository' | 'branch'> & {
  readonly labels: readonly string[];
};

/** It contains the issue's text, so all workers see the same text. */
export function ofIssue({ note }: RequestOrigin, issue: IssueSnapshot): What {
  if (issue.truncated) note(() => `issue #${issue.number} is too long, so a part of it is omitted`);
  if (issue.strangers > 0) note(strangersNote(issue));
  const { key, title, number, url, author, labels, branch } = issue;
  return {
    ...(branch !== undefined && { branch }),
    key,
    title,
    prompt: issue.text,
    source: { type: 'issue', number, url, author, labels: [...labels] },
    repository: { type: 'github', ...issue.repository },
    labels,
  };
}

const strangersNote =
  ({ number, strangers }: IssueSnapshot): OptionText =>
  (nameOf) =>
    `issue #${number}: ${strangers === 1 ? '1 comment is' : `${strangers} comments are`} left out, by people without write access: add ${nameOf('allComments')} to include them`;

export const ofPrompt = ({ prompt, repository }: Pick<Draft, 'prompt' | 'repository'>): What => ({
  key: promptKey(randomUUID()),
  title: titleOf(prompt),
  prompt,
  source: { type: 'prompt' },
  repository,
  labels: [],
});

const slugOf = ({ owner, name }: GitHubRepository): string => `${owner}/${name}`.toLowerCase();

/** The peer that receives the draft replaces this with its own id. */
const unassigned = 'unassigned' as HostId;

/** `texts` replace those of a RepositoryError if neither the request nor the current folder names a repository. */
export async function repositoryOf(
  { cwd, env }: Surroundings,
  { repo }: { readonly repo?: string | undefined },
  texts: Partial<Record<RepositoryError['code'], OptionText>>,
): Promise<Repository> {
  const here = { cwd, env, host: unassigned };
  if (repo !== undefined) return parseRepository(repo, here);
  try {
    return await originOf(cwd, here);
  } catch (error) {
    const text = error instanceof RepositoryError ? texts[error.code] : undefined;
    throw error instanceof RepositoryError && text !== undefined ? new RepositoryError(error.code, text) : error;
  }
}

function checkPrompt(prompt: string): void {
  if (prompt.trim() === '') throw usageError('the prompt is empty: say what to do');
  if (Buffer.byteLength(prompt) > Limits.prompt) {
    throw usageError(`the prompt is longer than ${Limits.prompt / 1_024} KiB: shorten it`);
  }
}

/** What editors for notes put above a text: lines such as `title: …` between two `---`. */
const frontMatter = /^\s*---\n[\w-]+:.*\n(?:(?:[\w-]+:|[ \t-]).*\n)*---(?:\n|$)/;
/** GitHub's templates for issues explain themselves in these. */
const htmlComment = /<!--(?:(?!<!--)[\s\S])*?-->/g;

/** The first line with a word, without Markdown's mark of a heading or list, and short enough for a commit's subject. */
function titleOf(prompt: string): string {
  const text = prompt
    .replace(frontMatter, (front) => /^title:(.*\n)/m.exec(front)?.[1] ?? '')
    .replaceAll(htmlComment, '');
  const line = /^.*[\p{L}\p{N}].*$/mu.exec(text)?.[0] ?? '';
  const words = withoutInvisible(stripVTControlCharacters(line))
    .replace(/^(\s*#{1,6}\s.*\S)\s+#+\s*$/, '$1')
    .replace(/^\s*(?:(?:#{1,6}|[-*+>•]|\d+[.)]|\[[ xX]\])\s+)*/, '')
    .replace(/^(\*\*|["'])((?:(?!\1).)+)\1\s*$/, '$2');
  return clip(words.trim(), titleLength) || 'untitled';
}

/** Most people have no specialist of their own, and the parser for one is slow to load. */
async function withSpecialist(requires: Draft['requires'], home: string, note: (text: string) => void) {
  if (!existsSync(join(home, 'agents'))) return requires;
  const { withOwnSpecialist } = await import('../../agents/specialists/catalogue.ts');
  return withOwnSpecialist(requires, home, note);
}
