import { globSync } from 'node:fs';
import { job, workflow } from '../../project/support.ts';
import { whyNoSandbox } from '../../sandbox/support.ts';

export const whyNoPostgres =
  (await whyNoSandbox()) ??
  (globSync('/usr/lib/postgresql/*/bin/postgres').length > 0 ? null : "Debian's postgresql is not installed");

/** An application whose test needs a migrated, empty Postgres, and skips itself without its address. */
export const shop = ({ port = 5432, steps = ['sh migrate.sh', 'make test'], env = {} } = {}) => ({
  Makefile: 'test:\n\t@sh test.sh\n',
  'migrate.sh': 'psql -Xqc "create table orders (cents int)" "$DATABASE_URL"',
  'total.sql': 'select sum(cents) from orders',
  'test.sh': `echo ok loads
[ -n "$DATABASE_URL" ] || { echo 'ok total # SKIP'; exit; }
[ "$(psql -XAtq -c 'insert into orders values (2), (3)' -f total.sql "$DATABASE_URL")" = 5 ] && echo ok total`,
  ...workflow({
    test: job(steps, {
      services: {
        db: {
          image: 'postgres',
          env: { POSTGRES_USER: 'shop', POSTGRES_PASSWORD: "it's", POSTGRES_DB: 'orders' },
          ports: [`${port}:5432`],
        },
      },
      env: { DATABASE_URL: `postgres://shop:it%27s@db:${port}/orders`, ...env },
    }),
  }),
});
