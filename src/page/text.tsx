import MarkdownIt, { type Token } from 'markdown-it';
import { type ComponentChildren, h } from 'preact';
import { stripVTControlCharacters } from './node-shims.ts';

/** Replaces the characters that could hide or reorder text. */
export const visible = (text: string): string =>
  stripVTControlCharacters(text).replaceAll(/[^\P{Cc}\t\r\n]|\p{Bidi_Control}/gu, '\uFFFD');

/** No links, images or HTML: such text is shown as it was written, so it can neither hide anything nor lead anywhere. */
const rules = ['heading', 'list', 'fence', 'backticks', 'emphasis'];
const markdown = new MarkdownIt('zero').enable(rules);

/** Whether two asterisks between these characters begin or end bold words, unlike those of a power or a glob. */
const isBoldMarker = (before = ' ', after = ' '): boolean =>
  (/[\s(]/.test(before) && /[\p{L}\p{N}`]/u.test(after)) || (/[^\s/]/.test(before) && /[\s.,:;!?)]/.test(after));

// A plan is approved word by word, so all other asterisks stay text, as in 60*60*24.
markdown.inline.ruler.before('emphasis', 'asterisks', (state) => {
  const { src, pos } = state;
  let end = pos;
  while (src[end] === '*') end += 1;
  if (end === pos || (end === pos + 2 && isBoldMarker(src[pos - 1], src[end]))) return false;
  state.pending += src.slice(pos, end);
  state.pos = end;
  return true;
});

/** Nobody approves a description word by word, so it may have more. Only pictures that came with it are shown. */
const descriptionMarkdown = new MarkdownIt('zero').enable([...rules, 'image', 'table', 'escape']);

type Pictures = Readonly<Record<string, string>>;

function toPicture(target: string, caption: string, pictures: Pictures) {
  return Object.hasOwn(pictures, target) ? <img src={pictures[target]} alt={caption} title={caption} /> : '[image]';
}

/** Builds elements from the tokens up to the next closing one, and removes those tokens. */
function toElements(tokens: Token[], pictures: Pictures = {}): ComponentChildren[] {
  const elements: ComponentChildren[] = [];
  for (let token = tokens.shift(); token !== undefined && token.nesting >= 0; token = tokens.shift()) {
    const { type, tag, content, children, markup } = token;
    // The keyboard must be able to scroll a wide table.
    const props = { ...Object.fromEntries(token.attrs ?? []), ...(tag === 'table' && { tabIndex: 0 }) };
    // In a text about code, underscores belong to names such as __init__.py.
    if (token.nesting > 0 && markup.startsWith('_')) elements.push(markup, toElements(tokens, pictures), markup);
    else if (token.nesting > 0)
      elements.push(h(type === 'heading_open' ? 'h4' : tag, props, toElements(tokens, pictures)));
    else if (type === 'image') elements.push(toPicture(String(token.attrGet('src')), content, pictures));
    else if (type === 'fence') elements.push(<pre>{content}</pre>);
    else if (type === 'code_inline') elements.push(<code>{content}</code>);
    else elements.push(children === null ? content : toElements(children, pictures));
  }
  return elements;
}

/** The parser drops lists below 20 levels, and thousands of nested elements overflow the stack. */
const isTooDeep = ({ level, children }: Token): boolean => level > 16 || (children?.some(isTooDeep) ?? false);

export function Prose({ text, pictures }: { text: string; pictures?: Pictures }) {
  const tokens = (pictures ? descriptionMarkdown : markdown).parse(visible(text), {});
  return <div class="prose">{tokens.some(isTooDeep) ? <p>{visible(text)}</p> : toElements(tokens, pictures)}</div>;
}

/** A sentence that may quote `code`. */
export const Line = ({ text }: { text: string }) => (
  <bdi>
    {visible(text)
      .split(/`+([^`]+)`+/)
      .map((part, index) => (index % 2 === 0 ? part : <code key={index}>{part}</code>))}
  </bdi>
);
