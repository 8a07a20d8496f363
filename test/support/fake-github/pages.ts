import type { ServerResponse } from 'node:http';
import { git } from '../git/repository.ts';
import type { IssueState, PullState, RepositoryState } from './model.ts';
import { sameName } from './operations.ts';

/**
 * Answers a person who opens a web address, such as a pull request's, with a plain page. Attached files of private
 * repositories need a classic token.
 */
export function answerPage(
  response: ServerResponse,
  path: string,
  repositories: readonly RepositoryState[],
  hasClassicToken: boolean,
): void {
  const [, attached = ''] = /^\/user-attachments\/files\/(\d+\/[^/]+)$/.exec(path) ?? [];
  const file = repositories.find((one) => (hasClassicToken || !one.isPrivate) && attached in one.files)?.files[
    attached
  ];
  if (file !== undefined) return void response.writeHead(200, { 'content-type': 'text/plain' }).end(file);
  const [, kind, id = ''] = /^\/(user-attachments\/assets|signed)\/([\w-]+)$/.exec(path) ?? [];
  const picture = repositories.find((one) => (kind === 'signed' || !one.isPrivate) && id in one.pictures)?.pictures[id];
  if (picture !== undefined) return void response.writeHead(200, { 'content-type': 'image/png' }).end(picture);
  const found = pageAt(path, repositories);
  response
    .writeHead(found === null ? 404 : 200, { 'content-type': 'text/html; charset=utf-8' })
    .end(found ?? page('Not found', ''));
}

/** GitHub numbers issues and pull requests together, so each number leads to the right one. */
function pageAt(path: string, repositories: readonly RepositoryState[]): string | null {
  const [, slug, number] = /^\/([^/]+\/[^/]+?)(?:\/(?:issues|pull)\/(\d+))?\/?$/.exec(path) ?? [];
  const repository = repositories.find((one) => !one.isPrivate && sameName(slug, one.slug));
  if (repository === undefined) return null;
  repository.followBranches();
  if (number === undefined) return page(repository.slug, listOf(repository));
  const hasNumber = (one: { readonly number: number }): boolean => one.number === Number(number);
  const pull = repository.pulls.find(hasNumber);
  const issue = repository.conversationOf(Number(number)) ?? repository.issues.find(hasNumber);
  if (issue === undefined) return null;
  const parts = [
    `<p><a href="/${escaped(repository.slug)}">${escaped(repository.slug)}</a> #${issue.number}: ${pull?.state ?? issue.state}</p>`,
    textBy(issue.author, issue.body ?? ''),
    ...issue.comments.map(({ author, body }) => textBy(author, body)),
    pull === undefined ? '' : diffOf(repository, pull),
  ];
  return page(issue.title, parts.join('\n'));
}

function listOf({ slug, issues, pulls }: RepositoryState): string {
  const itemOf = (kind: string, { number, title, state }: IssueState | PullState): string =>
    `<li><a href="/${escaped(slug)}/${kind}/${number}">#${number} ${escaped(title)}</a>: ${state}</li>`;
  const items = [...pulls.map((one) => itemOf('pull', one)), ...issues.map((one) => itemOf('issues', one))];
  return `<ul>\n${items.join('\n')}\n</ul>`;
}

function diffOf({ gitDir }: RepositoryState, { head, base, commit }: PullState): string {
  const diff = git(gitDir, 'diff', '--no-color', `${base}...${commit}`);
  return `<h2>${escaped(head)} → ${escaped(base)}</h2>\n<pre>${escaped(diff)}</pre>`;
}

const textBy = (author: string, text: string): string => `<h2>${escaped(author)}</h2>\n<pre>${escaped(text)}</pre>`;

const page = (title: string, body: string): string => `<!doctype html>
<meta charset="utf-8">
<title>${escaped(title)}</title>
<style>body { max-width: 60em; margin: 2em auto; font-family: sans-serif } pre { white-space: pre-wrap }</style>
<h1>${escaped(title)}</h1>
${body}
`;

const escaped = (text: string): string => text.replace(/[&<>"']/g, (sign) => `&#${sign.charCodeAt(0)};`);
