import { posix } from 'node:path';
import { z } from 'zod';
import { shellQuote } from '../base/console-text.ts';
import { globInside } from '../base/files/glob.ts';
import { lstatOrNull, readFileOrEmpty } from '../base/files/inspect.ts';
import { parseJsonAs } from '../base/parse-json.ts';
import { listCompiledCrates, listCompiledMixDependencies, listFetchedCMakeSources } from './compiled-packages.ts';
import { createCommand, type Ecosystem, type InstallCommand, type ProjectCommand } from './ecosystem.ts';
import { differsIn, fileNamed, jsonManifest, parts, rules, sections } from './file-parts.ts';
import { findMakeLints, findMakeSuite } from './makefile.ts';
import { javascript } from './node/javascript.ts';
import { python } from './python/python.ts';
import type { Tree } from './tree.ts';

const matchNothing = /(?!)/;
const alwaysSeparate = async (): Promise<boolean> => true;
const noInstall = async (): Promise<null> => null;

const compiling = (command: ProjectCommand): InstallCommand => ({ ...command, isCompiling: true });

const cargoSchema = z.object({ workspace: z.object({ exclude: z.array(z.string()).catch([]) }) });
const cargoDefaultsSchema = z.object({ package: z.unknown().optional(), workspace: z.looseObject({}).optional() });
const readCargoWorkspace = async (project: Tree) =>
  cargoSchema.safeParse(await project.readToml('Cargo.toml')).data?.workspace;

/** Without `--workspace`, Cargo tests only the default members, or else the root's own package if there is one. */
async function testsAllCratesByDefault(project: Tree): Promise<boolean> {
  const manifest = cargoDefaultsSchema.safeParse(await project.readToml('Cargo.toml')).data;
  if (manifest?.workspace === undefined) return manifest?.package !== undefined;
  return manifest.package === undefined && !('default-members' in manifest.workspace);
}

const rust: Ecosystem = {
  name: 'Rust',
  markerFilePattern: /^Cargo\.toml$/,
  sources: /\.rs$/,
  inputs: /(?:^|\/)(?:Cargo\.(?:toml|lock)|rust-toolchain(?:\.toml)?|\.cargo\/config(?:\.toml)?)$/,
  testFiles: /(?:^|\/)tests(?:\/.*)?\.rs$/,
  inlineTests: /^#\[(?:cfg\(test\)|test)\][^{;]*?\b(?:mod|fn) (\w+)[^{;]*\{$.*?^\}/gms,
  runners: /^(?:cargo|cross)$/,
  compileErrorLine: /^error\[E\d{4}\]: /,
  testSettings: [/nextest\.toml/],
  lintSettings: [/\.?(?:clippy|rustfmt)\.toml/],
  sharedFiles: [
    {
      files: fileNamed(/Cargo\.toml/),
      tests: sections(/test|profile\.test/),
      lints: differsIn(sections(/(?:workspace\.)?lints/)),
    },
  ],
  lockFiles: { 'Cargo.lock': { manifest: 'Cargo.toml', manager: 'cargo' } },
  homeCaches: ['.cargo/registry', '.cargo/git'],
  summaryLines: [/(?:^test result: \w+\.|\d+ tests? run:) (?<tests>\d+) passed/],
  skipLines: [/(?:^test result:|\d+ tests? run:) .* (?<skipped>\d+) (?:ignored|skipped)/],
  failLines: [/(?:^test result:|\d+ tests? run:) .* (?<failed>\d+) failed/],
  installed: ['Cargo.lock'],
  caches: ['target'],
  listCompiledPackages: listCompiledCrates,
  isSeparateProject: async (inner, outer) => {
    const workspace = await readCargoWorkspace(outer);
    const folder = `${posix.relative(outer.folder, inner.folder)}/`;
    const isExcluded = workspace?.exclude.some((excluded) => folder.startsWith(posix.join(excluded, '/'))) ?? true;
    return isExcluded || (await readCargoWorkspace(inner)) !== undefined;
  },
  findInstallCommand: async (project) => ({
    ...compiling(createCommand(project, 'cargo test --workspace --no-run')),
    outputPath: 'target',
  }),
  findSuites: async (project) => [
    {
      ...createCommand(project, 'cargo test --workspace', 'cargo test --workspace --no-fail-fast'),
      ...((await testsAllCratesByDefault(project)) && { redundantArguments: ['--workspace', '--all'] }),
    },
  ],
};

