import { clip, oneLine } from './lines.ts';
import { secrets } from './secrets/secrets.ts';

/**
 * An invisible character. Inserting it into `@user` or `#45` keeps the forge (a git host such as GitHub) from acting on
 * the text.
 */
const zeroWidthSpace = '\u200B';

/** Patterns of text that triggers an action on a forge. The zero-width space is inserted at the end of each match. */
const triggerPatterns: readonly RegExp[] = [
  // `#45`, `owner/repo#45`, `GH-45`, and Gitea's `!45`: these close an issue if they follow `fixes`.
  /(?:[#!]|\bGH-)(?=\d)/gi,
  // `fixes https://github.com/owner/repo/issues/45`. The link itself stays usable.
  /\b(?:close[sd]?|fix(?:e[sd])?|resolve[sd]?|reopen(?:s|ed)?)\b(?=:?\s+https?:)/gi,
  // `@someone`, `@org/team`, but not an address such as `ann@example.org`.
  /(?<!\w)@(?=\w)/g,
  // `[skip ci]`, `[ci skip]`, `[no ci]`, `[skip actions]`, `[skip netlify]`, `***NO_CI***`, …
  /(?:\[|\*{3})(?=[^\][*\n\u200B]{0,30}\b(?:skip|no[ _-]ci)\b)/gi,
  // Commit trailers such as `Co-authored-by: …`, `Signed-off-by: …`, `skip-checks: true` and `Mesh-Task: …`. Trailers
  // that trigger nothing, such as `Change-Id`, are exempt.
  /^[ \t]*(?!(?:breaking-change|change-id|release-notes?)[ \t]*:)[a-z]+(?:-[a-z]+)+(?=[ \t]*:)/gim,
];

/**
 * Sanitizes untrusted text for GitHub. The result cannot close an issue, mention a user, skip a workflow run or add a
 * trailer, and it contains no known secret.
 */
export const sanitizeForForge = (text: string): string =>
  triggerPatterns.reduce(
    (sanitized, pattern) => sanitized.replaceAll(pattern, `$&${zeroWidthSpace}`),
    secrets.redactRegistered(text),
  );

/**
 * Sanitizes code for GitHub. Changes only phrases that close or reopen an issue, so that the code can still be
 * copied. A code block does not neutralize `fixes #45`, because a squash merge turns the pull request's description into
 * a commit message.
 */
export const sanitizeCodeForForge = (code: string): string =>
  code.replaceAll(
    /\b(?:close[sd]?|fix(?:e[sd])?|resolve[sd]?|reopen(?:s|ed)?)\b:?\s+(?:[\w.-]+\/[\w.-]+)?(?:[#!]|GH-|https?:\/\/)(?=\w)/gi,
    `$&${zeroWidthSpace}`,
  );

/** Like `sanitizeForForge`, for a title: returns one line of at most `maxLength` characters. */
export const sanitizeLineForForge = (text: string, maxLength: number): string =>
  clip(sanitizeForForge(oneLine(text, text.length)), maxLength);
