import { posix } from 'node:path';
import { z } from 'zod';
import { quoted } from '../../base/console-text.ts';
import type { Tree } from '../tree.ts';
import { command, type Ecosystem, type ProjectCommand } from './ecosystem.ts';
import { javascript } from './javascript.ts';
import { makeTest } from './makefile.ts';
import { python } from './python.ts';

const never = /(?!)/;
const always = async (): Promise<boolean> => true;
const nothing = async (): Promise<null> => null;

const cargoSchema = z.object({ workspace: z.object({ exclude: z.array(z.string()).catch([]) }) });
const workspaceIn = async (project: Tree) =>
  cargoSchema.safeParse(await project.readToml('Cargo.toml')).data?.workspace;

const rust: Ecosystem = {
  name: 'Rust',
  marker: /^Cargo\.toml$/,
  sources: /\.rs$/,
  inputs: /(?:^|\/)(?:Cargo\.(?:toml|lock)|rust-toolchain(?:\.toml)?)$/,
  isSeparate: async (inner, outer) => {
    const workspace = await workspaceIn(outer);
    const folder = `${posix.relative(outer.folder, inner.folder)}/`;
    const isExcluded = workspace?.exclude.some((one) => folder.startsWith(posix.join(one, '/'))) ?? true;
    return isExcluded || (await workspaceIn(inner)) !== undefined;
  },
  // Compiling the dependencies is most of the work, and the next task gets the result.
  install: async (project) => ({ ...command(project, 'cargo test --workspace --no-run'), result: 'target' }),
  suites: async (project) => [
    {
      ...command(project, 'cargo test --workspace', 'cargo test --workspace --no-fail-fast'),
      noTests:
        '[ $code = 0 ] && ! cargo test --workspace -q -- --list --format terse 2>/dev/null | grep ": test$" > /dev/null',
    },
  ],
};

const go: Ecosystem = {
  name: 'Go',
  marker: /^go\.mod$/,
  sources: /\.go$/,
  inputs: /(?:^|\/)go\.(?:mod|sum|work)$/,
  isSeparate: always,
  runsAll: true,
  // This fills the build cache too. Code that does not compile is for the tests to report.
  install: async (project) =>
    command(project, 'go mod download', 'go mod download && { go vet ./... > /dev/null 2>&1 || true; }'),
  // Without test files, it still compiles the code.
  suites: async (project) => [
    {
      ...command(project, 'go test ./...'),
      ...(project.matching(/_test\.go$/).length === 0 && { noTests: '[ $code = 0 ]' }),
    },
  ],
};

/** Prefers the project's wrapper script, which brings the right version of the tool. */
const onJvm = (project: Tree, tool: string, wrapper: string, goal: string, options: string): ProjectCommand =>
  project.has(wrapper)
    ? { ...command(project, `./${wrapper} ${goal}`, `sh ./${wrapper} ${options} ${goal}`), program: 'java' }
    : command(project, `${tool} ${goal}`, `${tool} ${options} ${goal}`);

const jvmSources = /\.(?:java|kt|scala|groovy)$/;
const hasJvmTests = (project: Tree): boolean =>
  project.matching(/(?:^|\/)(?:src\/\w*[tT]est\w*|tests?)\/.*\.(?:java|kt|scala|groovy)$/).length > 0;

const maven: Ecosystem = {
  name: 'Maven',
  marker: /^pom\.xml$/,
  sources: jvmSources,
  inputs: /(?:^|\/)pom\.xml$|^\.mvn\//,
  install: async (project) => onJvm(project, 'mvn', 'mvnw', 'test-compile', '--batch-mode --quiet'),
  suites: async (project) =>
    hasJvmTests(project)
      ? [onJvm(project, 'mvn', 'mvnw', 'test', '--batch-mode --no-transfer-progress --fail-at-end')]
      : [],
};

const gradleOptions = '--no-daemon --console=plain --continue';
/** A project with both builds has the same tests in each. */
const gradle: Ecosystem = {
  name: 'Gradle',
  marker: /^(?:build|settings)\.gradle(?:\.kts)?$/,
  sources: jvmSources,
  inputs: /\.gradle(?:\.kts)?$|(?:^|\/)gradle(?:\.properties$|\/)/,
  install: async (project) =>
    project.has('pom.xml') ? null : onJvm(project, 'gradle', 'gradlew', 'dependencies', `${gradleOptions} --quiet`),
  suites: async (project) =>
    hasJvmTests(project) && !project.has('pom.xml') ? [onJvm(project, 'gradle', 'gradlew', 'test', gradleOptions)] : [],
};

