/** Turns an issue or a prompt into the content of a task. */
import { randomUUID } from 'node:crypto';
import { stripVTControlCharacters } from 'node:util';
import { clip } from '../../base/lines.ts';
import { stripInvisible } from '../../base/text/invisible.ts';
import type { Draft } from '../../protocol/task/draft.ts';
import { promptKey } from '../../protocol/values/task-key.ts';
import type { TaskContent } from '../mesh/mesh.ts';
import type { IssueSnapshot } from './read/read-issue.ts';

const maxTitleLength = 100;

/** Embeds the issue's text, so all workers see the same version. */
export function contentFromIssue(issue: IssueSnapshot): TaskContent {
  const { key, title, number, url, author, labels, branch } = issue;
  return {
    ...(branch !== undefined && { branch }),
    key,
    title,
    prompt: issue.text,
    conversation: issue.conversation,
    source: { type: 'issue', number, url, author, labels: [...labels], ...(issue.truncated && { truncated: true }) },
    repository: { type: 'github', ...issue.repository },
    labels,
  };
}

export const contentFromPrompt = ({ prompt, repository }: Pick<Draft, 'prompt' | 'repository'>): TaskContent => ({
  key: promptKey(randomUUID()),
  title: titleOf(prompt),
  prompt,
  source: { type: 'prompt' },
  repository,
  labels: [],
});

/** Matches YAML front matter: lines such as `title: …` between two `---` lines. */
const frontMatterPattern = /^\s*---\n[\w-]+:.*\n(?:(?:[\w-]+:|[ \t-]).*\n)*---(?:\n|$)/;
/** Matches an HTML comment, such as the instructions in a GitHub issue template. */
const htmlCommentPattern = /<!--(?:(?!<!--)[\s\S])*?-->/g;

/**
 * Derives a title from the prompt's first line that contains a word. Strips Markdown heading and list markers, and
 * truncates to fit a commit subject.
 */
function titleOf(prompt: string): string {
  const text = prompt
    .replace(frontMatterPattern, (header) => /^title:(.*\n)/m.exec(header)?.[1] ?? '')
    .replaceAll(htmlCommentPattern, '');
  const line = /^.*[\p{L}\p{N}].*$/mu.exec(text)?.[0] ?? '';
  const title = stripInvisible(stripVTControlCharacters(line))
    .replace(/^(\s*#{1,6}\s.*\S)\s+#+\s*$/, '$1')
    .replace(/^\s*(?:(?:#{1,6}|[-*+>•]|\d+[.)]|\[[ xX]\])\s+)*/, '')
    .replace(/^(\*\*|["'])((?:(?!\1).)+)\1\s*$/, '$2');
  return clip(title.trim(), maxTitleLength) || 'untitled';
}
