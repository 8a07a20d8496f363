import { git } from '../git/repository.ts';
import type { Description } from './description.ts';
import type { IssueEventState, ReactionState } from './discussion.ts';
import { fill, fillList } from './fill.ts';
import type { FakeToken, Permission } from './given.ts';
import type { Entry, IssueState, PullState, RepositoryState } from './model.ts';
import { nodeIdOf } from './model.ts';

type Json = Readonly<Record<string, unknown>>;

const eventFields = ({ id, event, by, at, label, commit }: IssueEventState): Json => ({
  id,
  commit_id: commit ?? null,
  event,
  actor: accountOf(by),
  created_at: at,
  ...(label !== null && { label: { name: label, color: 'ededed' } }),
});

/** An account: its id depends only on its name. */
export const accountOf = (login: string): Json => ({
  login,
  id: [...login].reduce((sum, letter) => (sum * 31 + letter.charCodeAt(0)) % 1_000_003, 7),
  type: login.endsWith('[bot]') || login === 'Copilot' ? 'Bot' : 'User',
});

export const issueIdOf = ({ id }: RepositoryState, number: number): number => id * 100_000 + number;

/** The JSON that the API returns for the contents of a repository. */
export class Shapes {
  readonly description: Description;
  readonly #apiUrl: string;
  readonly #serverUrl: string;

  constructor(description: Description, apiUrl: string, serverUrl: string) {
    this.description = description;
    this.#apiUrl = apiUrl;
    this.#serverUrl = serverUrl;
  }

  viewer({ login }: FakeToken): Json {
    return fill(this.description, 'public-user', { login, type: 'User' });
  }

  /** `rights` is null if there is no login. */
  repository(repository: RepositoryState, rights: FakeToken['rights'] | null): Json {
    const push = rights === 'write';
    return fill(this.description, 'full-repository', {
      ...this.#repositoryFields(repository),
      allow_merge_commit: true,
      allow_squash_merge: true,
      allow_rebase_merge: true,
      ...repository.settings,
      ...(repository.forkOf !== null && { fork: true, parent: { full_name: repository.forkOf } }),
      ...(rights === null ? {} : { permissions: { admin: false, maintain: false, push, triage: push, pull: true } }),
    });
  }

  /** Browsers get the pictures of a private repository from an address that works only for some minutes. */
  render(markdown: string): string {
    return markdown.replaceAll(
      /!\[.*?\]\(.*?\/assets\/([\w-]+)\)/g,
      `<img src="${this.#serverUrl}/signed/$1?jwt=1&amp;x=2">`,
    );
  }

  issue(repository: RepositoryState, issue: IssueState): Json {
    const url = `${this.#api(repository)}/issues/${issue.number}`;
    return fill(this.description, 'issue', {
      id: issueIdOf(repository, issue.number),
      number: issue.number,
      title: issue.title,
      body: issue.body,
      body_html: this.render(issue.body ?? ''),
      state: issue.state,
      user: accountOf(issue.author),
      labels: issue.labels.map((name) => ({ name })),
      comments: issue.comments.length,
      url,
      comments_url: `${url}/comments`,
      repository_url: this.#api(repository),
      html_url: `${this.#html(repository)}/issues/${issue.number}`,
      closed_at: issue.state === 'open' ? null : '2026-01-02T00:00:00Z',
      ...(issue.parent !== undefined && { parent_issue_url: `${this.#api(repository)}/issues/${issue.parent}` }),
      ...(issue.parentUrl !== undefined && { parent_issue_url: issue.parentUrl }),
      issue_dependencies_summary: dependenciesOf(repository, issue),
      sub_issues_summary: {
        total: repository.issues.filter(({ parent }) => parent === issue.number).length,
        completed: 0,
        percent_completed: 0,
      },
    });
  }

  /** Pull requests are also issues. */
  pullAsIssue(repository: RepositoryState, pull: PullState): Json {
    const state = pull.state === 'open' ? 'open' : 'closed';
    const issue = this.issue(repository, { ...pull, state, labels: [], comments: [], edits: [], renames: [] });
    const url = `${this.#html(repository)}/pull/${pull.number}`;
    const links = { url: `${this.#api(repository)}/pulls/${pull.number}`, html_url: url };
    return { ...issue, html_url: url, pull_request: { ...links, diff_url: `${url}.diff`, patch_url: `${url}.patch` } };
  }