const cgoFilePattern = /\.(?:[ach]|cc|cpp|hpp|inc)$/;

const go: Ecosystem = {
  name: 'Go',
  markerFilePattern: /^go\.mod$/,
  sources: /\.go$/,
  inputs: /(?:^|\/)go\.(?:mod|sum|work)$/,
  testFiles: /_test\.go$|(?:^|\/)testdata\//,
  inlineTests: null,
  runners: /^(?:go|gotestsum)$/,
  compileErrorLine: /^\S+\.go:\d+:\d+: /,
  lintSettings: [/\.golangci\.\w+/],
  homeCaches: ['go/pkg/mod'],
  // The keys of the build cache are the content. That of a test's result misses the programs that the test starts.
  sharedCaches: ['go-build'],
  // For cgo, the key has only the C files in the package's own folder, but it has the compiler's flags.
  findCacheVariables: ({ root }) =>
    root.pathsMatching(cgoFilePattern).length === 0
      ? {}
      : { CGO_CPPFLAGS: `-DPEER_C_FILES_${root.hash(cgoFilePattern).slice(0, 16)}` },
  expireResultsLine: 'go clean -testcache',
  // A Makefile or a job may run `go test` without `-json`.
  summaryLines: [/^--- (?:PASS: (?<tests>)|SKIP: )/],
  skipLines: [/^--- SKIP: (?<skipped>)/],
  failLines: [/^--- FAIL: (?<failed>)/],
  failedRunLine: /^FAIL +\S+ (?:[\d.]+s|\[(?:build|setup) failed\])$/,
  uncountedLine: /^(?:ok|FAIL) +\S+ (?:\(cached\)|[\d.]+s)(?!.*\[no tests to run\])/,
  isSeparateProject: alwaysSeparate,
  testsAllProjects: true,
  findInstallCommand: async (project) => {
    // `go mod download` ignores `vendor/`, and would fail for a private module that is only there.
    const isVendored =
      project.has('vendor/modules.txt') || (project.root.has('go.work') && project.root.has('vendor/modules.txt'));
    // `go list -export` fills the build cache, and links nothing. The tests report its errors.
    const toLine = (flags: string): string =>
      `${isVendored ? '' : 'go mod download && '}{ go list${flags} -e -export -test ./... > /dev/null 2>&1 || true; }`;
    return {
      ...compiling(createCommand(project, isVendored ? 'go list -export ./...' : 'go mod download', toLine(''))),
      // With the race detector, Go compiles every package anew, including the standard library.
      findLineFor: (words) => (words.includes('-race') ? toLine(' -race') : undefined),
    };
  },
  // Run `go test` even without test files, because it still compiles the code.
  findSuites: async (project) => [
    {
      ...createCommand(project, 'go test ./...', 'go test -json ./...'),
      ...(project.pathsMatching(/_test\.go$/).length === 0 && {
        // It fails in a module without packages, such as one that only pins tools.
        noTestsCheck: '[ $code = 0 ] || { packages=$(go list ./...) && [ -z "$packages" ]; }',
      }),
    },
  ],
};

/** Creates a Maven or Gradle command. Prefers the project's wrapper script, which pins the tool version. */
const createJvmCommand = (
  project: Tree,
  tool: string,
  wrapper: string,
  goal: string,
  options: string,
): ProjectCommand =>
  project.has(wrapper)
    ? { ...createCommand(project, `./${wrapper} ${goal}`, `sh ./${wrapper} ${options} ${goal}`), program: 'java' }
    : createCommand(project, `${tool} ${goal}`, `${tool} ${options} ${goal}`);

