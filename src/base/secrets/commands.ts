import { Secrets } from './secrets.ts';

/** Masks the secrets that a command line assigns, as in `API_KEY=… make check`. Every PC gets the same result. */
export function maskAssignments(command: string): string {
  const assigned = new Secrets();
  for (const [, name = '', value] of command.matchAll(/([\w-]+)=("[^"]*"|'[^']*'|[^\s'"]+)/g))
    assigned.registerVariables({ [name]: value });
  return assigned.redactUserInput(command);
}
