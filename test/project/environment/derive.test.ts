import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { make } from '../../../src/ecosystems/table.ts';
import { Tree } from '../../../src/ecosystems/tree.ts';
import { findTestJob, listPreparingCommands, runStepsOf } from '../../../src/project/environment/test-job.ts';
import { findPublishingCommand, findRole } from '../../../src/project/read/commands.ts';
import { listCommands } from '../../../src/project/read/script.ts';
import { findMistake } from '../../../src/project/read/workflows/checks-file.ts';
import { findServiceKind, parseImage } from '../../../src/project/service-kinds.ts';
import { testProblemText } from '../../../src/view/text/test-problem-text.ts';
import { environmentOptions } from '../support.ts';
import { job, readJobs, workflow } from '../testing/repository.ts';

const $ = (expression: string): string => `\${{ ${expression} }}`;
const postgres = { services: { db: { image: 'postgres:17', ports: ['5433:5432'] } } };

async function choose(files: Readonly<Record<string, string>>) {
  const { environment } = environmentOptions(await readJobs(files));
  const chosen = findTestJob(environment.testJobs, { ecosystem: make, tree: Tree.of('', []), suites: [] });
  return { ...chosen, preparing: chosen && listPreparingCommands(chosen, false).map(({ text }) => text) };
}

test.each(
  Object.entries({
    test: [
      'npm test',
      'make lint test',
      'mix coveralls',
      'bundle exec rake spec',
      'uv run pytest -x',
      'CI=1 go test ./... | tee log',
      'sh scripts/tests-start.sh',
      'mvn -B verify',
      'python manage.py test',
      'make integration-test',
      'coverage run -m pytest',
    ],
    other: [
      'createdb shop_test',
      'cp .env.test .env',
      'rails db:test:prepare',
      'npm run migrate:test',
      'RAILS_ENV=test rake assets',
      'dotenv -e .env.test -- knex up',
      'mvn install -DskipTests',
      'export A=test',
    ],
    lint: ['ruff check tests', 'npm run lint', 'tsc --noEmit', 'coverage report'],
    install: ['pip install pytest'],
    docker: ['docker compose run web pytest'],
  }).flatMap(([role, lines]) => lines.map((line) => [line, role])),
)('`%s` has the role %s', (line, role) => {
  expect(listCommands(line, '').map(findRole)).toEqual([role]);
});

test.each(['npx prisma db push', 'npm run db:push', 'drizzle-kit push', 'yarn migrate:deploy'])(
  '`%s` does not publish',
  (line) => {
    expect(findPublishingCommand(line)).toBeUndefined();
    expect(findPublishingCommand(`${line} && git push`)).toBe('git push');
  },
);

test('each command of any script stands where it says', () => {
  const parts = fc.constantFrom(
    'a',
    ' ',
    '\n',
    '&&',
    '||',
    ';',
    '"',
    '$(',
    ')',
    'if ',
    'then ',
    'fi',
    '<<E',
    'cd ',
    'é😀',
  );
  fc.assert(
    fc.property(fc.string({ unit: parts }), (script) =>
      listCommands(script, '').every(({ start, text }) => script.startsWith(text, start)),
    ),
  );
});

describe('the test job', () => {
  test('is one whose services the peer can start, and not one for a browser', async () => {
    const jobs = {
      search: job(['make test'], { services: { es: { image: 'elasticsearch:8' } } }),
      unit: job(['make test']),
      ui: job(['npx playwright test'], postgres),
      integration: job(['make integration-test'], postgres),
    };
    expect((await choose(workflow(jobs))).job?.name).toBe('integration');
  });

  test('prepares with what comes before its tests, except installs, linters and git', async () => {
    const steps = [
      'npm ci',
      'npm run lint',
      'sudo apt-get install gettext\n(git clean -fd)\ncp a b',
      'npm run migrate && npm test && rm b',
      'rm a',
    ];
    expect((await choose(workflow({ ci: job(steps, postgres) }))).preparing).toEqual(['cp a b', 'npm run migrate']);
  });

  test.each<[string, object]>([
    [
      'bin/rails db:test:prepare test test:system',
      { preparing: ['bin/rails db:test:prepare'], command: { text: 'bin/rails test' } },
    ],
    ['npm test && npx codecov', { command: { text: 'npm test' }, step: { script: 'npm test && :' } }],
  ])('is found in `%s`, also in a container with an `environment`', async (line, expected) => {
    const rest = { ...postgres, environment: 'test', container: { image: 'ruby', env: { HOST: 'db' } } };
    const chosen = await choose(workflow({ ci: job([line], rest) }));
    expect(chosen).toMatchObject(expected);
    expect(chosen.step?.env).toEqual({ HOST: 'db' });
  });

  test.each([
    { ci: job([`echo "PART=${$('matrix.n')}" >> $GITHUB_ENV`, 'make test'], { strategy: { matrix: { n: [1, 2] } } }) },
    { a: job(['make test'], { env: { PART: 'a' } }), b: job(['make test'], { env: { PART: 'b' } }) },
  ])('gives no variable by which CI splits its tests: %#', async (jobs) => {
    expect((await choose(workflow(jobs))).shardVariables).toEqual(['PART']);
  });

  test('of a library leaves the build to the warm checkout', async () => {
    expect((await choose(workflow({ ci: job(['npm ci', 'npm run build', 'npm test']) }))).preparing).toEqual([]);
  });

  test('keeps a variable of its matrix that names the database, and none that may select a shard', async () => {
    const env = { DB: $('matrix.db'), PART: $('matrix.part'), MODE: 'ci' };
    const strategy = { matrix: { db: ['sqlite', 'postgres'], part: [1, 2] } };
    const { step, shardVariables } = await choose(workflow({ ci: job(['make test'], { ...postgres, env, strategy }) }));
    expect([step?.env.DB, shardVariables]).toEqual(['postgres', ['PART']]);
  });

  test('knows the ports of its services, the repository and the runner', async () => {
    const names = [
      'job.services.db.ports[5432]',
      'github.repository',
      'github.event.repository.default_branch',
      'runner.arch',
    ];
    const rest = { ...postgres, 'cache-mode': 'read' };
    const { step } = await choose(
      workflow({ ci: job([{ run: 'make test', env: { ALL: names.map($).join(' ') } }], rest) }),
    );
    expect(step?.env.ALL).toBe(`5433 acme/widgets main ${process.arch.toUpperCase()}`);
    expect(step?.runnerEnv).toMatchObject({ GITHUB_REPOSITORY: 'acme/widgets', GITHUB_WORKFLOW: expect.any(String) });
  });
});

