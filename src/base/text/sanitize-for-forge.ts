/** Keeps a forge (a git host such as GitHub) from acting on untrusted text. A plain reference such as `#3` stays. */
import { stripVTControlCharacters } from 'node:util';
import { clip, oneLine } from '../lines.ts';
import { secrets } from '../secrets/secrets.ts';
import { stripInvisible } from './invisible.ts';

const zeroWidthSpace = '\u200B';

const closingWord = String.raw`(?<![a-z\d])(?:close[sd]?|fix(?:e[sd])?|resolve[sd]?|reopen(?:s|ed)?)`;
/** What may stand between a closing word and its issue, as in `**Fixes:** #45`. */
const gap = String.raw`[*_~]{0,9}[:\s][:\s*_~>]*`;
/** The start of `#45`, `owner/repo#45`, `GH-45`, and Gitea's `!45`. */
const numberPrefix = String.raw`(?:[\w.-]{1,100}/[\w.-]{1,100})?(?:[#!]|GH-)(?=\d)`;
const linkStart = String.raw`(?:<|\[[^\n]{0,300}\]\()?https?:`;
const issuePath = String.raw`\S{1,300}/(?:issues|pulls?|merge_requests)/\d`;

const closingNumberPattern = new RegExp(`${closingWord}${gap}${numberPrefix}`, 'gi');
const closingLinkPattern = new RegExp(`${closingWord}(?=${gap}${linkStart})`, 'gi');
const closingPrefixPattern = new RegExp(`${closingWord}${gap}(?=${numberPrefix}|${linkStart}${issuePath})`, 'gi');

/** `[skip ci]`, `[ci skip]`, `[no ci]`, `[skip netlify]` or `***NO_CI***`, but not `#[serde(skip)]` or `[--skip-tests]`. */
const directivePattern =
  /((?<!\[)\[+|(?<!\*)\*{3,})( ?(?:skip(?:[ -]\w{1,20}){1,2}|(?:\w{1,20}[ -]){1,2}skip|no[ _-]ci) ?)(\]+|\*{3,}|$)/gi;
/**
 * The keys of trailers that speak for a person or for the mesh, or that steer CI or a release. `Assisted-by` and
 * `Generated-by` only credit a tool.
 */
const trailerPattern =
  /^[ \t]*(?:(?!(?:group|order|sort|filter|(?:ai-)?(?:assisted|generated))-by)[a-z-]+-by|on-behalf-of|mesh-[a-z-]+|(?:skip|request)-checks|release-as)(?=[ \t]*:)/gim;

/** The places within the exact markers that skip CI or a deployment. Code such as `rows[i-skip]` has none. */
const skipMarkerPattern =
  /\[(?=(?:skip[ -](?:ci|actions|netlify|vercel)|(?:ci|actions|netlify|vercel)[ -]skip|no ci)\])|\*{3}(?=NO_CI\*{3})|^skip-checks(?=:)/gim;

/**
 * Changes only what closes an issue or skips CI, so that other code can still be copied. A code block does not neutralize
 * `fixes #45` or `[skip ci]`, because a squash merge turns the pull request's description into a commit message.
 */
export const neutralizeForSquash = (text: string): string =>
  [closingNumberPattern, closingLinkPattern, skipMarkerPattern].reduce(
    (rest, pattern) => rest.replaceAll(pattern, `$&${zeroWidthSpace}`),
    text,
  );

/**
 * Sanitizes the text of a comment or a description with an invisible character. The result cannot close an issue,
 * mention a user, skip a workflow run or forge a trailer, and it contains no known secret.
 */
export const sanitizeForForge = (text: string): string =>
  neutralizeForSquash(secrets.redactRegistered(text))
    // An address such as `ann@example.org` mentions nobody. After a final `@`, the caller may append a name.
    .replaceAll(/(?<![a-z\d])@(?=\w|$)/gi, `@${zeroWidthSpace}`)
    .replaceAll(directivePattern, `$1${zeroWidthSpace}$2$3`)
    .replaceAll(trailerPattern, `$&${zeroWidthSpace}`);

/** A code span may continue on the next line, but not in the next paragraph or list item. */
export const codeSpanPattern =
  /(?<![`\\])(?<ticks>`{1,9})(?!`)(?:.|\n(?!\s*(?:\n|[-*+] |\d+[.)] ))){1,1000}?(?<!`)\k<ticks>(?!`)/g;
const codeBlock = '^ *(?<fence>```|~~~)[^`\\n]*\\n[^]*?^ *\\k<fence>';
/** The scope in a subject such as `fix(@acme/ui): …` is a package. */
const commitType = String.raw`(?<![^])\w{1,20}\(@[\w./-]+\)!?:`;
/** The label and the target of `[label](target)` are separate words. */
const plainWord = '(?<word>(?:(?!\\]\\()[^\\s`])+)';
const codeOrWordPattern = new RegExp(`${codeBlock}|${codeSpanPattern.source}|${commitType}|${plainWord}`, 'gm');
/** An address such as `ann@example.org` or `app[bot]@example.org` mentions nobody. */
const mentionPattern = /(?<![a-z\d/])@(?!(?<=[\]\p{L}]@)[\w-]+\.\w)\w/iu;
/** Neither does an `@` after a URL's credentials, or in its path or query. */
const urlPattern = /\bhttps?:\/\/(?:[\w:*%${}-]+@)?[\w.:-]+(?:[/?#][^)>\]]*)?/g;

/** Turns each word with a mention into code, as a whole: `@types/node@22.1` or `--filter=@acme/ui`. */
const quoteMentions = (text: string): string =>
  text.replaceAll(codeOrWordPattern, (match, _fence, _ticks, word: string | undefined, index: number) => {
    if (word === undefined || !mentionPattern.test(word.replaceAll(urlPattern, ' '))) return match;
    // After a stray backtick, a quoted word looks unquoted. A message is sanitized again with each rewrite.
    if (text[index - 1] === '`' && text[index + word.length] === '`') return match;
    const closing = /\w[([{"']/.test(word) ? '.,;:!?' : '.,;:!?)\\]}>"\'';
    const quoted = word.replace(new RegExp(`^([(\\[{<"']*)(.+?)((?:['’]s)?[${closing}]{0,9})$`), '$1`$2`$3');
    // Backticks that touch would be read as one longer run.
    const gapAt = (offset: number, edge = ''): string => (text[offset] === '`' && edge === '`' ? ' ' : '');
    return gapAt(index - 1, quoted[0]) + quoted + gapAt(index + word.length, quoted.at(-1));
  });

/** Like `sanitizeForForge`, with visible changes only: linters and `git log --grep` trip over an invisible character. */
export const sanitizeCommitText = (text: string): string =>
  quoteMentions(secrets.redactRegistered(stripInvisible(stripVTControlCharacters(text))))
    // A forge acts on these three also in code.
    .replaceAll(directivePattern, '($2)')
    .replaceAll(closingPrefixPattern, '$&issue ')
    .replaceAll(trailerPattern, '> $&');

/** Like `sanitizeCommitText`, for a title: returns one line of at most `maxLength` characters. */
export const sanitizeLineForForge = (text: string, maxLength: number): string =>
  clip(sanitizeCommitText(oneLine(text, text.length)), maxLength);