const jvmSourcePattern = /\.(?:java|kt|scala|groovy)$/;
const jvmTestPattern = /(?:^|\/)(?:src\/\w*[tT]est\w*|tests?)\/.*\.(?:java|kt|scala|groovy)$/;
const jvmLintSettings = /(?:checkstyle|detekt)[\w-]*\.(?:xml|yml)/;
const hasJvmTests = (project: Tree): boolean => project.pathsMatching(jvmTestPattern).length > 0;

const maven: Ecosystem = {
  name: 'Maven',
  markerFilePattern: /^pom\.xml$/,
  sources: jvmSourcePattern,
  inputs: /(?:^|\/)(?:pom\.xml$|\.mvn\/)/,
  testFiles: jvmTestPattern,
  inlineTests: null,
  runners: /^mvnw?$/,
  compileErrorLine: /^\[ERROR\] COMPILATION ERROR/,
  lintSettings: [jvmLintSettings],
  sharedFiles: [
    {
      files: fileNamed(/pom\.xml/),
      tests: parts(/<plugin>\s*(?:<groupId>[^<]*<\/groupId>\s*)?<artifactId>(maven-surefire).*?<\/plugin>/gs),
    },
  ],
  homeCaches: ['.m2/repository', '.m2/wrapper'],
  // `mvn install` writes this file. A download writes one with the name of its remote repository.
  findOwnHomeFiles: (home) =>
    globInside(home, '', ['.m2/repository/**/maven-metadata-local.xml']).map((path) => posix.dirname(path)),
  summaryLines: [
    /Tests run: (?<tests>\d+), Failures: (?<failed>\d+), Errors: (?<errors>\d+), Skipped: (?<skipped>\d+)(?:, Flakes: \d+)?$/,
  ],
  findInstallCommand: async (project) =>
    compiling(createJvmCommand(project, 'mvn', 'mvnw', 'test-compile', '--batch-mode --quiet')),
  findSuites: async (project) =>
    hasJvmTests(project)
      ? [createJvmCommand(project, 'mvn', 'mvnw', 'test', '--batch-mode --no-transfer-progress --fail-at-end')]
      : [],
};

const gradleOptions = '--no-daemon --no-build-cache --console=plain --continue';
/** Gradle is skipped if the project also has a pom.xml, because both builds run the same tests. */
const gradle: Ecosystem = {
  name: 'Gradle',
  markerFilePattern: /^(?:build|settings)\.gradle(?:\.kts)?$/,
  sources: jvmSourcePattern,
  inputs: /\.gradle(?:\.kts)?$|(?:^|\/)gradle(?:\.properties$|\/)/,
  testFiles: jvmTestPattern,
  inlineTests: null,
  runners: /^gradlew?$/,
  compileErrorLine: /^\S+\.java:\d+: error: |^e: \S+\.kt:/,
  lintSettings: [jvmLintSettings],
  sharedFiles: [{ files: /\.gradle(?:\.kts)?$/, tests: parts(/^((?:tasks\b.*)?\b[tT]est\b.*)\{$[\s\S]*?^\}/gm) }],
  ignored: ['.gradle'],
  homeCaches: ['.gradle/caches', '.gradle/jdks', '.gradle/wrapper'],
  findOwnHomeFiles: (home) => globInside(home, '', ['.gradle/caches/build-cache-*']),
  uncountedLine: /^(?:> Task )?\S*:test(?: FAILED| UP-TO-DATE| FROM-CACHE)?$/,
  failedRunLine: /^BUILD FAILED in /,
  caches: ['.gradle'],
  findInstallCommand: async (project) =>
    project.has('pom.xml')
      ? null
      : createJvmCommand(project, 'gradle', 'gradlew', 'dependencies', `${gradleOptions} --quiet`),
  findSuites: async (project) =>
    hasJvmTests(project) && !project.has('pom.xml')
      ? [
          {
            ...createJvmCommand(project, 'gradle', 'gradlew', 'test', gradleOptions),
            prebuild: createJvmCommand(project, 'gradle', 'gradlew', 'testClasses', `${gradleOptions} --quiet`),
          },
        ]
      : [],
};

