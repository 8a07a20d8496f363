import { alwaysSeparate, compiling, createCommand, type Ecosystem } from '../ecosystem.ts';

const cgoFilePattern = /\.(?:[ach]|cc|cpp|hpp|inc)$/;

export const go: Ecosystem = {
  name: 'Go',
  registries: {
    forOwnProjects: ['proxy.golang.org', 'sum.golang.org'],
    // The proxy redirects the downloads of large modules.
    forSetup: ['storage.googleapis.com'],
  },
  markerFilePattern: /^go\.mod$/,
  sources: /\.go$/,
  inputs: /(?:^|\/)go\.(?:mod|sum|work)$/,
  testFiles: /_test\.go$|(?:^|\/)testdata\//,
  inlineTests: null,
  runners: /^(?:go|gotestsum)$/,
  ciWords: {
    installers: /go/,
    ownInstalls: /go (?:mod|get)/,
    taskRunners: null,
    testWords: /gotestsum/,
    lintWords: /vet|gofmt|staticcheck/,
    linters: /gofmt|staticcheck|go (?:vet|fmt)/,
    builders: /go/,
    builds: /go (?:build|doc)/,
    setupActions: null,
    versionKeys: /go(?:lang)?/,
  },
  plainCommands: { bareInstalls: null, installs: /go mod download/, taskLists: null },
  compileErrorLine: /^\S+\.go:\d+:\d+: /,
  lintSettings: [/\.golangci\.\w+/],
  homeCaches: ['go/pkg/mod'],
  // The keys of the build cache are the content. That of a test's result misses the programs that the test starts.
  sharedCaches: ['go-build'],
  jobsFillCaches: true,
  // For cgo, the key has only the C files in the package's own folder, but it has the compiler's flags.
  findCacheVariables: ({ root }) =>
    root.pathsMatching(cgoFilePattern).length === 0
      ? {}
      : { CGO_CPPFLAGS: `-DPEER_C_FILES_${root.hash(cgoFilePattern).slice(0, 16)}` },
  expireResultsLine: 'go clean -testcache',
  // A Makefile or a job may run `go test` without `-json`.
  summaryLines: [/^--- (?:PASS: (?<tests>)|SKIP: )/],
  skipLines: [/^--- SKIP: (?<skipped>)/],
  failLines: [/^(?:--- FAIL: |panic: test timed out after )(?<failed>)/],
  failedRunLine: /^FAIL +\S+ (?:[\d.]+s|\[(?:build|setup) failed\])$/,
  uncountedLine: /^(?:ok|FAIL) +(?!\[)\S+ (?:\(cached\)|[\d.]+s)(?!.*\[no tests to run\])/,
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
