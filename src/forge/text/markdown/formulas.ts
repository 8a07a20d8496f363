/**
 * Allowlist of TeX commands that render their arguments. Other commands can hide text, for example `\phantom`,
 * `\color`, `\label` and macros.
 */
const safeCommands = new Set(
  [
    'alpha beta gamma delta epsilon varepsilon zeta eta theta vartheta iota kappa lambda mu nu xi pi rho sigma tau',
    'upsilon phi varphi chi psi omega Gamma Delta Theta Lambda Xi Pi Sigma Upsilon Phi Psi Omega',
    'le leq ge geq ne neq ll gg approx equiv sim simeq cong propto in notin ni subset subseteq supset supseteq',
    'cup cap setminus emptyset forall exists neg lnot land lor wedge vee to gets mapsto implies iff',
    'rightarrow leftarrow leftrightarrow Rightarrow Leftarrow Leftrightarrow',
    'times div cdot pm mp ast star circ oplus otimes mid parallel perp infty partial nabla ldots cdots dots prime',
    'sum prod int lim max min sup inf log ln exp sin cos tan det gcd bmod pmod',
    'frac dfrac tfrac binom sqrt left right big Big lfloor rfloor lceil rceil langle rangle vert Vert',
    'text textbf textit mathrm mathbf mathit mathcal mathbb mathsf mathtt operatorname',
    'hat bar vec tilde dot ddot overline underline',
  ].flatMap((names) => names.split(' ')),
);

/**
 * Brace nesting is considered only in formulas up to this many characters. Without a limit, deeply nested formulas
 * would take too long to scan.
 */
const maxFormulaLength = 5_000;

/**
 * Replaces each `$…$` and `$$…$$` formula that could hide text when GitHub renders it. The caller may have replaced
 * parts of `text` with placeholders. `expandPlaceholders` restores them, so that each formula is checked in full.
 */
export function replaceUnsafeFormulas(
  text: string,
  replacement: string,
  expandPlaceholders: (part: string) => string,
): string {
  let output = '';
  let copyFromIndex = 0;
  const closingIndexes = { $: pairDelimiters(text, '$'), $$: pairDelimiters(text, '$$') };
  // Treat every `$` as a possible opener, even if it seems to close a formula: GitHub may pair the delimiters
  // differently.
  for (let index = text.indexOf('$'); index >= 0; index = text.indexOf('$', Math.max(index + 1, copyFromIndex))) {
    const end = findFormulaEnd(text, index, closingIndexes);
    if (end === null || !canHideText(expandPlaceholders(text.slice(index, end)))) continue;
    output += text.slice(copyFromIndex, index) + replacement;
    copyFromIndex = end;
  }
  return output + text.slice(copyFromIndex);
}

/** Whether the formula can hide text in a comment (`%`), an HTML entity, or a command that is not in `safeCommands`. */
const canHideText = (formula: string): boolean =>
  /%|&#?\w+;|\\[^a-z,;:{}#&_$|\\\s]/i.test(formula) ||
  [...formula.matchAll(/\\([a-z]+)/gi)].some(([, name = '']) => !safeCommands.has(name));

/**
 * Returns the end index of the formula that begins at `start`, or null if none does. A `$` inside braces does not end a
 * formula.
 */
function findFormulaEnd(text: string, start: number, closingIndexes: ClosingIndexes): number | null {
  const delimiter = text.startsWith('$$', start) ? '$$' : '$';
  const contentStart = start + delimiter.length;
  // `$5 or $6` is not a formula, because there is a space before the second `$`.
  const isSpaceInInlineFormula = (index: number): boolean => delimiter === '$' && /^\s*$/.test(text.charAt(index));
  if (isSpaceInInlineFormula(contentStart)) return null;
  const index = closingIndexes[delimiter].get(start) ?? Number.POSITIVE_INFINITY;
  if (index < contentStart + maxFormulaLength)
    return isSpaceInInlineFormula(index - 1) ? null : index + delimiter.length;
  // The braces are unbalanced or the formula is too long. Ignore the braces and use the next delimiter.
  const end = text.indexOf(delimiter, contentStart);
  return end < 0 ? null : end + delimiter.length;
}

/** Maps the index of each delimiter to the index of the next delimiter that is not nested in deeper braces. */
type ClosingIndexes = Readonly<Record<'$' | '$$', ReadonlyMap<number, number>>>;

/**
 * Maps each delimiter to its closing delimiter. Uses a single pass, so that hostile text full of `${` cannot cause
 * quadratic time.
 */
function pairDelimiters(text: string, delimiter: string): ReadonlyMap<number, number> {
  const closingIndexes = new Map<number, number>();
  /**
   * Stack of the delimiters that are still open, with their brace depth. The most deeply nested delimiter is on top.
   */
  const openDelimiters: { readonly start: number; readonly depth: number }[] = [];
  let depth = 0;
  for (let index = 0; index < text.length; index += 1) {
    const start = index - delimiter.length;
    if (start >= 0 && text.startsWith(delimiter, start)) openDelimiters.push({ start, depth });
    if (text[index] === '{') depth += 1;
    else if (text[index] === '}') depth -= 1;
    else if (text.startsWith(delimiter, index)) {
      for (let top = openDelimiters.at(-1); top !== undefined && top.depth >= depth; top = openDelimiters.at(-1)) {
        closingIndexes.set(top.start, index);
        openDelimiters.pop();
      }
    }
  }
  return closingIndexes;
}
