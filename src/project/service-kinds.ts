import type { Service, Variables } from './pipeline.ts';

/**
 * How the peer runs what an image would. The scripts run in `sh`, in an empty folder, with `$PORT` and `variables`, and
 * with the declared options as `$@`. They probe and change the server through its Unix socket, because nothing else can be behind that.
 */
export interface ServiceKind {
  readonly title: string;
  /** Matches the image's name, without its registry, owner and tag. */
  readonly images: RegExp;
  readonly port: number;
  /** The server's program. It prints its version for `--version`. */
  readonly program: string;
  /** Where a PC has it, besides the PATH. */
  readonly folders: readonly string[];
  /** Of conda-forge, the server first. */
  readonly packages: readonly string[];
  /** How many parts of a version name a line: Postgres 17, MySQL 8.4. */
  readonly lineLength: 1 | 2;
  /** The title of a kind that speaks the same protocol, for a PC that cannot have this one. */
  readonly substitute?: string;
  /** The extension that an image adds: its package, and its name for the server. */
  readonly extensions?: Readonly<Record<string, string>>;
  /** Reads the variables that the official image documents. */
  readonly variables: (service: Service) => Variables | Promise<Variables>;
  readonly initialize?: string;
  readonly start: string;
  readonly probe: string;
  /** Creates the users and the database. */
  readonly configure?: string;
  /** Runs the SQL on its standard input. */
  readonly runSql?: string;
  /** Matches the image's variables, options and first files that the peer cannot honour. */
  readonly unsupported?: RegExp;
}

const postgres: ServiceKind = {
  title: 'Postgres',
  images: /^(?:postgres(?:ql)?|pgvector|postgis|pgautoupgrade)$/,
  port: 5432,
  program: 'postgres',
  folders: ['/usr/lib/postgresql/*/bin', '/usr/pgsql-*/bin'],
  packages: ['postgresql'],
  lineLength: 1,
  extensions: { pgvector: 'vector', postgis: 'postgis' },
  variables: ({ env, image }) => {
    const user = env.POSTGRES_USER || env.POSTGRESQL_USERNAME || 'postgres';
    const password = env.POSTGRES_PASSWORD || env.POSTGRESQL_PASSWORD || '';
    return {
      POSTGRES_USER: user,
      POSTGRES_PASSWORD: password || user,
      POSTGRES_DB: env.POSTGRES_DB || env.POSTGRESQL_DATABASE || user,
      AUTH: password === '' || env.POSTGRES_HOST_AUTH_METHOD === 'trust' ? 'trust' : 'md5',
      // The images sort as en_US, except those of Alpine.
      SORTS_AS_ENGLISH: image.includes('alpine') ? '' : 'yes',
      EXTENSION: image.includes('postgis') ? 'postgis' : '',
    };
  },
  initialize: `export PGHOST="$PWD" PGPORT="$PORT" PGUSER="$POSTGRES_USER"
printf '%s\\n' "$POSTGRES_PASSWORD" > password
create() { initdb -N -D data -E UTF8 -U "$PGUSER" --pwfile=password -A trust "$@" > /dev/null; }
{ [ -n "$SORTS_AS_ENGLISH" ] && { create --locale=en_US.UTF-8 || create --locale=C.UTF-8 --locale-provider=icu --icu-locale=en-US; }; } 2> /dev/null ||
  create --locale=C.UTF-8
printf 'local all all trust\\nhost all all all %s\\n' "$AUTH" > data/pg_hba.conf`,
  start:
    'postgres "$@" -D data -p "$PORT" -k "$PWD" -h 127.0.0.1,::1 -F -c full_page_writes=off -c synchronous_commit=off',
  probe: 'pg_isready -q -d postgres',
  configure: `[ "$POSTGRES_DB" = postgres ] || createdb -- "$POSTGRES_DB"
export PGDATABASE="$POSTGRES_DB"
[ -z "$EXTENSION" ] || psql -Xqc "create extension $EXTENSION"`,
  runSql: 'psql -Xq -v ON_ERROR_STOP=1',
  unsupported: /^POSTGRES_INITDB_ARGS$/,
};

