/** Splits a task's texts into the passages of its conversation, and joins them again. */

import { conversationOf, withConversation } from '../stored/requires.ts';
import type { Draft } from '../task/draft.ts';
import { digestOf } from '../values/attempt/passage-version.ts';
import type { OutlineEntry } from './conversation.ts';

export type Passage = Readonly<Omit<OutlineEntry, 'length'> & { text: string }>;

export const PassageIds = {
  title: 'title',
  description: 'description',
  /** A text without an outline: a prompt, the text of a part, or what an older peer has read. */
  plain: 'plain',
  /** The agent's own last reply on a pull request. */
  lastMessage: 'last-message',
} as const;

/** Whether the passage is a comment or a review. */
export const isPost = ({ id }: Pick<Passage, 'id'>): boolean => /^(?:comment|review|line)-/.test(id);

/** Returns the text of a post's passage without its heading. */
export const bodyOf = ({ text }: Pick<Passage, 'text'>): string => text.slice(text.indexOf('\n') + 1);

/** The digest of a passage whose comment is gone. */
export const deletedDigest = 'deleted';

export const passageSeparator = '\n\n';

export const toPassage = (id: string, text: string, kind?: Passage['kind']): Passage => ({
  id,
  digest: digestOf(text),
  text,
  ...(kind && { kind }),
});

export const joinPassages = (passages: readonly Passage[]): string =>
  passages.flatMap(({ text }) => text || []).join(passageSeparator);

export const toOutline = (passages: readonly Passage[]): OutlineEntry[] =>
  passages.map(({ text, ...entry }) => ({ ...entry, length: text.length }));

/** Returns null if the outline is that of another text. */
function split(text: string, outline: readonly OutlineEntry[]): readonly Passage[] | null {
  let offset = 0;
  const passages = outline.map(({ length, ...entry }) => {
    const start = offset;
    if (length > 0) offset += length + passageSeparator.length;
    return { ...entry, text: text.slice(start, start + length) };
  });
  return joinPassages(passages) === text ? passages : null;
}

export function passagesOf(draft: Draft): readonly Passage[] {
  const { source, title, prompt, key } = draft;
  const { outline = [] } = conversationOf(draft);
  const { history = [], rest = [] } = Object.groupBy(outline, ({ isHistory }) => (isHistory ? 'history' : 'rest'));
  const plain = (text: string): Passage => toPassage(PassageIds.plain, text, 'kept');
  switch (source.type) {
    case 'prompt':
      return [plain(prompt)];
    case 'issue': {
      const { access } = rest.find(({ id }) => id === PassageIds.description) ?? {};
      return [
        { ...toPassage(PassageIds.title, title), ...(access && { access }) },
        ...(split(prompt, rest) ?? [plain(prompt)]),
      ];
    }
    case 'pull': {
      const { origin = '' } = source;
      return [
        ...(split(origin, history) ?? [{ ...plain(origin), isHistory: true }]),
        ...(split(prompt, rest) ?? [{ ...toPassage('request', prompt, 'request'), digest: digestOf(key) }]),
      ];
    }
  }
}

/** The passages must fit: see `watch/conversation/fit.ts`. A person's own prompt stays as it is. */
export function withPassages(draft: Draft, passages: readonly Passage[]): Draft {
  const { source } = draft;
  if (source.type === 'prompt') return draft;
  if (source.type === 'pull') {
    const origin = joinPassages(passages.filter(({ isHistory }) => isHistory));
    const prompt = joinPassages(passages.filter(({ isHistory }) => !isHistory));
    const texts = { prompt, source: { ...source, origin: origin || undefined } };
    return withConversation({ ...draft, ...texts }, { outline: toOutline(passages) });
  }
  const title = passages.find(({ id }) => id === PassageIds.title);
  const rest = passages.filter((passage) => passage !== title);
  const texts = { title: title?.text ?? draft.title, prompt: joinPassages(rest) };
  return withConversation({ ...draft, ...texts }, { outline: toOutline(rest) });
}
