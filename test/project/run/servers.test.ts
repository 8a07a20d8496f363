// @module-tag slow

import { writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { serialize } from 'bson';
import { expect, onTestFinished, test } from 'vitest';
import { Tree } from '../../../src/ecosystems/tree.ts';
import { Programs } from '../../../src/project/run/programs.ts';
import { Services } from '../../../src/project/run/services/services.ts';
import { Shell } from '../../../src/project/run/shell/shell.ts';
import { findMicromamba } from '../../../src/project/run/tools/micromamba.ts';
import { Packages } from '../../../src/project/run/tools/packages.ts';
import { useFolder } from '../../agents/support.ts';
import { placesIn, sandboxesFor, whyNoSandbox } from '../../sandbox/support.ts';
import { isLongRun, leftToLongRun } from '../../support/vitest/long-run.ts';
import { patientMs } from '../../support/wait.ts';
import { job, pipelineOf, workflow, writeTree } from '../support.ts';
import { useRealMicromamba } from './tools/support.ts';

const folder = useFolder();
useRealMicromamba();
const packages = new Packages({ folder: join(tmpdir(), 'issue-mesh-tests', 'servers'), isEnabled: true });
const whyNot = isLongRun ? await whyNoSandbox() : leftToLongRun;

const mysql = {
  environment: { MYSQL_ROOT_PASSWORD: "r'\\", MYSQL_DATABASE: 'my-shop', MYSQL_USER: 'ann', MYSQL_PASSWORD: 'pw' },
};
const mysqlQuery = `mysql -h db -P 4000 -u ann -ppw my-shop -e 'select * from seeded, packed; set time_zone = "Asia/Tokyo"' && mysql -h db -P 4000 -u root -p"r'\\\\" -e 'create database other'`;
const redis = { command: 'redis-server --requirepass pw' };
const redisQuery = `bash -c 'exec 3<> /dev/tcp/db/4000; printf "AUTH pw\\r\\nPING\\r\\n" >&3; head -n 2 <&3' | tr -d '\\r\\n' | grep -x +OK+PONG`;

/** MongoDB names the ways to log in only for a user that exists. */
function mongoQuery(): string {
  const message = Buffer.concat([
    Buffer.alloc(21),
    serialize({ hello: 1, saslSupportedMechs: 'admin.ann', $db: 'admin' }),
  ]);
  message.writeInt32LE(message.length, 0);
  message.writeInt32LE(2013, 12);
  const onReply = '(reply) => process.exit(reply.includes("SCRAM") ? 0 : 1)';
  return `node -e 'net.connect(4000, "db").on("data", ${onReply}).write(Buffer.from("${message.toString('hex')}", "hex"))'`;
}

test.for<[image: string, port: number, service: object, query: string]>([
  [
    'pgvector/pgvector:pg18',
    5432,
    {
      environment: { POSTGRES_USER: 'ann', POSTGRES_PASSWORD: 'pw', TZ: 'Asia/Tokyo' },
      command: 'postgres -c max_connections=7',
    },
    `psql -Atc 'select current_setting($$max_connections$$), extract(timezone_hour from now())' postgres://ann:pw@db:4000/ann | grep -x '7|9' &&
    psql -Atc "create extension vector; select * from seeded, packed; select 'a' < 'B'" postgres://ann:pw@db:4000/ann | grep -x t && ! psql -l postgres://ann:no@db:4000`,
  ],
  ['mysql:8.4', 3306, mysql, mysqlQuery.replaceAll('mysql ', 'mysql --loose-ssl-mode=disabled ')],
  ['mariadb', 3306, mysql, mysqlQuery],
  ['redis', 6379, redis, redisQuery],
  ['valkey/valkey', 6379, redis, redisQuery],
  [
    'mongo:7',
    27017,
    { environment: { MONGO_INITDB_ROOT_USERNAME: 'ann', MONGO_INITDB_ROOT_PASSWORD: 'pw' } },
    mongoQuery(),
  ],
])(
  '%s runs with the declared user, name and port',
  { timeout: 900_000 },
  async ([image, port, service, line], { skip, signal }) => {
    skip(whyNot !== null, whyNot ?? '');
    skip((await findMicromamba()) === null, 'it needs micromamba');
    const db = { image, ports: [`4000:${port}`], volumes: ['./init:/docker-entrypoint-initdb.d'], ...service };
    const files = {
      ...workflow({ ci: job(['docker compose up -d', 'make test']) }),
      'compose.yml': JSON.stringify({ services: { db } }),
      'init/1.sql': `${'-- padding\n'.repeat(100_000)}create table seeded (id int);`,
      'init/2.sql.gz': '',
      'init/3.js': '',
    };
    const paths = placesIn(folder.path);
    const sandbox = (await sandboxesFor(folder.path)).open(() => {});
    onTestFinished(() => sandbox.close());
    const options = { sandbox, paths, tagPrefix: `${crypto.randomUUID()}.` };
    const tree = Tree.of(paths.clone, writeTree(paths.clone, files));
    writeFileSync(join(paths.clone, 'init/2.sql.gz'), gzipSync('create table packed (n int);'));
    const pipeline = await pipelineOf(tree);
    const declared = pipeline.jobs.flatMap((one) => one.services);
    const services = new Services({
      ...options,
      pipeline,
      tree,
      programs: new Programs(packages),
      onNotice: () => {},
    });
    try {
      await services.start(declared, signal);
      expect(
        services.statusesOf(declared, false).map((status) => ('problem' in status ? status.problem : status.type)),
      ).toEqual(['running']);
      expect(services.statusesOf(declared, false)).toMatchObject([{ ignored: port === 27017 ? ['init/3.js'] : [] }]);
      const shell = new Shell({ ...options, sandbox: services.sandbox, onEvent: () => {} });
      const deadline = { remainingLimits: () => ({ wallMs: patientMs, idleMs: patientMs }), signal };
      expect(
        (await shell.run('test', { name: image, line, folder: '', program: null }, deadline))?.tail,
      ).toBeUndefined();
    } finally {
      await services.stop();
    }
  },
);
