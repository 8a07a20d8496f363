import { expect, test } from 'vitest';
import { readCase } from '../cases.ts';

async function readWithoutSandbox(job: object) {
  const manifest = { scripts: { test: 'node --test' } };
  const { pipeline } = await readCase({
    files: { 'package.json': manifest, 'a.test.js': '', '.peer/checks.yml': { jobs: { test: job } } },
    change: { 'a.js': '' },
    pc: { isConfined: false, isInPlace: true },
  });
  const fileSteps = pipeline.jobs.filter(({ id }) => id.startsWith('.peer/')).flatMap(({ steps }) => steps);
  return { problem: pipeline.problem, suites: pipeline.suites.map(({ id }) => id), stepCount: fileSteps.length };
}

const tests = { run: 'node --test checks' };

test.each([
  'node --test checks/sum.js',
  'npm ci && npm run build && npm run test:unit',
  'corepack enable\npnpm install --frozen-lockfile\npnpm lint\npnpm test',
  'set -e\ncd web\nnpx tsc --noEmit\nnpx vitest run 2>&1 # fast & small',
  "pip install -r requirements.txt\nruff check .\npytest --ignore=tests/docker -k 'not slow'",
  'uv sync --frozen && uv run pytest',
  'go vet ./... && go test -race ./...',
  'cargo test --workspace',
  'make -j4 lint test',
  'make -C api all test',
  'mvn -B clean verify',
  'bundle exec rake test',
  'sh test.sh',
  './gradlew check',
  './gradlew build',
  'python manage.py test',
  'python -m pytest -q',
  'pnpm --filter web test',
  './scripts/run-tests.sh',
  'php artisan test',
  'cd web && npx eslint --config ../eslint.config.js .',
])('without a sandbox, the job `test` with %j runs, and verifies', async (run) => {
  const { problem, suites, stepCount } = await readWithoutSandbox({ steps: [{ run }] });
  expect([problem, suites, stepCount]).toEqual([null, ['.peer/checks.yml'], 1]);
});

test.each([
  'git config --global user.name test',
  'node server.js &',
  'npm run test:server &',
  'DATABASE_URL=postgres://db/app pytest',
  'env CI=1 pytest',
  'export DATABASE_URL=x',
  'pytest --database postgres://db/app',
  'make test DATABASE=app',
  'npm run db:migrate',
  './prepare.sh',
  'sudo make test',
  'npm install -g jest',
  'pip install --user -r requirements.txt',
  'brew install redis',
  'make test install',
  'make reset test',
  'bundle exec rake db:drop test',
  './gradlew flywayMigrate',
  './gradlew test publish',
  'kubectl delete namespace test',
  'terraform workspace delete test',
  'echo x >> ~/.npmrc',
  'pytest "$(git config --global a.b c)"',
  'pytest --basetemp=/var/data',
  'mix do ecto.drop + test',
  'python manage.py flush --noinput --database test',
  'dotnet ef database drop -f --project test',
  'make reset-test-db',
  'make test-db-up',
  'yarn global add jest',
  'npm uninstall -g eslint',
  'npm link test-utils',
  'npx start-server-and-test start 3000 test',
  'npx pm2 start test-server.js',
  './scripts/start-test-server.sh',
  'pkill test-server',
  'make -C ../other test',
  'pytest --basetemp ../../x',
  'cd',
  'cd ../other',
  'for one in a b; do rm $one; done',
])('without a sandbox, %j keeps the whole job from running, and is named', async (run) => {
  const { problem, stepCount } = await readWithoutSandbox({ steps: [tests, { run }] });
  expect([problem, stepCount]).toEqual([{ code: 'no-sandbox', subject: run }, 0]);
});

test.each<[string, object]>([
  ['rm -rf data', { steps: [{ run: 'pytest || rm -rf data' }] }],
  ['tee log', { steps: [{ run: 'pytest | tee log' }] }],
  ['DATABASE_URL', { env: { DATABASE_URL: 'postgres://localhost/app' }, steps: [tests] }],
  ['DATABASE_URL', { steps: [{ run: 'npm test', env: { DATABASE_URL: 'postgres://localhost/app' } }] }],
  ['PGDATABASE', { env: { PGDATABASE: 'app_test' }, steps: [{ run: 'npm test' }] }],
  ['DB', { steps: [{ run: 'npm test', env: { DB: `$${'{{ secrets.DB }}'}` } }] }],
  ['postgres', { services: { db: { image: 'postgres:17' } }, steps: [tests] }],
  ['npm start', { steps: [{ run: 'npm start', background: true }, tests] }],
  ['acme/start-database', { steps: [{ uses: 'acme/start-database@v1' }, tests] }],
  ['test()', { steps: [{ run: 'test()', shell: 'python' }] }],
])('without a sandbox, a job with %s does not run', async (need, job) => {
  const { problem, stepCount } = await readWithoutSandbox(job);
  expect([problem, stepCount]).toEqual([{ code: 'no-sandbox', subject: expect.stringContaining(need) }, 0]);
});

test("the project's own command stands in for a job that only adds a harmless variable to it", async () => {
  const job = { env: { FORCE_COLOR: 1 }, steps: [{ run: 'npm test' }] };
  expect(await readWithoutSandbox(job)).toMatchObject({
    problem: null,
    suites: [expect.stringContaining('npm test')],
    stepCount: 0,
  });
});

test('a change cannot make the job plain', async () => {
  const fileWith = (run: string) => ({ '.peer/checks.yml': { jobs: { test: { steps: [{ run }] } } } });
  const { pipeline } = await readCase({
    files: fileWith('./prepare.sh'),
    change: fileWith('pytest'),
    pc: { isConfined: false },
  });
  expect(pipeline.problem).toEqual({ code: 'no-sandbox', subject: './prepare.sh' });
});
