import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { readWorkflows } from '../../../src/project/read/workflows/read-workflows.ts';
import type { CiJob } from '../../../src/project/read/workflows/workflow.ts';
import { $ } from '../support.ts';

const ci = '.github/workflows/ci.yml';

const planFiles = (files: Record<string, unknown>, changedPaths: readonly string[] | null = null, isOnGitHub = true) =>
  readWorkflows({
    files: Object.keys(files),
    readFile: async (path) => (typeof files[path] === 'string' ? files[path] : stringify(files[path])),
    baseBranch: 'main',
    changedPaths,
    repository: { type: 'github', owner: 'acme', name: 'app', ...(!isOnGitHub && { server: 'https://forge.test' }) },
  });
const job = (steps: readonly unknown[], rest: object = {}) => ({ 'runs-on': 'ubuntu-latest', steps, ...rest });
const workflow = (jobs: object, rest: object = {}) => ({ on: 'pull_request', jobs, ...rest });
const planJob = (steps: readonly unknown[], rest: object = {}) =>
  planFiles({ [ci]: workflow({ test: job(steps, rest) }) });
/** The script of each step that runs, and the reason for each other one. */
const brief = async (jobs: Promise<readonly CiJob[]>) =>
  (await jobs).flatMap(({ steps }) =>
    steps.map(({ script, leftOut }) => (leftOut ? `${leftOut.code}: ${leftOut.subject}` : script)),
  );
const composite = (steps: readonly unknown[], inputs: object = {}) => ({ inputs, runs: { using: 'composite', steps } });

describe('the workflows that a pull request starts', () => {
  const isStarted = async (on: unknown, changedPaths: readonly string[] | null = null) =>
    (await planFiles({ [ci]: workflow({ test: job([{ run: 'make' }]) }, { on }) }, changedPaths)).length === 1;

  it.each<[unknown, boolean]>([
    [['push', 'pull_request'], true],
    ['push', true],
    [{ pull_request: null }, true],
    [{ pull_request: { branches: 'ma*' } }, true],
    [{ pull_request: { branches: ['**', '!main'] } }, false],
    [{ pull_request: { 'branches-ignore': ['main'] } }, false],
    [{ pull_request: { types: ['closed', 'labeled'] } }, false],
    [{ pull_request: { types: ['synchronize'] } }, true],
    [{ push: { branches: ['main', 'v[0-9]+.x'] } }, false],
    [{ push: { branches: ['*'] } }, false],
    [{ push: { branches: ['**'], tags: ['v*'] } }, true],
    [{ push: { 'branches-ignore': ['gh-pages'] } }, true],
    [{ push: { tags: ['**'] } }, false],
    [{ schedule: [{ cron: '0 0 * * *' }], release: null, workflow_dispatch: {}, pull_request_target: null }, false],
  ])('on %j: %s', async (on, expected) => {
    expect(await isStarted(on)).toBe(expected);
  });

  it.each<[object, readonly string[] | null, boolean]>([
    [{ paths: ['**/*.go'] }, ['main.go'], true],
    [{ paths: ['*.go'] }, ['cmd/main.go', 'main_go'], false],
    [{ paths: ['*.jsx?'] }, ['a.js'], true],
    [{ paths: ['src/**', '!src/docs/**'] }, ['src/docs/a.md'], false],
    [{ paths: ['src/**'] }, null, true],
    [{ paths: ['*a*a*a*a*a*a*a*a*b'] }, ['a'.repeat(20)], true],
    [{ 'paths-ignore': ['**.md'] }, ['docs/a.md'], false],
    [{ 'paths-ignore': ['**.md'] }, ['docs/a.md', 'a.ts'], true],
  ])('with %j and the change %j: %s', async (filter, changedPaths, expected) => {
    expect(await isStarted({ pull_request: filter }, changedPaths)).toBe(expected);
  });

  it.each([
    [true, ['.gitea/workflows/a.yml', ci, '.github/workflows/old/b.yml', `app/${ci}`], [ci]],
    [false, [ci, '.gitea/workflows/old/a.yaml'], ['.gitea/workflows/old/a.yaml']],
    [false, ['.gitea/workflows/a.yml', '.forgejo/workflows/b.yml'], ['.forgejo/workflows/b.yml']],
  ])('are those that the forge reads (GitHub: %s): %j', async (isOnGitHub, paths, expected) => {
    const files = Object.fromEntries(paths.map((path) => [path, workflow({ t: job([{ run: 'a' }]) })]));
    expect((await planFiles(files, null, isOnGitHub)).map(({ id }) => id)).toEqual(expected.map((path) => `${path}:t`));
  });

  it('have one job where two of them have equal steps', async () => {
    const on = (node: number, run: string) =>
      job([{ uses: 'actions/setup-node@v4', with: { 'node-version': node } }, { run }]);
    const files = {
      [ci]: workflow({ test: on(24, 'npm run cover') }),
      '.github/workflows/legacy.yml': workflow({ test: on(16, 'npm run cover'), old: on(16, 'npm run old') }),
    };
    expect(await brief(planFiles(files))).toEqual(['npm run cover', 'npm run old']);
  });

  it('have `pipefail` on Forgejo', async () => {
    const jobs = await planFiles({ '.forgejo/workflows/a.yml': workflow({ t: job([{ run: 'a' }]) }) }, null, false);
    expect(jobs[0]?.steps).toMatchObject([{ shell: expect.arrayContaining(['pipefail']) }]);
  });

  it('name a step that only the push of the branch runs', async () => {
    const test = job([{ run: 'test' }, { run: 'lint', if: "github.event_name == 'push'" }]);
    const jobs = await planFiles({ [ci]: workflow({ test }, { on: ['push', 'pull_request'] }) });
    expect(jobs.map(({ steps }) => steps)).toMatchObject([
      [{ script: 'test' }],
      [{ name: 'lint', leftOut: { subject: 'push' } }],
    ]);
  });

  it('include a job that only the push of the branch starts, and no job twice', async () => {
    const jobs = { test: job([{ run: 'test' }]), lint: job([{ run: 'lint' }], { if: "github.event_name == 'push'" }) };
    expect(await brief(planFiles({ [ci]: workflow(jobs, { on: ['push', 'pull_request'] }) }))).toEqual([
      'test',
      'lint',
    ]);
  });
});

