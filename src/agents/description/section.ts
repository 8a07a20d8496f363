/**
 * The agent's part of a description stands between two markers. The first has a hash of the title and the text, which
 * reveals a person's edit. The second lists the uploaded pictures, so that none is uploaded twice.
 */
import { createHash } from 'node:crypto';
import { secrets } from '../../base/secrets/secrets.ts';
import type { PullText } from '../../forge/forge.ts';
import { indentMarkers } from '../../forge/text/description.ts';
import { sanitizeSummary } from '../../forge/text/summary.ts';
import { topPattern } from '../../forge/text/warning.ts';

/** GitHub's limit. */
export const maxDescriptionLength = 65_536;
/** This much stays free, because a later verdict may bring the output of failed checks. */
export const maxVerdictLength = 24_000;
export const maxTextLength = 24_000;
export const checksHeading = '### Checks by the mesh';

export interface AgentSection {
  readonly title: string;
  readonly text: string;
  /** The addresses of uploaded pictures, by the hash of their bytes. */
  readonly uploads: ReadonlyMap<string, string>;
  /** Whether a person has written or edited the title or the text. */
  readonly isEdited: boolean;
}

export const hashOf = (content: string | Uint8Array): string =>
  createHash('sha256').update(content).digest('hex').slice(0, 12);

export const versionOf = ({ title, text }: Pick<AgentSection, 'title' | 'text'>): string =>
  hashOf(`${title.trim()}\n${text.trim()}`);

export function formatAgentSection(section: AgentSection): string {
  const start = `<!-- issue-mesh:text ${section.isEdited ? 'edited' : versionOf(section)} -->`;
  const end = ['<!-- issue-mesh:text-end', ...[...section.uploads].flat(), '-->'].join(' ');
  return [start, section.text, end].filter(Boolean).join('\n\n');
}

const markedPattern =
  /^<!-- issue-mesh:text (?<version>\w+) -->(?<text>.*?)^<!-- issue-mesh:text-end (?<uploads>[^>]*)-->/ms;
/** A person's description, or that of an older version: all that stands before the verdict. */
const unmarkedPattern = new RegExp(
  String.raw`^(?<text>.*?)(?=(?:${checksHeading}\n\n)?<!-- issue-mesh:verdict |$)`,
  's',
);

/** `before` and `after` are the rest of the description. */
export function parseAgentSection({ title, body }: PullText) {
  // A browser saves a description with CRLF.
  const whole = body.replaceAll('\r\n', '\n');
  const [top = ''] = topPattern.exec(whole) ?? [];
  const rest = whole.slice(top.length);
  const match = markedPattern.exec(rest) ?? unmarkedPattern.exec(rest);
  const { version, text = '', uploads = '' } = match?.groups ?? {};
  const start = top.length + (match?.index ?? 0);
  return {
    title,
    text: text.trim(),
    uploads: new Map([...uploads.matchAll(/(\w+) (\S+)/g)].map(([, hash = '', url = '']) => [hash, url])),
    isEdited: version !== versionOf({ title, text }),
    isMarked: version !== undefined,
    before: whole.slice(0, start).trim(),
    after: whole.slice(start + (match?.[0].length ?? 0)).trim(),
  };
}

/** Cuts the source until the result fits. A cut through the result could leave a code block open. */
export function sanitizeToFit(
  source: string,
  pictures: ReadonlyMap<string, string> = new Map(),
  room = maxTextLength,
): string {
  for (let maxLength = room; maxLength > 0; maxLength = Math.floor(maxLength * 0.8)) {
    const text = indentMarkers(secrets.redact(sanitizeSummary(source, { pictures, maxLength })));
    if (text.length <= room) return text;
  }
  return '';
}
