import { listFetchedCMakeSources } from '../compiled-packages.ts';
import { createCommand, type Ecosystem, noInstall } from '../ecosystem.ts';
import { fileNamed, parts } from '../file-parts.ts';

/**
 * The CMake build folder. No project uses this name. The folder is never committed, because its name starts with a dot
 * and ends in `cache`.
 */
const cmakeBuildFolder = '.cmake-cache';
export const cmake: Ecosystem = {
  name: 'CMake',
  registries: {},
  markerFilePattern: /^CMakeLists\.txt$/,
  sources: /\.(?:c|cc|cpp|cxx|h|hh|hpp)$/,
  inputs: /(?:^|\/)CMakeLists\.txt$|\.cmake$/,
  testFiles: /(?:^|[/_])(?:unit)?tests?\.(?:c|cc|cpp|cxx)$/,
  inlineTests: null,
  runners: null,
  ciWords: {
    installers: null,
    ownInstalls: null,
    taskRunners: null,
    testWords: /ctest/,
    lintWords: null,
    linters: /cppcheck|clang-(?:format|tidy)/,
    builders: null,
    builds: /cmake /,
    setupActions: null,
    versionKeys: null,
  },
  plainCommands: { bareInstalls: null, installs: null, taskLists: null },
  lintSettings: [/\.clang-(?:tidy|format)/],
  sharedFiles: [
    {
      files: fileNamed(/CMakeLists\.txt/),
      tests: parts(/^[\t ]*(?=.*test)(\w+ ?\(\s*(?:NAME\s+)?[^\s)]*)[^()]*\)/gim),
    },
  ],
  failedTestNames: [/(?<=^\d+ - ).+?(?= \((?!Skipped|Disabled)[A-Z][A-Za-z _]+\))/],
  // The total includes the skipped tests, but not the disabled ones.
  summaryLines: [
    /^\d+% tests passed(?:, (?<failed>\d+) tests? failed)? out of (?<tests>\d+)/,
    /^\d+ - .* \(Skipped\)(?<skipped>)/,
  ],
  skipLines: [/^\d+ - .* \(Disabled\)(?<skipped>)/],
  jobsFillCaches: true,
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