describe('a step', () => {
  it('inherits variables, folder and shell, and names the variables that only CI has', async () => {
    const steps = [
      { run: `lint ${$('env.LEVEL')}\nmore`, env: { LEVEL: 3, KEY: `Bearer ${$('secrets.KEY')}` } },
      { name: 'Test', run: 'test', shell: 'sh', 'working-directory': $('github.workspace'), 'continue-on-error': true },
    ];
    const test = job(steps, {
      name: 'Tests',
      env: { LEVEL: 2, DATA: `${$('env.ROOT')}/data` },
      defaults: { run: { 'working-directory': './api/' } },
      services: { postgres: { image: 'postgres:16' } },
      container: { image: 'node:22' },
    });
    const rest = { env: { ROOT: 'x', RUN: $('github.run_id') }, defaults: { run: { shell: 'bash' } } };
    expect(await planFiles({ [ci]: workflow({ test }, rest) })).toMatchObject([
      {
        id: `${ci}:test`,
        name: 'Tests',
        env: { ROOT: 'x', LEVEL: '2', DATA: 'x/data' },
        services: [{ name: 'postgres', image: 'postgres:16' }],
        steps: [
          {
            name: 'lint 3',
            script: 'lint 3\nmore',
            shell: ['bash', '--noprofile', '--norc', '-eo', 'pipefail', '{0}'],
            folder: 'api',
            env: { LEVEL: '3' },
            missingEnv: ['RUN', 'KEY'],
            mayFail: false,
          },
          {
            title: 'Test',
            script: 'test',
            shell: ['sh', '-e', '{0}'],
            folder: '',
            missingEnv: ['RUN'],
            mayFail: true,
          },
        ],
      },
    ]);
  });

  it.each<[string | boolean, boolean]>([
    [false, false],
    ["github.ref == 'refs/heads/main'", false],
    [$("runner.os == 'Windows'"), false],
    ['failure()', false],
    ["contains(needs.*.result, 'failure')", false],
    ["github.actor == 'dependabot[bot]'", false],
    ["github.repository == 'a/b' && startsWith(github.ref, 'refs/tags/')", false],
    [$('!cancelled() && !github.event.pull_request.draft'), true],
    ["steps.cache.outputs.cache-hit != 'true'", true],
    ["hashFiles('go.mod') != ''", true],
  ])('with the condition %s runs: %s', async (condition, runs) => {
    const steps = [
      { id: 'cache', uses: 'actions/cache@v4' },
      { if: condition, run: 'make' },
    ];
    expect(await brief(planJob(steps))).toEqual(runs ? ['make'] : []);
  });

  it.each<[object, string]>([
    [{ run: `scan ${$('github.sha')} ${$('secrets.KEY')}` }, 'secret: secrets.KEY'],
    [{ run: 'scan', if: "env.KEY != ''", env: { KEY: $('secrets.KEY') } }, "secret: env.KEY != ''"],
    [{ run: `make ${$('needs.a.outputs.b')}` }, 'expression: needs.a.outputs.b'],
    [{ run: `make ${$('no such (')}` }, 'expression: no such ('],
    [{ run: 'cd a && sudo make' }, 'sudo: sudo'],
    [{ run: 'dir', shell: 'cmd' }, 'other-system: cmd'],
    [{ run: 'serve', 'next-year': true }, 'unreadable: '],
    [{ uses: 'actions-rust-lang/setup-rust-toolchain@v1' }, 'action: actions-rust-lang/setup-rust-toolchain'],
    [{ uses: 'golangci/golangci-lint-action@v6' }, 'action: golangci/golangci-lint-action'],
    [{ uses: './not/tracked' }, 'action: ./not/tracked'],
  ])('%j is left to CI', async (step, expected) => {
    expect(await brief(planJob([step]))).toEqual([expected]);
  });

  it('is not named if it only prepares the machine', async () => {
    const actions = ['actions/checkout', 'pnpm/action-setup', 'Swatinem/rust-cache', 'dtolnay/rust-toolchain'];
    const steps = [...actions, 'hynek/setup-cached-uv'].map((name) => ({ uses: `${name}@v1` }));
    expect(await planJob(steps)).toEqual([]);
  });

  it('may have braces in the text of an expression', async () => {
    expect(await brief(planJob([{ run: `echo ${$("format('{{{0}}}', 'a')")}` }]))).toEqual(['echo {a}']);
  });
});

