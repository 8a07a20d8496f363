import { type Access, httpRoutes } from '../../src/peer/control/routes.ts';

const callers: Readonly<Record<Access, string>> = {
  public: 'nothing',
  read: 'a sign-in',
  write: 'a sign-in that acts',
  token: 'the token',
};

const head = '| request | what it does | needs at least |\n| --- | --- | --- |\n';

/** Returns docs/reference/api.md with its table of requests written anew from the routes. */
export function withRequestTable(page: string): string {
  const rows = httpRoutes.map(
    ({ method, path, summary, access = 'token' }) => `| \`${method} ${path}\` | ${summary} | ${callers[access]} |\n`,
  );
  const start = page.indexOf(head) + head.length;
  return page.slice(0, start) + rows.join('') + page.slice(start).replace(/^(?:\|.*\n)*/, '');
}