  comment(repository: RepositoryState, issue: IssueState, comment: IssueState['comments'][number]): Json {
    const kind = repository.pulls.some(({ number }) => number === issue.number) ? 'pull' : 'issues';
    return fill(this.description, 'issue-comment', {
      reactions: fill(this.description, 'reaction-rollup', {
        total_count: repository.reactions.filter((one) => one.comment === comment.id).length,
      }),
      id: comment.id,
      body: comment.body,
      user: accountOf(comment.author),
      author_association: associationOf(repository, comment.author),
      created_at: comment.at,
      updated_at: comment.editedAt,
      issue_url: `${this.#api(repository)}/issues/${issue.number}`,
      html_url: `${this.#html(repository)}/${kind}/${issue.number}#issuecomment-${comment.id}`,
    });
  }

  issueEvent(repository: RepositoryState, event: IssueEventState): Json {
    const pull = repository.pulls.find(({ number }) => number === event.issue);
    const issue = pull ? this.pullAsIssue(repository, pull) : this.issue(repository, repository.issue(event.issue));
    return fill(this.description, 'issue-event', { ...eventFields(event), issue });
  }

  /** In the list of one issue. */
  eventOfIssue(event: IssueEventState): Json {
    // GitHub's description lacks the other events. They have the same fields as this one.
    const isLabel = event.event === 'labeled' || event.event === 'unlabeled';
    const schema = isLabel ? `${event.event}-issue-event` : 'locked-issue-event';
    return fill(this.description, schema, eventFields(event));
  }

  reaction({ id, by, content }: ReactionState): Json {
    return fill(this.description, 'reaction', { id, content, user: accountOf(by) });
  }

  permission(login: string, permission: Permission): Json {
    const user = { ...accountOf(login), role_name: permission };
    return fill(this.description, 'repository-collaborator-permission', { permission, role_name: permission, user });
  }

  account(login: string): Json {
    return fill(this.description, 'public-user', accountOf(login));
  }

  label(name: string): Json {
    return fill(this.description, 'label', { name });
  }

  /** `simple`: the form used in lists. */
  pull(repository: RepositoryState, pull: PullState, form: 'simple' | 'full'): Json {
    const side = (ref: string, sha: string, home = repository): Json => ({
      ref,
      sha,
      label: `${home.owner}:${ref}`,
      user: { login: home.owner },
      repo: this.#repositoryFields(home),
    });
    const ended = pull.state === 'open' ? null : (pull.mergedAt ?? '2026-01-02T00:00:00Z');
    return fill(this.description, form === 'simple' ? 'pull-request-simple' : 'pull-request', {
      number: pull.number,
      title: pull.title,
      created_at: pull.at,
      updated_at: repository.updateTimeOf(pull),
      body: pull.body,
      draft: pull.draft,
      labels: pull.labels.map((name) => ({ ...this.label(name), description: '' })),
      auto_merge: pull.autoMerge
        ? {
            enabled_by: accountOf(pull.autoMergeBy ?? 'mesh-bot'),
            merge_method: pull.autoMerge,
            commit_title: '',
            commit_message: '',
          }
        : null,
      node_id: nodeIdOf(pull),
      state: pull.state === 'open' ? 'open' : 'closed',
      user: accountOf(pull.author),
      head: side(pull.head, (pull.lagging ?? pull).commit, pull.fork),
      base: side(pull.base, repository.branch(pull.base) ?? ''),
      url: `${this.#api(repository)}/pulls/${pull.number}`,
      html_url: `${this.#html(repository)}/pull/${pull.number}`,
      closed_at: ended,
      merged_at: pull.state === 'merged' ? ended : null,
      ...(form === 'full' && {
        merged: pull.state === 'merged',
        mergeable: isMergeable(repository, pull),
        mergeable_state: repository.mergeStateOf(pull).toLowerCase(),
        maintainer_can_modify: pull.allowsMaintainers === true,
        requested_reviewers: repository.askedOwners(pull).filter(isPerson).map(accountOf),
        requested_teams: repository
          .askedOwners(pull)
          .flatMap((name) => (isPerson(name) ? [] : { slug: name.split('/')[1] })),
        changed_files: pull.isEmpty ? 0 : 1,
        ...this.#sizeOf(repository, pull),
      }),
    });
  }