/**
 * The CMake build folder. No project uses this name. The folder is never committed, because its name starts with a dot
 * and ends in `cache`.
 */
const cmakeBuildFolder = '.cmake-cache';
const cmake: Ecosystem = {
  name: 'CMake',
  markerFilePattern: /^CMakeLists\.txt$/,
  sources: /\.(?:c|cc|cpp|cxx|h|hh|hpp)$/,
  inputs: /(?:^|\/)CMakeLists\.txt$|\.cmake$/,
  testFiles: /(?:^|[/_])(?:unit)?tests?\.(?:c|cc|cpp|cxx)$/,
  inlineTests: null,
  runners: null,
  lintSettings: [/\.clang-(?:tidy|format)/],
  sharedFiles: [
    {
      files: fileNamed(/CMakeLists\.txt/),
      tests: parts(/^[\t ]*(?=.*test)(\w+ ?\(\s*(?:NAME\s+)?[^\s)]*)[^()]*\)/gim),
    },
  ],
  // The total includes the skipped tests, but not the disabled ones.
  summaryLines: [
    /^\d+% tests passed(?:, (?<failed>\d+) tests? failed)? out of (?<tests>\d+)/,
    /^\d+ - .* \(Skipped\)(?<skipped>)/,
  ],
  skipLines: [/^\d+ - .* \(Disabled\)(?<skipped>)/],
  listCompiledPackages: (project) => listFetchedCMakeSources(project, cmakeBuildFolder),
  findInstallCommand: noInstall,
  findSuites: async (project, _, unbuiltPaths) => {
    const cmakeFiles = ['CMakeLists.txt', ...project.pathsMatching(/\/CMakeLists\.txt$|\.cmake$/)];
    if (!(await project.anyContentMatches(cmakeFiles, /enable_testing|include\s*\(\s*CTest/i))) return [];
    // The cache keeps the first value of each option. Without it, CMake still reuses the objects.
    const isCacheCurrent = unbuiltPaths?.every((path) => !cmake.inputs.test(path));
    const reset = isCacheCurrent ? '' : `rm -f ${cmakeBuildFolder}/CMakeCache.txt && `;
    const build = `${reset}cmake -S . -B ${cmakeBuildFolder} && cmake --build ${cmakeBuildFolder} --parallel "$(getconf _NPROCESSORS_ONLN)"`;
    return [
      {
        ...createCommand(project, 'ctest', `cd ${cmakeBuildFolder} && ctest --output-on-failure`),
        build: createCommand(project, `cmake --build ${cmakeBuildFolder}`, build),
        promptLine: `cmake --build ${cmakeBuildFolder} && (cd ${cmakeBuildFolder} && ctest)`,
        noTestsCheck: `(cd ${cmakeBuildFolder} && ctest -N | grep -q '^Total Tests: 0')`,
      },
    ];
  },
};

