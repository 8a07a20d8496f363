import MarkdownIt, { type Token } from 'markdown-it';
import { type ComponentChildren, h } from 'preact';
import { stripVTControlCharacters } from './node-shims.ts';

/** Replaces the characters that could hide or reorder text. */
export const visible = (text: string): string =>
  stripVTControlCharacters(text).replaceAll(/[^\P{Cc}\t\r\n]|\p{Bidi_Control}/gu, '\uFFFD');

/** No links, images or HTML: such text is shown as it was written, so it can neither hide anything nor lead anywhere. */
const markdown = new MarkdownIt('zero').enable(['heading', 'list', 'fence', 'backticks', 'emphasis']);

/** Builds elements from the tokens up to the next closing one, and removes those tokens. */
function toElements(tokens: Token[]): ComponentChildren[] {
  const elements: ComponentChildren[] = [];
  for (let token = tokens.shift(); token !== undefined && token.nesting >= 0; token = tokens.shift()) {
    const { type, tag, content, children } = token;
    const props = Object.fromEntries(token.attrs ?? []);
    if (token.nesting > 0) elements.push(h(type === 'heading_open' ? 'h4' : tag, props, toElements(tokens)));
    else if (type === 'fence') elements.push(<pre>{content}</pre>);
    else if (type === 'code_inline') elements.push(<code>{content}</code>);
    else elements.push(children === null ? content : toElements(children));
  }
  return elements;
}

/** The parser drops lists below 20 levels, and thousands of nested elements overflow the stack. */
const isTooDeep = ({ level, children }: Token): boolean => level > 16 || (children?.some(isTooDeep) ?? false);

export function Prose({ text }: { text: string }) {
  const tokens = markdown.parse(visible(text), {});
  return <div class="prose">{tokens.some(isTooDeep) ? <p>{visible(text)}</p> : toElements(tokens)}</div>;
}

/** A sentence that may quote `code`. */
export const Line = ({ text }: { text: string }) => (
  <bdi>
    {visible(text)
      .split(/`+([^`]+)`+/)
      .map((part, index) => (index % 2 === 0 ? part : <code key={index}>{part}</code>))}
  </bdi>
);
