import { type Assignment, type Command, type For, parse, type Word, type WordPart } from 'unbash';

type ShellNode = Assignment | Command | For | Word | WordPart;

/** These can set any variable. */
const loaders = ['.', 'source', 'eval'];

/** `PYTHONPATH=src:$PYTHONPATH` extends a list that is usually empty, also on the PC that has set the command. */
const listAssignmentPattern = /^(\w*(?:PATH|LIB|FLAGS|OPTS|OPTIONS?))=.*[: ]/s;

/** Yields each node of a syntax tree twice, in the order of the text: before its parts, and after them. */
function* walk(value: unknown): Generator<readonly [node: ShellNode, phase: 'enter' | 'leave']> {
  if (typeof value !== 'object' || value === null) return;
  if ('type' in value) yield [value as ShellNode, 'enter'];
  // unbash parses the parts of a word on demand, and only `toJSON` lists them.
  const fields = 'toJSON' in value && typeof value.toJSON === 'function' ? value.toJSON() : value;
  for (const child of Object.values(fields)) yield* walk(child);
  if ('type' in value) yield [value as ShellNode, 'leave'];
}

/** Returns the name in `$KEY` or `${KEY}`, but not in `${KEY:-default}` or `$?`. */
function findReference(node: ShellNode): string | undefined {
  if (node.type === 'SimpleExpansion') return node.text.slice(1);
  return node.type === 'ParameterExpansion' && node.operation === undefined ? node.parameter : undefined;
}

/** Returns the variables that a node provides, from its start or from its end. */
function listProvided(node: ShellNode, phase: 'enter' | 'leave'): readonly string[] {
  if (phase === 'leave') {
    if (node.type === 'Assignment') return [node.name];
    return node.type === 'Command' && node.name?.value === 'read' ? node.args.map(({ text }) => text) : [];
  }
  if (node.type === 'For') return [node.name.value];
  const [, list] =
    ((node.type === 'Assignment' || node.type === 'Word') && listAssignmentPattern.exec(node.text)) || [];
  return list === undefined ? [] : [list];
}

/** Returns the variables that a command line reads, and that only its environment can have set. */
export function listNeededVariables(line: string): readonly string[] {
  const provided = new Set<string>();
  const needed = new Set<string>();
  for (const [node, phase] of walk(parse(line))) {
    if (node.type === 'Command' && loaders.includes(node.name?.value ?? '')) break;
    for (const name of listProvided(node, phase)) provided.add(name);
    const name = findReference(node);
    if (name !== undefined && /^[A-Za-z_]\w*$/.test(name) && !provided.has(name)) needed.add(name);
  }
  return [...needed];
}