const ruby: Ecosystem = {
  name: 'Ruby',
  markerFilePattern: /^Gemfile$/,
  sources: /\.rb$/,
  inputs: /(?:^|\/)(?:Gemfile(?:\.lock)?|\.ruby-version)$|\.gem(?:spec)?$/,
  // Also `lib/shop/version`, because the lock file has the gem's own version.
  includePattern:
    /\b(?:eval_gemfile|instance_eval|require_relative|load|read|file:)\b[^\n"']{0,80}["']([^\n"']+)|\brequire ["']([^\n"']*version)["']/g,
  testFiles: /(?:_spec|_test|\btest_[^/]*)\.rb$/,
  inlineTests: null,
  runners: /^(?:bundle|rake|rails|rspec|ruby)$/,
  testSettings: [/\.rspec|Rakefile/],
  lintSettings: [/\.rubocop\w*\.yml/],
  lockFiles: { 'Gemfile.lock': { manifest: 'Gemfile', manager: 'bundle' } },
  ignored: ['.bundle', 'vendor/bundle'],
  homeCaches: ['.bundle/cache'],
  summaryLines: [
    /^(?<tests>\d+) examples?, (?<failed>\d+) failures?(?:, (?<skipped>\d+) pending)?/,
    /^(?<tests>\d+) runs, \d+ assertions, (?<failed>\d+) failures, (?<errors>\d+) errors, (?<skipped>\d+) skips/,
  ],
  installed: ['.bundle', 'vendor/bundle', 'Gemfile.lock'],
  isSeparateProject: alwaysSeparate,
  // Only root can write to the system's gem folder. Go would take the usual `vendor/bundle` for its own `vendor/`.
  findInstallCommand: async (project) => ({
    ...createCommand(project, 'bundle install', 'bundle config set --local path .bundle && bundle install'),
    isUnlocked: !project.has('Gemfile.lock'),
    fallbacks: [
      createCommand(project, 'bundle install --local', 'bundle config unset --local path && bundle install --local'),
    ],
  }),
  findSuites: async (project) => {
    const hasSpecs = project.pathsMatching(/^spec\/.*_spec\.rb$/).length > 0;
    const hasTests = project.pathsMatching(/^test\/.*(?:_test\.rb|\btest_[^/]*\.rb)$/).length > 0;
    const runner = project.has('bin/rails') ? 'ruby bin/rails test' : 'rake test';
    return [
      ...(hasSpecs ? [createCommand(project, 'bundle exec rspec')] : []),
      ...(hasTests && project.has('Rakefile') ? [createCommand(project, `bundle exec ${runner}`)] : []),
    ];
  },
};

const composerSchema = z.object({ repositories: z.union([z.array(z.unknown()), z.record(z.string(), z.unknown())]) });
const mirrorSchema = z.object({ url: z.string(), options: z.object({ symlink: z.literal(false) }) });

