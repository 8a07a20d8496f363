/** An escaped character, a text in single quotes, or a text in double quotes, which is the only one that expands. */
const quotedPattern = /\\.|'[^']*'|"((?:\\.|[^"\\])*)"/gs;
/** `$KEY` or `${KEY}`, but not `${KEY:-default}`. */
const referencePattern = /\$(?:([A-Za-z_]\w*)|\{([A-Za-z_]\w*)\})/g;
/** These can set any variable. */
const loadsVariablesPattern = /(?:^|[;&|({\n])\s*(?:\.|source|eval)\s/;

/** `PYTHONPATH=src:$PYTHONPATH` extends a list that is usually empty, also on the PC that has set the command. */
const listNamePattern = /(?:PATH|LIB|FLAGS|OPTS|OPTIONS?)$/;
/** An assignment, with its value as it is written. */
const assignmentPattern = /\b(\w+)=((?:\\.|'[^']*'|"(?:\\.|[^"\\])*"|[^\s;&|'"\\])*)/gs;

/** Returns the variables that a command line reads, and that only its environment can have set. */
export function listNeededVariables(line: string): readonly string[] {
  const text = line.replaceAll(quotedPattern, (_, inner = '') => inner.replaceAll(/\\./gs, ''));
  const assignments = [...line.matchAll(assignmentPattern)];
  const names = [...text.matchAll(referencePattern)].flatMap(({ 1: plain, 2: inBraces, index }) => {
    const name = plain ?? inBraces ?? '';
    const before = text.slice(0, index);
    if (loadsVariablesPattern.test(before)) return [];
    const [, , value = ''] = assignments.find(([, assigned]) => assigned === name) ?? [];
    // In `KEY="Bearer $KEY"`, the assignment comes after the reference.
    const readsItself = !value.startsWith("'") && new RegExp(`\\$(?:${name}\\b|\\{${name}\\})`).test(value);
    const extendsList = readsItself && listNamePattern.test(name) && /[: ]/.test(value);
    const isAssigned = !readsItself && new RegExp(`\\b${name}=\\S*\\s`).test(before);
    const isLoopVariable = new RegExp(`\\bfor ${name}\\b|\\bread\\b[^;&|\\n]* ${name}\\b`).test(before);
    return extendsList || isAssigned || isLoopVariable ? [] : [name];
  });
  return [...new Set(names)];
}