describe('publishing', () => {
  it.each([
    'npm publish',
    'cd docs && git push origin gh-pages',
    'docker buildx build \\\n --push .',
    './scripts/deploy.sh',
    './gradlew publishToSonatype',
    'twine upload dist/*',
    'npx semantic-release',
    'make release',
    'goreleaser',
    './gradlew artifactoryPublish',
    'bash <(curl -s https://codecov.io/bash)',
    'timoni bundle apply -f app.cue',
    'gh pr merge --auto',
    'uv run scripts/deploy.py',
    'bash scripts/upload.sh',
  ])('never runs: %j', async (run) => {
    expect(await brief(planJob([{ run }]))).toEqual([expect.stringMatching(/^publishes: /)]);
  });

  it.each([
    'cargo test --release',
    'ls target/release/app',
    'cargo publish --dry-run',
    'pushd app',
    'pytest tests/test_upload.py',
    'git apply fix.patch',
    'npx prisma migrate deploy',
    'make test # before we deploy',
    'echo "ready to publish"',
    'pytest tests/deployment',
    'go test ./internal/deploy/...',
    'mypy src/upload',
  ])('is not seen in %j', async (run) => {
    expect(await brief(planJob([{ run }]))).toEqual([run]);
  });

  it.each([
    [{ environment: { name: 'production' } }, 'environment'],
    [{ permissions: { packages: 'write' } }, 'packages: write'],
  ])('is the purpose of a job with %j', async (rest, subject) => {
    expect(await brief(planJob([{ run: './ship' }], rest))).toEqual([`publishes: ${subject}`]);
  });

  it('is not assumed of a job that only signs in somewhere, as one that reviews does', async () => {
    const jobs = planJob([{ run: './review' }], { permissions: { 'id-token': 'write' } });
    expect(await brief(jobs)).toEqual(['secret: id-token: write']);
  });
});

