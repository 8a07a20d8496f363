/**
 * Characters that users cannot see but software still reads: control characters and all default-ignorable code points,
 * such as zero-width and bidirectional characters, Unicode tags and variation selectors.
 */
const invisibleCharacter = String.raw`[\p{Default_Ignorable_Code_Point}\uFFF9-\uFFFB]|[\p{Cc}--[\n\t]]`;

/**
 * Non-Latin letters. Persian and Hindi spelling needs zero-width joiners and non-joiners between letters, but Latin
 * spelling does not.
 */
const joinableLetter = String.raw`[[\p{L}\p{M}]--[\p{Script_Extensions=Latin}\p{Default_Ignorable_Code_Point}]]`;

/**
 * Legitimate uses of invisible characters: emoji such as families and flags, and a single joiner between two letters.
 */
const allowedSequence = String.raw`\p{RGI_Emoji}|(?<=${joinableLetter})\p{Join_Control}(?=${joinableLetter})`;

/** Compiled lazily: compiling takes 20 ms, which would slow down `peer submit`. */
let invisiblePattern: RegExp | null = null;

/** Fast path: printable ASCII contains no invisible characters. */
const printableAscii = /^[\n\t -~]*$/;

export function stripInvisible(text: string): string {
  if (printableAscii.test(text)) return text;
  invisiblePattern ??= new RegExp(`(${allowedSequence})|${invisibleCharacter}`, 'gv');
  return text.replaceAll(invisiblePattern, (_, allowedMatch: string = '') => allowedMatch);
}
