/** Keeps a forge (a git host such as GitHub) from acting on untrusted text. A plain reference such as `#3` stays. */
import { clip, oneLine } from './lines.ts';
import { secrets } from './secrets/secrets.ts';

const zeroWidthSpace = '\u200B';

const closingWord = String.raw`(?<![a-z\d])(?:close[sd]?|fix(?:e[sd])?|resolve[sd]?|reopen(?:s|ed)?)`;
/** What may stand between a closing word and its issue, as in `**Fixes:** #45`. */
const gap = String.raw`[*_~]{0,9}[:\s][:\s*_~>]*`;
/** The start of `#45`, `owner/repo#45`, `GH-45`, and Gitea's `!45`. */
const numberPrefix = String.raw`(?:[\w.-]{1,100}/[\w.-]{1,100})?(?:[#!]|GH-)(?=\d)`;
const linkStart = String.raw`(?:<|\[[^\n]{0,300}\]\()?https?:`;

const closingNumberPattern = new RegExp(`${closingWord}${gap}${numberPrefix}`, 'gi');
const closingLinkPattern = new RegExp(`${closingWord}(?=${gap}${linkStart})`, 'gi');
const closingPrefixPattern = new RegExp(`${closingWord}${gap}(?=${numberPrefix}|${linkStart})`, 'gi');

/** `[skip ci]`, `[ci skip]`, `[no ci]`, `[skip actions]`, `[skip netlify]`, `***NO_CI***`, … */
const directivePattern =
  /((?<!\[)\[+|(?<!\*)\*{3,})([^\][*\n\u200B]{0,30}\b(?:skip|no[ _-]ci)\b[^\][*\n]{0,30})(\]+|\*{3,})?/gi;
/** The keys of trailers that speak for a person or for the mesh, or that steer CI or a release. */
const trailerPattern =
  /^[ \t]*(?:[a-z-]+-by|on-behalf-of|mesh-[a-z-]+|(?:skip|request)-checks|release-as)(?=[ \t]*:)/gim;

/**
 * Changes only phrases that close or reopen an issue, so that code can still be copied. A code block does not
 * neutralize `fixes #45`, because a squash merge turns the pull request's description into a commit message.
 */
export const neutralizeClosingWords = (text: string): string =>
  text.replaceAll(closingNumberPattern, `$&${zeroWidthSpace}`).replaceAll(closingLinkPattern, `$&${zeroWidthSpace}`);

/**
 * Sanitizes the text of a comment or a description with an invisible character. The result cannot close an issue,
 * mention a user, skip a workflow run or forge a trailer, and it contains no known secret.
 */
export const sanitizeForForge = (text: string): string =>
  neutralizeClosingWords(secrets.redactRegistered(text))
    // An address such as `ann@example.org` mentions nobody. After a final `@`, the caller may append a name.
    .replaceAll(/(?<!\w)@(?=\w|$)/g, `@${zeroWidthSpace}`)
    .replaceAll(directivePattern, `$1${zeroWidthSpace}$2$3`)
    .replaceAll(trailerPattern, `$&${zeroWidthSpace}`);

/** Like `sanitizeForForge`, with visible changes only: linters and `git log --grep` trip over an invisible character. */
export const sanitizeCommitText = (text: string): string =>
  secrets
    .redactRegistered(text)
    .replaceAll(directivePattern, '($2)')
    .replaceAll(closingPrefixPattern, '$&issue ')
    // The scope in `fix(@acme/ui): …` is a package.
    .replaceAll(/(?<![\w`/]|^\w{1,20}\()@\w[\w/-]*/g, '`$&`')
    .replaceAll(trailerPattern, '> $&');

/** Like `sanitizeCommitText`, for a title: returns one line of at most `maxLength` characters. */
export const sanitizeLineForForge = (text: string, maxLength: number): string =>
  clip(sanitizeCommitText(oneLine(text, text.length)), maxLength);
