import { clip, oneLine } from './lines.ts';
import { secrets } from './secrets/secrets.ts';

/** A zero-width space. It stops forges from recognizing a command, and people see the same text. */
const gap = '\u200B';

/** Text that a forge acts on. Each pattern ends where the gap is inserted. */
const commands: readonly RegExp[] = [
  // `#45`, `owner/repo#45`, `GH-45`: these close an issue if they follow `fixes`.
  /(?:#|\bGH-)(?=\d)/gi,
  // `fixes https://github.com/owner/repo/issues/45`. The link itself stays usable.
  /\b(?:close[sd]?|fix(?:e[sd])?|resolve[sd]?)\b(?=:?\s+https?:)/gi,
  // `@someone`, `@org/team`, but not an address such as `ann@example.org`.
  /(?<!\w)@(?=\w)/g,
  // `[skip ci]`, `[ci skip]`, `[no ci]`, `[skip actions]`, `[skip netlify]`, `***NO_CI***`, …
  /(?:\[|\*{3})(?=[^\][*\n\u200B]{0,30}\b(?:skip|no[ _-]ci)\b)/gi,
  // Trailers: `Co-authored-by: …`, `Signed-off-by: …`, `skip-checks: true`, `Mesh-Task: …`, but not those that only
  // describe the change.
  /^[ \t]*(?!(?:breaking-change|change-id|release-notes?)[ \t]*:)[a-z]+(?:-[a-z]+)+(?=[ \t]*:)/gim,
];

/**
 * Makes text from an agent or a stranger safe for GitHub: it closes no issue, mentions nobody,
 * skips no workflow run, adds no trailer and contains no known secret.
 */
export const harmless = (text: string): string =>
  commands.reduce((rest, command) => rest.replaceAll(command, `$&${gap}`), secrets.hideKnown(text));

/**
 * Code stays as it is, so that it can be copied. But if a pull request is squashed, its description becomes a commit
 * message, in which GitHub reads `fixes #45` anywhere.
 */
export const harmlessCode = (code: string): string =>
  code.replaceAll(
    /\b(?:close[sd]?|fix(?:e[sd])?|resolve[sd]?)\b:?\s+(?:[\w.-]+\/[\w.-]+)?(?:#|GH-|https?:\/\/)(?=\w)/gi,
    `$&${gap}`,
  );

/** Like `harmless`, for a title: one line of at most `maxLength` characters. */
export const harmlessLine = (text: string, maxLength: number): string =>
  clip(harmless(oneLine(text, text.length)), maxLength);