/** Composer links the packages of a `path` repository, unless it is told to copy them. */
async function findMirroredFolders(project: Tree): Promise<readonly string[]> {
  const { repositories = [] } = parseJsonAs(composerSchema, await project.read('composer.json')) ?? {};
  return Object.values(repositories)
    .flatMap((repository) => mirrorSchema.safeParse(repository).data?.url ?? [])
    .map((url) => posix.join(project.folder, url.replace(/[^/]*[*?{].*/, ''), '.').replace(/^\.$/, ''));
}

const php: Ecosystem = {
  name: 'PHP',
  markerFilePattern: /^composer\.json$/,
  sources: /\.php$/,
  inputs: /(?:^|\/)(?:composer(?:\.[\w-]+)?\.(?:json|lock)|auth\.json)$/,
  includePattern: /\b([\w.-]{1,200}\.(?:patch|diff|json|zip))"/g,
  testFiles: /Test\.php$/,
  inlineTests: null,
  runners: /^(?:php|composer|phpunit|pest)$/,
  testSettings: [/phpunit[\w.]*/],
  lintSettings: [/(?:phpstan|psalm|phpcs)[\w-]*\.(?:neon|xml|yml)(?:\.dist)?/],
  sharedFiles: [jsonManifest(/composer\.json/)],
  lockFiles: { 'composer.lock': { manifest: 'composer.json', manager: 'composer' } },
  summaryLines: [
    /^OK \((?<tests>\d+) tests?,/,
    /^Tests: (?<tests>\d+), Assertions: \d+(?:, Errors: (?<errors>\d+))?(?:, Failures: (?<failed>\d+))?(?:.*Skipped: (?<skipped>\d+))?(?:.*Incomplete: (?<incomplete>\d+))?/,
  ],
  sharedCaches: ['composer'],
  installed: ['vendor', 'composer.lock'],
  isSeparateProject: async (inner) => inner.has('composer.lock'),
  managerFiles: /vendor\/(?:autoload\.php|(?:composer|bin)\/[^/]+)$/,
  findInstallCommand: async (project) => ({
    ...createCommand(project, 'composer install', 'composer install --no-interaction --no-scripts'),
    outputPath: 'vendor',
    isUnlocked: !project.has('composer.lock'),
    copiedFolders: await findMirroredFolders(project),
    // With all packages in place, it only writes the map of classes and runs the project's scripts.
    ownScripts: {
      command: createCommand(project, 'composer install', 'composer install --no-interaction'),
      inertManifests: {},
    },
  }),
  findSuites: async (project) => {
    if (await project.anyContentMatches(['composer.json'], /"test"\s*:\s*["[]/))
      return [createCommand(project, 'composer test', 'composer run-script --timeout=0 --no-interaction test')];
    if (!project.has('phpunit.xml', 'phpunit.xml.dist', 'phpunit.dist.xml')) return [];
    const runner = project.has('tests/Pest.php') ? 'pest' : 'phpunit';
    return [{ ...createCommand(project, runner, `PATH="$PWD/vendor/bin:$PATH" ${runner}`), program: 'php' }];
  },
};

/** Picks the solution or project file explicitly: `dotnet` fails if a folder has several. */
const findDotnetTarget = (project: Tree): string =>
  shellQuote(`./${project.pathsMatching(/^[^/]+\.slnx?$/)[0] ?? project.pathsMatching(/^[^/]+\.[cf]sproj$/)[0]}`);

const dotnet: Ecosystem = {
  name: '.NET',
  markerFilePattern: /\.(?:slnx?|[cf]sproj)$/,
  sources: /\.[cf]s$/,
  inputs: /\.(?:slnx?|[cf]sproj|props|targets)$|(?:^|\/)(?:global\.json|packages\.lock\.json|nuget\.config)$/i,
  testFiles: /Tests?(?:\/.*)?\.[cf]s$/,
  inlineTests: null,
  runners: /^dotnet$/,
  compileErrorLine: /: error [CF]S\d{4}: /,
  testSettings: [/[\w.-]*\.runsettings/],
  homeCaches: ['.nuget/packages'],
  // A package from a local feed may have been packed from the repository.
  findOwnHomeFiles: (home) =>
    globInside(home, '', ['.nuget/packages/*/*/.nupkg.metadata'])
      .filter(
        (path) =>
          lstatOrNull(posix.join(home, path))?.isFile() &&
          /"source":\s*"\//.test(readFileOrEmpty(posix.join(home, path))),
      )
      .map((path) => posix.dirname(path)),
  summaryLines: [/! +- Failed: +\d+, Passed: +(?<tests>\d+)/],
  skipLines: [/! +- Failed: .* Skipped: +(?<skipped>\d+)/],
  failLines: [/! +- Failed: +(?<failed>\d+)/],
  testsAllProjects: true,
  findInstallCommand: async (project) =>
    createCommand(project, 'dotnet restore', `dotnet restore ${findDotnetTarget(project)}`),
  findSuites: async (project) => {
    const buildFiles = project.pathsMatching(/(?:test|spec)[^/]*\.[cf]sproj$|Directory\.Build\.props$/i);
    const hasTests = await project.anyContentMatches(
      [...buildFiles, ...project.pathsMatching(/\.[cf]sproj$/)],
      /Test\.Sdk|IsTestProject|xunit|nunit|mstest|TUnit/i,
    );
    return hasTests ? [createCommand(project, 'dotnet test', `dotnet test ${findDotnetTarget(project)}`)] : [];
  },
};

const elixir: Ecosystem = {
  name: 'Elixir',
  markerFilePattern: /^mix\.exs$/,
  sources: /\.exs?$/,
  inputs: /(?:^|\/)mix\.(?:exs|lock)$/,
  testFiles: /_test\.exs$/,
  inlineTests: null,
  runners: /^mix$/,
  compileErrorLine: /^== Compilation error in file /,
  lintSettings: [/\.credo\.exs/],
  homeCaches: ['.mix', '.hex/packages'],
  installed: ['deps', 'mix.lock'],
  caches: ['_build'],
  listCompiledPackages: listCompiledMixDependencies,
  findInstallCommand: async (project) => {
    if (!(await project.anyContentMatches(project.pathsMatching(/(?:^|\/)mix\.exs$/), /^[^#\n]*\{:\w+,\s*(?:"|git)/m)))
      return null;
    const installToolsScript = 'mix local.hex --force --if-missing && mix local.rebar --force --if-missing';
    return {
      ...createCommand(
        project,
        'mix deps.get',
        `${installToolsScript} && mix deps.get && MIX_ENV=test mix deps.compile`,
      ),
      outputPath: 'deps',
    };
  },
  findSuites: async (project) =>
    project.pathsMatching(elixir.testFiles).length > 0 ? [createCommand(project, 'mix test')] : [],
};

/**
 * The fallback ecosystem. Used only for files that no other ecosystem tests, because a Makefile often just wraps
 * another ecosystem's commands.
 */
export const make: Ecosystem = {
  name: 'Make',
  markerFilePattern: /^(?:GNUm|m|M)akefile$/,
  sources: matchNothing,
  inputs: matchNothing,
  // The customs that all languages share.
  testFiles: /(?:^|\/)(?:(?:tests?|__tests__|spec)\/|test_[^/]*$)|[._-](?:test|spec)s?\.[^/]*$|Tests?\.\w+$/,
  inlineTests: null,
  runners: null,
  // The scripts that a test command usually calls.
  testSettings: [/(?:run|all|ci|check|verify|(?:run)?tests?(?:[_-][\w-]+)?)\.sh|(?:scripts?|bin)\/test/],
  lintSettings: [/\.pre-commit-config\.yaml|\.shellcheckrc/],
  sharedFiles: [
    { files: fileNamed(/(?:GNUm|m|M)akefile/), tests: rules(/test|check/), lints: differsIn(rules(/lint|typecheck/)) },
  ],
  ignored: ['.*cache'],
  // The keys of ccache are the content.
  sharedCaches: ['ccache'],
  findInstallCommand: noInstall,
  findLints: findMakeLints,
  findSuites: async (project) => [await findMakeSuite(project)].filter((suite) => suite !== null),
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

/** The folders below the home in which any program may keep a cache. Checks keep only the `sharedCaches` there. */
export const sharedCacheFolders: readonly string[] = ['.cache', 'Library/Caches'];

/** Whether the file decides which packages are installed. The sources of an extension do not: each check compiles them. */
export const isManifestOf = ({ inputs }: Ecosystem, path: string): boolean =>
  inputs.test(path) && !/\.(?:c|cc|cpp|h|hpp|pyx|pxd|rs)$/.test(path);

/** As in `src/spec/parser.ts`, the folder holds a specification, unless the file has Jasmine's name, `parserSpec.js`. */
const specificationFolderPattern = /((?:^|\/)(?:src|lib|docs?)\/(?:.*\/)?)spec\/(?!.*Specs?\.\w+$)/;
const documentPattern = /\.(?:mdx?|rst|adoc|pdf)$|(?:^|[/._-])specs?\.(?:json|ya?ml|txt|html)$/;
/** Notes for agents and people at the top of a folder of tests. Further down, such a file may be an expected output. */
const notesPattern = /(?:^|\/)(?:tests?|__tests__)\/(?:(?:CLAUDE|AGENTS)(?:\.\w+)?|README)\.md$/;
const fixturesPattern = /(?:^|\/)(?:testdata|_*fixtures_*)\//;
const testDataPattern = /(?:^|\/)(?:tests?|__tests__|testdata|fixtures)\//;

export function isTestFile(path: string): boolean {
  // Every `testFiles` pattern has one of these words. Trying all patterns would block a peer in a large repository.
  if (!/test|spec/i.test(path)) return false;
  if (documentPattern.test(path) && !testDataPattern.test(path)) return false;
  if (notesPattern.test(path) && !fixturesPattern.test(path)) return false;
  const name = path.replace(specificationFolderPattern, '$1');
  return ecosystems.some(({ testFiles }) => testFiles.test(name));
}

/** Also true for a source file of a language that keeps tests beside the code. */
export const mayHoldTests = (path: string): boolean =>
  isTestFile(path) || ecosystems.some(({ inlineTests, sources }) => inlineTests !== null && sources.test(path));
