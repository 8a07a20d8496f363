import { inlineCode } from '../../base/lines.ts';
import { digestOf } from '../../protocol/values/attempt/passage-version.ts';
import { onceMarker } from './marker.ts';

/**
 * Matches the URL in a link to an attached file, such as a log. Also matches GitHub's format from before 2024, which
 * contains the repository name: `https://github.com/acme/widgets/files/1/crash.log`, and Gitea's.
 */
const fileUrlPattern =
  /(?<=\]\(|<)https?:\/\/[^\s()<>/]+\/(?:(?:user-attachments|[\w.-]+\/[\w.-]+)\/files\/\d+\/[^\s()<>/]+|(?:[\w.-]+\/)*attachments\/[\da-f-]{36})(?=[)>])/g;

export const findFileUrls = (text: string): readonly string[] => [...new Set(text.match(fileUrlPattern))];

export const replaceFileUrls = (text: string, replacer: (url: string) => string): string =>
  text.replaceAll(fileUrlPattern, replacer);

/** Gitea's URL has only an id, so the name comes from the text of a link to it. Agents choose a reader by the extension. */
export function findFileName(text: string, url: string): string {
  const lastSegment = url.slice(url.lastIndexOf('/') + 1);
  if (lastSegment.includes('.')) return lastSegment;
  const links = [...text.matchAll(/([^[*`\n]{0,80}\.\w{1,10})[*`]{0,3}\]\(([^\s()]+)\)/g)];
  return links.find(([, , target]) => target === url)?.[1] ?? lastSegment;
}

export function toMissingFilesNotice(names: readonly string[], advice?: string) {
  const marker = onceMarker(`missing files ${digestOf(names.join('/'))}`);
  const sentences = [
    `**issue-mesh** could not download ${names.map((name) => inlineCode(name)).join(', ')}, so the agent got only the link.`,
    advice,
    'To pass the content on, paste it into a `/peer` comment.',
  ];
  return { marker, body: `${marker}\n${sentences.filter(Boolean).join(' ')}`, isFinal: true };
}
