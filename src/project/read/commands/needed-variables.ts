/** An escaped character, a text in single quotes, or a text in double quotes, which is the only one that expands. */
const quotedPattern = /\\.|'[^']*'|"((?:\\.|[^"\\])*)"/gs;
/** `$KEY` or `${KEY}`, but not `${KEY:-default}`. */
const referencePattern = /\$(?:([A-Za-z_]\w*)|\{([A-Za-z_]\w*)\})/g;
/** These can set any variable. */
const loadsVariablesPattern = /(?:^|[;&|({\n])\s*(?:\.|source|eval)\s/;

/** Returns the variables that a command line reads, and that only its environment can have set. */
export function listNeededVariables(line: string): readonly string[] {
  const text = line.replaceAll(quotedPattern, (_, inner = '') => inner.replaceAll(/\\./gs, ''));
  const names = [...text.matchAll(referencePattern)].flatMap(({ 1: plain, 2: inBraces, index }) => {
    const name = plain ?? inBraces ?? '';
    const before = text.slice(0, index);
    // In `KEY=$KEY`, the assignment comes after the reference.
    const setsName = new RegExp(`\\b${name}=\\S*\\s|\\bfor ${name}\\b|\\bread\\b[^;&|\\n]* ${name}\\b`);
    return setsName.test(before) || loadsVariablesPattern.test(before) ? [] : [name];
  });
  return [...new Set(names)];
}
