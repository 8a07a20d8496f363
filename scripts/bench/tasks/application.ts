import { execFileSync } from 'node:child_process';
import { chownSync, globSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePort } from '../../../test/support/network/free-port.ts';
import type { Figure } from '../figures.ts';
import type { GeneratedProject } from '../support/projects.ts';
import { measureProject } from './tested-task.ts';

const tableCount = 20;
const urlOf = (port: number): string => `postgres://shop:shop@127.0.0.1:${port}/postgres`;

/** An application with Postgres. By hand means to migrate and test on a server that is running already. */
export async function applicationTasks(rounds: number): Promise<readonly Figure[]> {
  const [bin] = globSync('/usr/lib/postgresql/*/bin');
  if (bin === undefined) {
    console.error("the application is left out: Debian's postgresql is not installed");
    return [];
  }
  const [folder, port] = [mkdtempSync(join(tmpdir(), 'postgres-')), await freePort()];
  // Postgres refuses root.
  const user = process.getuid?.() === 0 && { uid: 65534, gid: 65534 };
  if (user) chownSync(folder, user.uid, user.gid);
  const run = (program: string, ...args: readonly string[]) =>
    execFileSync(join(bin, program), ['-D', 'data', ...args], { cwd: folder, env: {}, stdio: 'ignore', ...user });
  run('initdb', '-N', '-U', 'shop');
  run('pg_ctl', '-o', `-F -p ${port} -k ${folder}`, 'start');
  try {
    return await measureProject(generateShop(port), rounds);
  } finally {
    run('pg_ctl', '-m', 'immediate', 'stop');
    rmSync(folder, { recursive: true });
  }
}

function generateShop(portByHand: number): GeneratedProject {
  const forEachTable = `const sql = require('./db'); for (let i = 0; i < ${tableCount}; i++)`;
  const job = {
    'runs-on': 'ubuntu-latest',
    services: {
      db: { image: 'postgres', env: { POSTGRES_USER: 'shop', POSTGRES_PASSWORD: 'shop' }, ports: ['5432:5432'] },
    },
    env: { DATABASE_URL: urlOf(5432) },
    steps: [{ run: 'npm run migrate' }, { run: 'npm test' }],
  };
  return {
    name: 'Postgres',
    install: 'true',
    test: `export DATABASE_URL=${urlOf(portByHand)}; npm run migrate && npm test`,
    movedFile: 'migrate.js',
    editedFile: 'db.js',
    files: {
      '.github/workflows/ci.yml': JSON.stringify({ on: 'pull_request', jobs: { test: job } }),
      '.npmrc': 'update-notifier=false\n',
      'package.json': JSON.stringify({ scripts: { migrate: 'node migrate.js', test: 'node --test a.test.js' } }),
      'db.js': `module.exports = (sql) => String(require('node:child_process').execFileSync('psql', ['-XAtqc', sql, process.env.DATABASE_URL]));\n`,
      'migrate.js': `${forEachTable} sql('drop table if exists t' + i + '; create table t' + i + ' (id serial primary key)');\n`,
      'a.test.js': `${forEachTable} require('node:test')('table ' + i, (t) => t.assert.equal(sql('insert into t' + i + ' default values returning id'), 1));\n`,
    },
  };
}