  #sizeOf(repository: RepositoryState, { state, base, baseCommit, commit }: PullState): Json {
    const range = `${(state === 'open' && repository.branch(base)) || baseCommit}...${commit}`;
    const stat = readDiffStat(repository, range);
    const countOf = (word: string): number => Number(new RegExp(`(\\d+) ${word}`).exec(stat)?.[1] ?? 0);
    return { additions: countOf('insertion'), deletions: countOf('deletion') };
  }

  ref(repository: RepositoryState, ref: string, sha: string): Json {
    const url = `${this.#api(repository)}/git`;
    return fill(this.description, 'git-ref', {
      ref,
      url: `${url}/${ref}`,
      object: { sha, type: 'commit', url: `${url}/commits/${sha}` },
    });
  }

  file(repository: RepositoryState, entry: Entry): Json {
    const content = git(repository.gitDir, 'cat-file', 'blob', entry.sha);
    const encoded = { encoding: 'base64', content: Buffer.from(content).toString('base64') };
    return fill(this.description, 'content-file', { ...this.#entryFields(repository, entry), ...encoded });
  }

  folder(repository: RepositoryState, entries: readonly Entry[]): unknown {
    const items = entries.map((entry) => this.#entryFields(repository, entry));
    return fillList(this.description, 'content-directory', items);
  }

  commit(repository: RepositoryState, sha: string): Json {
    const url = `${this.#api(repository)}/git`;
    const format = '--format=%T%x00%P%x00%an%x00%ae%x00%aI%x00%cn%x00%ce%x00%cI%x00%B';
    const fields = repository.readCommits('show', '--no-patch', format, sha).split('\0');
    const [tree, parents = '', name, email, date, committer, committerEmail, committed, message] = fields;
    return fill(this.description, 'git-commit', {
      sha,
      message,
      url: `${url}/commits/${sha}`,
      html_url: `${this.#html(repository)}/commit/${sha}`,
      author: { name, email, date },
      committer: { name: committer, email: committerEmail, date: committed },
      tree: { sha: tree, url: `${url}/trees/${tree}` },
      parents: parents
        .split(' ')
        .filter((parent) => parent !== '')
        .map((parent) => ({
          sha: parent,
          url: `${url}/commits/${parent}`,
          html_url: `${this.#html(repository)}/commit/${parent}`,
        })),
    });
  }

  /** A commit as GitHub lists it for a pull request. */
  pullCommit(repository: RepositoryState, sha: string): Json {
    const message = repository.readCommits('show', '--no-patch', '--format=%B', sha);
    const date = repository.readCommits('show', '--no-patch', '--format=%cI', sha);
    return fill(this.description, 'commit', { sha, commit: { message, committer: { date } } });
  }

  #entryFields(repository: RepositoryState, { type, path, sha }: Entry): Json {
    const url = `${this.#api(repository)}/contents/${path}`;
    return { type, path, sha, name: path.slice(path.lastIndexOf('/') + 1), url, _links: { self: url } };
  }

  #repositoryFields(repository: RepositoryState): Json {
    return {
      id: repository.id,
      name: repository.name,
      full_name: repository.slug,
      owner: { login: repository.owner },
      private: repository.isPrivate,
      default_branch: repository.defaultBranch,
      url: this.#api(repository),
      html_url: this.#html(repository),
      clone_url: `${this.#html(repository)}.git`,
      has_issues: true,
      pushed_at: repository.pushedAt,
    };
  }

  #api(repository: RepositoryState): string {
    return `${this.#apiUrl}/repos/${repository.slug}`;
  }

  #html(repository: RepositoryState): string {
    return `${this.#serverUrl}/${repository.slug}`;
  }
}

const isPerson = (owner: string): boolean => !owner.includes('/');

function associationOf(repository: RepositoryState, login: string): string {
  if (login === repository.owner) return 'OWNER';
  if (repository.privateMembers.includes(login)) return 'NONE';
  return login in repository.people ? 'COLLABORATOR' : 'NONE';
}

/** Whether git can merge the branch into its base. */
/** By the two commits. Tests ask thousands of times. */
const merges = new Map<string, boolean>();

export function isMergeable(repository: RepositoryState, { base, commit, lagging }: PullState): boolean {
  if (lagging !== undefined) return lagging.isMergeable;
  const key = `${repository.branch(base)} ${commit}`;
  try {
    if (!merges.has(key)) git(repository.gitDir, 'merge-tree', '--write-tree', `refs/heads/${base}`, commit);
    merges.set(key, merges.get(key) ?? true);
  } catch {
    merges.set(key, false);
  }
  return merges.get(key) === true;
}

function dependenciesOf(repository: RepositoryState, issue: IssueState): Json {
  const blockers = repository.blockersOf(issue);
  const blocked = repository.issues.filter((one) => repository.blockersOf(one).includes(issue));
  const open = (issues: readonly IssueState[]): number => issues.filter(({ state }) => state === 'open').length;
  return {
    blocked_by: open(blockers),
    total_blocked_by: blockers.length,
    blocking: open(blocked),
    total_blocking: blocked.length,
  };
}

/** Empty if the repository lacks a commit, such as that of a fork, or if the two have no merge base. */
function readDiffStat(repository: RepositoryState, range: string): string {
  try {
    return repository.readCommits('diff', '--shortstat', range);
  } catch {
    return '';
  }
}
