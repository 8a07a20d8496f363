/**
 * Removes what a mail program or "Quote reply" adds to a comment. The rules are narrow on purpose: a sentence that is
 * removed by mistake may be the condition of a `/peer merge`.
 */

const quotePattern = /^ {0,3}>/;

/** Outlook does not quote. It appends the original message below a rule or a block of headers. */
const originalMessagePattern =
  /^(?:-{3,} ?(?:original message|ursprüngliche nachricht|message d'origine|mensaje original) ?-{3,}|(?:_{8,}\n+)?\*{0,2}(?:from|von|de) ?:.*\n\*{0,2}(?:sent|date|gesendet|envoyé|enviado(?: el)?) ?:.*\n\*{0,2}(?:to|an|à|para) ?:)/im;
const fencePattern = /^ {0,3}(?:```|~~~)/gm;

/** As in `On Monday, Anna wrote:` or `Am 3. Mai schrieb Anna:`. */
const attributionPattern =
  /^(?:(?:on|am|le|el|il|em|op|den) .*(?:wrote|schrieb|a écrit|escribió|ha scritto|escreveu|schreef|skrev).*|.*[\w*]@[\w*].*(?:>|wrote|写道) ?)[:：]$/is;
const maxAttributionLength = 300;

/** `-- ` is the delimiter of RFC 3676. GitHub's own footer begins with a dash. */
const signatureDelimiterPattern = /^(?:--|—)$/;
const deviceSignaturePattern =
  /^(?:sent (?:from (?:my|mail|outlook|yahoo|proton|gmail)|with proton)|get outlook for|von meinem|envoyé de mon|enviado desde mi)(?:\s+\S+){0,3}$/i;
const closingPattern = /^(?:(?:(?:best|kind|many) )?(?:regards|thanks|wishes)|best|cheers|thank you|thx)[,.!]?$/i;
const namePattern = /^\p{Lu}[\p{Ll}.'-]*(?: \p{Lu}[\p{L}.'-]*){0,2}$/u;

/** Removes an original message that a mail program has appended without quoting it. */
function withoutOriginalMessage(comment: string): string {
  const text = comment.replaceAll('\r\n', '\n');
  const headerIndex = text.search(originalMessagePattern);
  if (headerIndex < 0) return text;
  const ownText = text.slice(0, headerIndex);
  // A person who pastes a mail or a patch into a code block may go on below it.
  const isInCodeBlock = (ownText.match(fencePattern)?.length ?? 0) % 2 === 1;
  return isInCodeBlock ? text : ownText;
}

/** GitHub and Gitea end each notification with one of these. A mail program may wrap the line. */
const notificationFooterPattern = /reply\s+to\s+this\s+email\s+directly|^\W*view it on (?:GitHub|Gitea|Forgejo)/im;

export const hasNotificationFooter = (text: string): boolean => notificationFooterPattern.test(text);

/** An empty line, or the line of a mail's header that names its sender. */
const paragraphEndPattern = /\n[ \t]*\n|\n(?=.*[\w*]@[\w*][\w*.-]*>)/;

/**
 * Splits a comment into the text whose commands are the author's, and a rest that may be somebody else's: a pasted
 * mail, or a notification. A footer outside a quote shows a notification whose headers are of an unknown form. Nothing
 * then shows where the notification starts, so only the first paragraph is surely the author's.
 */
export function splitOwnText(comment: string): { readonly own: string; readonly doubtful: string } {
  const own = withoutOriginalMessage(comment);
  const unquoted = own.split('\n').filter((line) => !quotePattern.test(line));
  if (hasNotificationFooter(unquoted.join('\n'))) {
    const [firstParagraph = ''] = own.replace(/^\s*\n/, '').split(paragraphEndPattern, 1);
    return { own: firstParagraph, doubtful: own.slice(own.indexOf(firstParagraph) + firstParagraph.length) };
  }
  const mail = comment.replaceAll('\r\n', '\n').slice(own.length);
  return { own, doubtful: hasNotificationFooter(mail) ? '' : mail };
}

/** Returns the lines that the author has typed: no quotes, no "wrote:" line above a quote, and no signature. */
export function listOwnLines(comment: string): readonly string[] {
  const lines = withoutOriginalMessage(comment)
    .split('\n')
    .map((line) => line.trimEnd())
    .filter((line) => line !== '');
  return withoutSignature(withoutQuotes(lines));
}

function withoutQuotes(lines: readonly string[]): readonly string[] {
  const own: string[] = [];
  for (const [index, line] of lines.entries()) {
    if (!quotePattern.test(line)) own.push(line);
    else if (!quotePattern.test(lines[index - 1] ?? '')) own.length -= countAttributionLines(own);
  }
  return own;
}

/** Gmail wraps a long attribution into two lines. */
function countAttributionLines(lines: readonly string[]): number {
  const isAttribution = (count: number): boolean => {
    const text = lines.slice(-count).join('\n');
    return text.length <= maxAttributionLength && !text.includes('/peer') && attributionPattern.test(text);
  };
  const isWrapped = /^(?:\S*@\S* )?wrote:$/.test(lines.at(-1) ?? '') && lines.length > 1;
  if (isWrapped && isAttribution(2)) return 2;
  return isAttribution(1) ? 1 : 0;
}

function withoutSignature(lines: readonly string[]): readonly string[] {
  const delimiter = lines.findLastIndex((line) => signatureDelimiterPattern.test(line));
  const own = lines.slice(0, delimiter < 0 ? undefined : delimiter);
  if (deviceSignaturePattern.test(own.at(-1) ?? '')) own.pop();
  if (closingPattern.test(own.at(-1) ?? '')) return own.slice(0, -1);
  // "Thanks," announces a name. After "Thanks!", a line such as "Wait" is a sentence.
  const [closing = '', name = ''] = own.slice(-2);
  return closing.endsWith(',') && closingPattern.test(closing) && namePattern.test(name) ? own.slice(0, -2) : own;
}