function mysqlVariables({ env }: Service): Variables {
  const read = (name: string): string => env[`MARIADB_${name}`] || env[`MYSQL_${name}`] || '';
  const quote = (text: string): string => `'${text.replaceAll(/['\\]/g, '$&$&')}'`;
  const [database, user, rootPassword] = [read('DATABASE'), read('USER'), read('ROOT_PASSWORD')];
  const name = `\`${database.replaceAll('`', '``')}\``;
  const hasUser = user !== '' && user !== 'root';
  const statements = [
    `create user root@'%' identified by ${quote(rootPassword)}`,
    `grant all on *.* to root@'%' with grant option`,
    `drop user if exists root@'127.0.0.1', root@'::1'`,
    database && `create database if not exists ${name}`,
    hasUser && `create user ${quote(user)}@'%' identified by ${quote(read('PASSWORD'))}`,
    hasUser && database && `grant all on ${name}.* to ${quote(user)}@'%'`,
    `alter user root@localhost identified by ${quote(rootPassword)}`,
  ];
  return {
    SQL: statements.filter(Boolean).join(';\n'),
    MYSQL_DATABASE: database,
    MYSQL_ROOT_PASSWORD: rootPassword,
    MYSQL_USER: hasUser ? user : '',
    MYSQL_PASSWORD: read('PASSWORD'),
    SKIP_TZINFO: read('INITDB_SKIP_TZINFO'),
  };
}

/** The data is thrown away, so nothing needs to reach the disk. */
const mysqlOptions = '--datadir="$PWD/data" --innodb-flush-log-at-trx-commit=0 --skip-innodb-doublewrite';

const mysqlFamily = (server: string, client: string, tzinfo: string, options: string) => ({
  port: 3306,
  program: server,
  folders: ['/usr/sbin', '/usr/libexec'],
  lineLength: 2 as const,
  variables: mysqlVariables,
  start: `${server} --no-defaults --skip-log-bin ${options} "$@" ${mysqlOptions} --socket="$PWD/socket" --port="$PORT" --skip-name-resolve`,
  probe: `${client} --no-defaults -S socket -u root -e 'select 1'`,
  // MySQL accepts a password without TLS only after that user's first login. In CI, the health check makes it.
  configure: `[ -n "$SKIP_TZINFO" ] || ${tzinfo} /usr/share/zoneinfo 2> /dev/null | ${client} --no-defaults -S socket -u root mysql || :
${client} --no-defaults -S socket -u root -e "$SQL"
log_in() { MYSQL_PWD="$2" ${client} --no-defaults -h 127.0.0.1 -P "$PORT" -u "$1" -e 'do 1'; }
log_in root "$MYSQL_ROOT_PASSWORD"
[ -z "$MYSQL_USER" ] || log_in "$MYSQL_USER" "$MYSQL_PASSWORD"
export MYSQL_UNIX_PORT="$PWD/socket" MYSQL_PWD="$MYSQL_ROOT_PASSWORD"`,
  runSql: `${client} --no-defaults -u root --database="$MYSQL_DATABASE"`,
});

const mysql: ServiceKind = {
  ...mysqlFamily(
    'mysqld',
    'mysql',
    'mysql_tzinfo_to_sql',
    '--loose-mysqlx=0 --performance-schema=0 --secure-file-priv=NULL --innodb-flush-method=nosync',
  ),
  title: 'MySQL',
  images: /^(?:mysql(?:-server)?|percona(?:-server)?)$/,
  packages: ['mysql-server', 'mysql-client'],
  substitute: 'MariaDB',
  initialize: `mysqld --no-defaults "$@" ${mysqlOptions} --innodb-flush-method=nosync --initialize-insecure`,
};

const mariadb: ServiceKind = {
  ...mysqlFamily('mariadbd', 'mariadb', 'mariadb-tzinfo-to-sql', '--character-set-server=utf8mb4'),
  title: 'MariaDB',
  images: /^mariadb$/,
  // conda-forge's `mariadb` is a client library.
  packages: [],
  substitute: 'MySQL',
  initialize: `mariadb-install-db --no-defaults ${mysqlOptions} --skip-test-db --skip-name-resolve --auth-root-authentication-method=normal > /dev/null`,
};