describe('a job', () => {
  it('is skipped with a job that it needs, and named if it works on the results of others', async () => {
    const checkout = { uses: 'actions/checkout@v4' };
    const jobs = {
      tag: job([{ run: 'tag' }], { if: "startsWith(github.ref, 'refs/tags')" }),
      after: job([checkout, { run: 'after' }], { needs: 'tag' }),
      anyway: job([checkout, { run: 'anyway' }], { needs: ['tag'], if: 'always()' }),
      cached: job([{ uses: 'actions/cache/restore@v4' }, { run: 'check' }], { needs: 'anyway' }),
    };
    expect(await brief(planFiles({ [ci]: workflow(jobs) }))).toEqual(['anyway', 'ci-step: anyway']);
  });

  it('is one entry if it is for another system or in another repository', async () => {
    const jobs = {
      mac: job([{ run: 'a' }, { run: 'b' }], { 'runs-on': ['self-hosted', 'macOS'] }),
      shared: { uses: 'acme/ci/.github/workflows/node.yml@v1' },
    };
    expect(await brief(planFiles({ [ci]: workflow(jobs) }))).toEqual([
      'other-system: self-hosted,macOS',
      'action: acme/ci/.github/workflows/node.yml',
    ]);
  });

  it('is left to CI if it checks out the base, because a comparison with the change itself would pass', async () => {
    const planWith = (ref: string) => brief(planJob([{ uses: 'actions/checkout@v4', with: { ref } }, { run: 'diff' }]));
    for (const ref of ['main', $('github.base_ref'), $('github.event.pull_request.base.sha')])
      expect(await planWith(ref)).toEqual(['action: actions/checkout of the base branch']);
    expect(await planWith($('github.event.pull_request.head.sha'))).toEqual(['diff']);
  });

  it('has the steps of local workflows and actions, with their inputs', async () => {
    const on = { workflow_call: { inputs: { target: {}, lint: { type: 'boolean' } } } };
    const steps = [
      { uses: '$/tools/make', with: { target: $('inputs.target') } },
      { run: 'lint', if: 'inputs.lint' },
    ];
    const run = `${$('github.action_path')}/make ${$('inputs.target')} -j${$('inputs.jobs')}`;
    const jobs = planFiles({
      [ci]: workflow({ call: { uses: './.github/workflows/called.yml', with: { target: 'check' } } }),
      '.github/workflows/called.yml': workflow({ build: job(steps) }, { on }),
      'tools/make/action.yaml': composite([{ run, shell: 'bash' }], { target: null, jobs: { default: 2 } }),
    });
    expect(await brief(jobs)).toEqual([`${$('github.workspace')}/tools/make/make check -j2`]);
    expect(await jobs).toMatchObject([{ id: `${ci}:call/build`, name: 'call / build' }]);
  });
});

describe('a matrix', () => {
  const planMatrix = (matrix: unknown, steps: readonly unknown[]) =>
    planJob(steps, { strategy: { matrix }, 'runs-on': $("matrix.os || 'ubuntu-latest'") });

  it('is one job if its entries have equal steps, and names the other systems', async () => {
    const matrix = { os: ['windows-latest', 'ubuntu-latest'], python: ['3.9', '3.12'] };
    const steps = [
      { uses: 'actions/setup-python@v5', with: { version: $('matrix.python') } },
      { run: 'tox', name: $('matrix.python') },
    ];
    expect(await brief(planMatrix(matrix, steps))).toEqual(['tox', 'other-system: windows-latest']);
  });

  it('runs one of the entries that differ only in the version of a tool, with that version', async () => {
    const matrix = { v: ['3.11', '3.12', '3.15-dev'], shard: [1, 2] };
    const jobs = planMatrix(matrix, [
      { uses: 'actions/setup-python@v5', with: { 'python-version': $('matrix.v') } },
      { run: `tox -e ${$('matrix.v')} -- ${$('matrix.shard')}` },
    ]);
    expect(await brief(jobs)).toEqual(['tox -e 3.12 -- 1', 'tox -e 3.12 -- 2']);
    expect((await jobs)[0]?.setupActions).toMatchObject([{ inputs: { 'python-version': '3.12' } }]);
  });

  it('prefers the version that has the most steps', async () => {
    const steps = [{ run: 'test' }, { run: 'lint', if: 'matrix.node == 20' }];
    expect(await brief(planMatrix({ node: [18, 20, 22] }, steps))).toEqual(['test', 'lint']);
  });

  it('keeps each entry whose steps differ in anything else', async () => {
    const matrix = { group: [1, 2, 3, 4], exclude: [{ group: 4 }], include: [{ group: 2, lint: true }] };
    const jobs = planMatrix(matrix, [{ run: `test ${$('matrix.group')}` }, { run: 'lint', if: 'matrix.lint' }]);
    expect(await brief(jobs)).toEqual(['test 1', 'test 2', 'lint', 'test 3']);
    expect((await jobs).map(({ name }) => name)).toEqual(['test (1)', 'test (2, true)', 'test (3)']);
  });

  it('that another job computes leaves only the steps that read it to CI', async () => {
    const steps = [{ run: 'test' }, { run: $('matrix.script') }];
    expect(await brief(planMatrix($('fromJSON(needs.list.outputs.all)'), steps))).toEqual([
      'test',
      'expression: matrix.script',
    ]);
  });
});

