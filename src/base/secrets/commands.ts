import { Secrets } from './secrets.ts';
import { secretsInVariable } from './values.ts';

const assignmentPattern = /([\w-]+)=("[^"]*"|'[^']*'|[^\s'"]+)/g;
/** `$KEY` or `${KEY}`, perhaps at the end of a statement. */
const referencePattern = /^\$(?:[A-Za-z_]\w*|\{[A-Za-z_]\w*\});?$/;

/**
 * Masks the secrets that a command line assigns, as in `API_KEY=… make check`. A reference, as in `API_KEY=$MY_API_KEY`,
 * is no secret. Every PC gets the same result.
 */
export function maskAssignments(command: string): string {
  const assigned = new Secrets();
  for (const [, name = '', value = ''] of command.matchAll(assignmentPattern)) {
    // The shell expands nothing in single quotes.
    const isReference = (secret: string): boolean => !value.startsWith("'") && referencePattern.test(secret);
    const found = secretsInVariable(name, value);
    if (!found.some(isReference)) assigned.registerVariables({ [name]: value });
    else
      assigned.registerAll(
        name,
        found.filter((secret) => !isReference(secret)),
      );
  }
  return assigned.redactUserInput(command);
}

/**
 * Returns the text from which a command's id or digest is computed. It masks references too, as 0.10.0 does, so that
 * the PCs of a mixed mesh agree on which commands are the same.
 */
export function toComparableCommand(command: string): string {
  const assigned = new Secrets();
  for (const [, name = '', value] of command.matchAll(assignmentPattern)) assigned.registerVariables({ [name]: value });
  return assigned.redactUserInput(command);
}