const redisFamily = (name: string) => ({
  images: new RegExp(`^${name}$`),
  port: 6379,
  program: `${name}-server`,
  folders: [],
  packages: [`${name}-server`],
  lineLength: 1 as const,
  // Only Bitnami's image reads a variable.
  variables: ({ command, env, image }: Service) => ({
    PASSWORD:
      /--requirepass ["']?([^\s"']+)/.exec(command.join(' '))?.[1] ??
      (image.includes('bitnami') ? (env[`${name.toUpperCase()}_PASSWORD`] ?? '') : ''),
  }),
  start: `${name}-server "$@" --port "$PORT" --unixsocket socket --save '' --requirepass "$PASSWORD"`,
  probe: '[ -S socket ]',
});

/** Sends the message `$1` to MongoDB, and fails unless the reply has `ok: 1`. No package of the server has a client. */
const mongoClient = `const socket = net.connect(\`mongodb-\${process.env.PORT}.sock\`);
socket.write(Buffer.from(process.argv[1], "base64"));
socket.once("data", (reply) => process.exit(reply.readDoubleLE(reply.lastIndexOf("\\x01ok\\0") + 4) === 1 ? 0 : 1));`;

/** An OP_MSG of the wire protocol: its header, no flags, and one document. */
async function encodeMongoCommand(command: object): Promise<string> {
  const { serialize } = await import('bson');
  const message = Buffer.concat([Buffer.alloc(21), serialize({ ...command, $db: 'admin' })]);
  message.writeInt32LE(message.length, 0);
  message.writeInt32LE(2013, 12);
  return message.toString('base64');
}

const mongodb: ServiceKind = {
  title: 'MongoDB',
  images: /^mongo(?:db(?:-community-server)?)?$/,
  port: 27017,
  program: 'mongod',
  folders: [],
  packages: ['mongodb'],
  lineLength: 1,
  variables: async ({ env: { MONGO_INITDB_ROOT_USERNAME: user, MONGO_INITDB_ROOT_PASSWORD: pwd } }) => ({
    CLIENT: mongoClient,
    PING: await encodeMongoCommand({ ping: 1 }),
    CREATE_USER: user && pwd ? await encodeMongoCommand({ createUser: user, pwd, roles: ['root'] }) : '',
  }),
  initialize: 'mkdir data',
  start: `mongod "$@" --quiet --dbpath data --port "$PORT" --unixSocketPrefix "$PWD" --ipv6 --bind_ip_all --wiredTigerCacheSizeGB 0.25 \${CREATE_USER:+--auth}`,
  probe: '[ -S "mongodb-$PORT.sock" ] && "$NODE" -e "$CLIENT" "$PING"',
  // Its client runs scripts and starts a replica set, and no package has it.
  unsupported: /\.js$|^--replSet/,
  configure: '[ -z "$CREATE_USER" ] || "$NODE" -e "$CLIENT" "$CREATE_USER"',
};

export const serviceKinds: readonly ServiceKind[] = [
  postgres,
  mysql,
  mariadb,
  { ...redisFamily('redis'), title: 'Redis', substitute: 'Valkey' },
  { ...redisFamily('valkey'), title: 'Valkey', substitute: 'Redis' },
  mongodb,
];

/** Splits `docker.io/pgvector/pgvector:0.8.0-pg17@sha256:…` into `pgvector` and the server's version, `17`. */
export function parseImage(image: string): { readonly name: string; readonly version: string | null } {
  const [name = '', tag = ''] = (image.replace(/@.*/, '').split('/').at(-1) ?? '').split(':');
  return { name, version: (/pg(\d+)/.exec(tag) ?? /^([1-9]\d*(?:\.\d+)?)/.exec(tag))?.[1] ?? null };
}

export const findServiceKind = ({ image }: Service): ServiceKind | undefined =>
  serviceKinds.find(({ images }) => images.test(parseImage(image).name));

/** A mapping of another port than the image's own belongs to a server that was told to listen there. */
export const portOf = ({ ports }: Service, { port }: ServiceKind): number =>
  ports[port] ?? Object.values(ports)[0] ?? port;

/** `DB: postgres` chooses a database, and not a part of the tests. */
export const namesService = (value: string, services: readonly Service[]): boolean =>
  services.some(
    ({ name, env, ports }) =>
      value.includes(name) || [...Object.values(env), ...Object.values(ports).map(String)].includes(value),
  ) ||
  (services.length > 0 && /postgres|pgsql|mysql|mariadb|mongo|redis/i.test(value));