describe('services', () => {
  test('come from Compose with its override, its variables and what they depend on', async () => {
    const [planned] = await readJobs({
      ...workflow({
        ci: job([
          'docker compose up -d --wait db',
          'until docker compose exec db pg_isready; do sleep 1; done',
          'make test',
          'docker compose down',
        ]),
      }),
      '.env.example': '\uFEFFSECRET="it is"\r\n',
      'compose.yml': JSON.stringify({
        services: {
          db: {
            image: `postgres:\${V:-16}`,
            environment: { POSTGRES_PASSWORD: '$SECRET$$' },
            depends_on: { cache: {} },
            volumes: ['./sql/:/docker-entrypoint-initdb.d:ro'],
          },
          cache: { image: 'redis', ports: [{ published: 6380, target: 6379 }] },
          web: { build: '.' },
        },
      }),
      'compose.override.yml': 'services: { db: { ports: ["127.0.0.1:5433:5432"] } }',
    });
    expect(planned?.services).toMatchObject([
      {
        name: 'db',
        image: 'postgres:16',
        env: { POSTGRES_PASSWORD: 'it is$' },
        ports: { 5432: 5433 },
        initFiles: ['sql'],
      },
      { name: 'cache', ports: { 6379: 6380 } },
    ]);
    expect(planned && runStepsOf(planned).map(({ script }) => script)).toEqual(['make test']);
  });

  test('come from `docker run -d`', async () => {
    const line = 'docker run --rm -d --name db -e MYSQL_DATABASE=shop -p 3307:3306 mysql:8.4';
    const [planned] = await readJobs(workflow({ ci: job([line, 'make test']) }));
    expect(planned?.services).toMatchObject([
      { name: 'db', image: 'mysql:8.4', env: { MYSQL_DATABASE: 'shop' }, ports: { 3306: 3307 } },
    ]);
  });

  test.each([
    ['registry.test:5000/pgvector/pgvector:0.8.0-pg17@sha256:1', 'Postgres', '17'],
    ['mongo:4.2.1-bionic', 'MongoDB', '4.2'],
    ['valkey/valkey:alpine', 'Valkey', null],
    ['mongo-express', undefined, null],
  ])('%s is %s %s', async (image, title, version) => {
    const [planned] = await readJobs(workflow({ ci: job(['make test'], { services: { db: image } }) }));
    expect([planned?.services.map(findServiceKind)[0]?.title, parseImage(image).version]).toEqual([title, version]);
  });

  test.each([
    ['local-service', 'localhost:5433'],
    ['blocked-host', 'db'],
    ['blocked-host', 'nas.lan:5432'],
    ['ci-service', 'postgres'],
  ])('of the person are never advised: %s %s', (code, subject) => {
    expect(testProblemText({ code, subject })).not.toContain('allowHosts');
  });
});

describe('.peer/checks.yml', () => {
  const file = 'jobs:\n  test:\n    steps:\n      - run: ./prepare\n      - run: ./all\n';

  test.each([file, `\uFEFF${file.replaceAll('\n', '\r\n')}`])(
    'replaces the files of CI, and ends with its tests',
    async (text) => {
      const chosen = await choose({ ...workflow({ ci: job(['make test'], postgres) }), '.peer/checks.yml': text });
      expect([chosen.preparing, chosen.command?.text]).toEqual([['./prepare'], './all']);
    },
  );

  test.each([
    [file.replace('steps', 'step'), 'line 3: unknown key "step"'],
    [file.replace('- run: ./all', '- ./all'), 'line 5: steps: expected "run" or "uses"'],
    [file.replace('test:', 'tests:'), 'line 1: test: expected a job with "steps"'],
    [`${file}    services:\n      db:\n        ports: [5432]\n`, 'line 7: image: expected an image'],
    [`${file}    env:\n      - A=b\n`, 'line 6: env: expected lines of'],
    [file.replace('    steps', '\tsteps'), 'line 3: Tabs'],
    ['', 'line 1: expected "jobs"'],
  ])('names the line of a mistake: %#', (text, mistake) => {
    expect(findMistake(text)).toContain(mistake);
  });
});
