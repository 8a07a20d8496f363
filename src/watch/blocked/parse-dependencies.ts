/**
 * Finds what a description says that its issue depends on. A wrong guess keeps the issue from starting, so only
 * references that directly follow "Depends on" or "Blocked by" count. This file is pure.
 */

import type { IssueName } from '../../forge/names.ts';
import { visibleProse } from '../../forge/text/issue-text.ts';
import { findMentions, type MentionContext } from '../../forge/text/mentions.ts';
import type { Issue } from '../../forge/tracker.ts';
import { issueKey } from '../../protocol/values/task-key.ts';

/** The optional words cannot change the subject, as in "This issue is currently blocked by". */
const keywordPattern =
  /^[*_]{0,3}(?:this (?:issue )?(?:is )?)?(?:currently )?(?:depends on|blocked by)(?![a-z\d])[*_:\s]*/i;
const sentenceStartPattern = /(?<=[.!?][*_]{0,3}) +(?=[*_]{0,3}(?:this|currently|depends|blocked) )/i;
/** The number in `#5` or in a URL. */
const numberPattern = /[#/]\d/;
const linePattern = /^( *)(?:(#{1,6} )|([-*+] |\d{1,9}[.)] ) *(?:\[([ x])\] )?)?(.*)$/is;
/** In this order: a link, a remark in round or square brackets, and a word. */
const tokenPattern = /\[[^[\]]*\]\(([^()\s]*)\)|(\((?:[^()]|\([^()]*\))*\)|\[[^[\]]*\])|[^\s,*<>([]+|[([]/g;
const fillerPattern = /^(?:and|&|prs?|issues?)?:?$/i;

interface ProseLine {
  readonly type: 'heading' | 'item' | 'text';
  readonly indent: number;
  readonly isTicked: boolean;
  readonly text: string;
}

export function parseDependencies(
  issue: Pick<Issue, 'repository' | 'number' | 'body' | 'parent'>,
  forge: MentionContext,
): readonly IssueName[] {
  const keyOf = ({ repository, number }: IssueName) => issueKey(repository, number);
  const references = [...findLists(toLines(issue.body))].flatMap((list) => [...leadingReferences(list, forge)]);
  const found = new Map(references.map((reference) => [keyOf(reference), reference]));
  for (const own of [issue, issue.parent ?? issue]) found.delete(keyOf(own));
  return [...found.values()];
}

function toLines(body: string): readonly ProseLine[] {
  // `visibleProse` removes these tags, and keeps their text.
  const prose = visibleProse(body.replace(/<\/?(?:del|s|strike)>/gi, '~~'));
  const unstruck = prose.replace(/~~[^~]+~~|~(?=[^\s\d/])[^~\n]+~/g, '');
  return unstruck.split('\n').map((line) => {
    const [, indent = '', heading, bullet, box = ' ', text = ''] = linePattern.exec(line) ?? [];
    const type = heading ? 'heading' : bullet ? 'item' : 'text';
    return { type, indent: indent.length, isTicked: box !== ' ', text: text.trim() };
  });
}

/** Yields the texts whose leading references count. A title is a line that has nothing but the keywords. */
function* findLists(lines: readonly ProseLine[]): Iterable<string> {
  let title: ProseLine | null = null;
  let hasEntries = false;
  for (const [index, line] of lines.entries()) {
    const previous = lines[index - 1];
    // After the first entry, a line such as "These build on it:" introduces another list.
    const startsOtherList = hasEntries && /:[*_]{0,3}$/.test(line.text) && !numberPattern.test(line.text);
    hasEntries ||= numberPattern.test(line.text);
    if (line.text === '' || line.isTicked || line.text.startsWith('>')) continue;
    if (title !== null && (startsOtherList || !belongsTo(title, line, previous?.text === ''))) title = null;
    if (title !== null) yield line.text;
    const sentences = line.text.split(sentenceStartPattern).slice(continuesSentence(line, previous) ? 1 : 0);
    for (const sentence of sentences) if (keywordPattern.test(sentence)) yield sentence.replace(keywordPattern, '');
    if (sentences.length > 0 && line.text.replace(keywordPattern, '') === '') {
      title = line;
      hasEntries = false;
    }
  }
}

/** In hard-wrapped prose, "blocked by #5" may follow a line that ends in "It is not". */
const continuesSentence = ({ type, text }: ProseLine, previous: ProseLine | undefined): boolean =>
  type === 'text' &&
  /^[*_]{0,3}[a-z]/.test(text) &&
  previous?.type !== 'heading' &&
  /[a-z,]$/i.test(previous?.text ?? '');

function belongsTo(title: ProseLine, { type, indent, text }: ProseLine, followsBlankLine: boolean): boolean {
  // What follows "None", a rule, or another title such as "**Blocks**" or "Related:" is no dependency.
  const isNone = /^[*_(]{0,3}(?:none|nothing|no|n\/a)(?![a-z])/i.test(text);
  const isOtherTitle = /^(?:[*_]{0,3}[a-z -]{1,20}[*_]{0,3}:[*_]{0,3}|\*\*[a-z -]{1,20}\*\*|-{3,})$/i.test(text);
  if (type === 'heading' || isNone || isOtherTitle) return false;
  if (title.type === 'heading' || indent > title.indent) return true;
  return title.type === 'text' && (type === 'item' || (!followsBlankLine && numberPattern.test(text)));
}

function* leadingReferences(text: string, forge: MentionContext): Iterable<IssueName> {
  for (const [token, url, remark] of text.matchAll(tokenPattern)) {
    const word = url ?? token.replace(/^_{0,3}(?:(?:pr|issue)(?=#))?|_{1,3}(?=\.?$)/gi, '');
    if (remark !== undefined || fillerPattern.test(word)) continue;
    const [reference] = /^(?:https?:|(?:[\w.-]+\/[\w.-]+)?#)/.test(word) ? findMentions(word, forge) : [];
    if (reference === undefined) return;
    yield reference;
    if (/[.;:!?]$/.test(word)) return;
  }
}
