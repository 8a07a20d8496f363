import { type Access, httpRoutes } from '../../src/peer/control/routes.ts';

const callers: Readonly<Record<Access, string>> = {
  public: 'None',
  read: 'Read-only sign-in',
  write: 'Sign-in with write access',
  token: 'Token',
};

const head = '| Request | Description | Minimum access |\n| --- | --- | --- |\n';

/** Returns docs/reference/api.md with its table of requests written anew from the routes. */
export function withRequestTable(page: string): string {
  const rows = httpRoutes.map(
    ({ method, path, summary, access = 'token' }) => `| \`${method} ${path}\` | ${summary} | ${callers[access]} |\n`,
  );
  const start = page.indexOf(head) + head.length;
  return page.slice(0, start) + rows.join('') + page.slice(start).replace(/^(?:\|.*\n)*/, '');
}