/** `neverWork` matches this name, and no project has a folder with it. */
const cmakeFolder = '.cmake-cache';
const cmake: Ecosystem = {
  name: 'CMake',
  marker: /^CMakeLists\.txt$/,
  sources: /\.(?:c|cc|cpp|cxx|h|hh|hpp)$/,
  inputs: /(?:^|\/)CMakeLists\.txt$|\.cmake$/,
  install: nothing,
  suites: async (project) => {
    const lists = ['CMakeLists.txt', ...project.matching(/\/CMakeLists\.txt$|\.cmake$/)];
    if (!(await project.contains(lists, /enable_testing|include\s*\(\s*CTest/i))) return [];
    const build = `cmake -S . -B ${cmakeFolder} && cmake --build ${cmakeFolder} --parallel "$(getconf _NPROCESSORS_ONLN)"`;
    return [
      {
        ...command(project, 'ctest', `cd ${cmakeFolder} && ctest --output-on-failure`),
        build: command(project, 'cmake --build', build),
        noTests: `(cd ${cmakeFolder} && ctest -N | grep -q '^Total Tests: 0')`,
      },
    ];
  },
};

const ruby: Ecosystem = {
  name: 'Ruby',
  marker: /^Gemfile$/,
  sources: /\.rb$/,
  inputs: /(?:^|\/)Gemfile(?:\.lock)?$|\.gemspec$/,
  isSeparate: always,
  // Only root can write to the system's own gems.
  install: async (project) => ({
    ...command(project, 'bundle install', 'bundle config set --local path vendor/bundle && bundle install'),
    fallbacks: [
      command(project, 'bundle install --local', 'bundle config unset --local path && bundle install --local'),
    ],
  }),
  suites: async (project) => {
    const hasSpecs = project.matching(/^spec\/.*_spec\.rb$/).length > 0;
    const hasTests = project.matching(/^test\/.*(?:_test\.rb|\btest_[^/]*\.rb)$/).length > 0;
    const runner = project.has('bin/rails') ? 'ruby bin/rails test' : 'rake test';
    return [
      ...(hasSpecs ? [command(project, 'bundle exec rspec')] : []),
      ...(hasTests && project.has('Rakefile') ? [command(project, `bundle exec ${runner}`)] : []),
    ];
  },
};

const php: Ecosystem = {
  name: 'PHP',
  marker: /^composer\.json$/,
  sources: /\.php$/,
  inputs: /^composer\.(?:json|lock)$/,
  isSeparate: async (inner) => inner.has('composer.lock'),
  install: async (project) => ({
    ...command(project, 'composer install', 'composer install --no-interaction'),
    result: 'vendor',
  }),
  suites: async (project) => {
    if (await project.contains(['composer.json'], /"test"\s*:\s*["[]/))
      return [command(project, 'composer test', 'composer run-script --timeout=0 --no-interaction test')];
    if (!project.has('phpunit.xml', 'phpunit.xml.dist', 'phpunit.dist.xml')) return [];
    const runner = project.has('tests/Pest.php') ? 'pest' : 'phpunit';
    return [{ ...command(project, runner, `PATH="$PWD/vendor/bin:$PATH" ${runner}`), program: 'php' }];
  },
};

/** The tool refuses to choose if a folder has several. */
const dotnetTarget = (project: Tree): string =>
  quoted(`./${project.matching(/^[^/]+\.slnx?$/)[0] ?? project.matching(/^[^/]+\.[cf]sproj$/)[0]}`);

const dotnet: Ecosystem = {
  name: '.NET',
  marker: /\.(?:slnx?|[cf]sproj)$/,
  sources: /\.[cf]s$/,
  inputs: /\.(?:slnx?|[cf]sproj|props|targets)$|(?:^|\/)(?:global\.json|packages\.lock\.json|nuget\.config)$/i,
  runsAll: true,
  install: async (project) => command(project, 'dotnet restore', `dotnet restore ${dotnetTarget(project)}`),
  suites: async (project) => {
    const builds = project.matching(/(?:test|spec)[^/]*\.[cf]sproj$|Directory\.Build\.props$/i);
    const hasTests = await project.contains(
      [...builds, ...project.matching(/\.[cf]sproj$/)],
      /Test\.Sdk|IsTestProject|xunit|nunit|mstest|TUnit/i,
    );
    return hasTests ? [command(project, 'dotnet test', `dotnet test ${dotnetTarget(project)}`)] : [];
  },
};

const elixir: Ecosystem = {
  name: 'Elixir',
  marker: /^mix\.exs$/,
  sources: /\.exs?$/,
  inputs: /(?:^|\/)mix\.(?:exs|lock)$/,
  install: async (project) => {
    if (!(await project.contains(project.matching(/(?:^|\/)mix\.exs$/), /^[^#\n]*\{:\w+,\s*(?:"|git)/m))) return null;
    const tools = 'mix local.hex --force --if-missing && mix local.rebar --force --if-missing';
    return {
      ...command(project, 'mix deps.get', `${tools} && mix deps.get && MIX_ENV=test mix deps.compile`),
      result: 'deps',
    };
  },
  suites: async (project) => (project.matching(/_test\.exs$/).length > 0 ? [command(project, 'mix test')] : []),
};

/** For all that no other row tests. A Makefile often only calls the commands of another row. */
export const make: Ecosystem = {
  name: 'Make',
  marker: /^(?:GNUm|m|M)akefile$/,
  sources: never,
  inputs: never,
  install: nothing,
  suites: async (project) => [await makeTest(project)].filter((suite) => suite !== null),
};

/** How each kind of project is installed, built and tested. */
export const ecosystems: readonly Ecosystem[] = [
  javascript,
  python,
  rust,
  go,
  maven,
  gradle,
  cmake,
  ruby,
  php,
  dotnet,
  elixir,
  make,
];