describe('a workflow is unreadable', () => {
  const range = (length: number) => Array.from({ length }, (_, index) => index);
  const aliases = range(12).map((n) => `a${n + 1}: &a${n + 1} [${range(9).map(() => `*a${n}`)}]`);
  const calls = range(12).map((n) => [`a${n}/action.yml`, composite(range(10).map(() => ({ uses: `./a${n + 1}` })))]);
  const matrix = Object.fromEntries(range(20).map((n) => [`axis${n}`, range(10)]));

  it.each<[string, Record<string, unknown>]>([
    ['if it is not YAML', { [ci]: 'on: [push\njobs: {' }],
    ['if it is huge', { [ci]: `on: push\njobs: {}\n${'# padding\n'.repeat(100_000)}` }],
    ['if its aliases multiply', { [ci]: ['on: push', 'jobs: {}', 'a0: &a0 x', ...aliases].join('\n') }],
    ['if an alias contains itself', { [ci]: 'on: push\njobs: &jobs\n  a: *jobs' }],
    ['if it calls itself', { [ci]: workflow({ a: { uses: `./${ci}` } }) }],
    ['if a job needs itself', { [ci]: workflow({ a: job([], { needs: 'a' }) }) }],
    ['if its matrix is huge', { [ci]: workflow({ a: job([], { strategy: { matrix } }) }) }],
    ['if its actions multiply', { [ci]: workflow({ a: job([{ uses: './a0' }]) }), ...Object.fromEntries(calls) }],
  ])('%s, and the others are still planned', async (_, files) => {
    const other = { '.github/workflows/other.yml': workflow({ a: job([{ run: 'make' }]) }) };
    expect(await brief(planFiles({ ...files, ...other }))).toEqual([expect.stringMatching(/^unreadable: /), 'make']);
  });
});

describe('any workflow', () => {
  const script = fc
    .array(fc.constantFrom('make', 'a: b # c', 'sudo x', 'npm publish', $('matrix.v'), $('secrets.A'), $('env.A')), {
      minLength: 1,
    })
    .map((lines) => lines.join('\n'));
  const step = fc.record(
    { run: script, if: fc.constantFrom('always()', 'matrix.v == 1', 'vars.A'), env: fc.record({ A: script }) },
    { requiredKeys: ['run'] },
  );

  it('gives the same plan however it is saved, with no expression and no publishing in a script', async () => {
    const property = fc.property(fc.array(step, { minLength: 1, maxLength: 4 }), async (steps) => {
      const shared = job(steps, { strategy: { matrix: { v: [1, 'lint'] } } });
      const content = workflow({ a: shared, b: shared });
      const anchored = stringify(content);
      expect(anchored).toContain('*a1');
      const plan = await planFiles({ [ci]: JSON.stringify(content) });
      for (const saved of [anchored, `\uFEFF# CI\n${anchored}# end\n`.replaceAll('\n', '\r\n')])
        expect(JSON.stringify(await planFiles({ [ci]: saved }))).toBe(JSON.stringify(plan));
      for (const planned of plan.flatMap(({ steps }) => steps))
        if (planned.leftOut === null) expect(planned.script).not.toMatch(/\$\{\{ (?!env\.)|publish|sudo/);
    });
    await fc.assert(property, { seed: 26, numRuns: 60 });
  });
});
