import { listCompiledMixDependencies } from '../compiled-packages.ts';
import { createCommand, type Ecosystem } from '../ecosystem.ts';

export const elixir: Ecosystem = {
  name: 'Elixir',
  registries: { open: ['repo.hex.pm', 'builds.hex.pm'] },
  markerFilePattern: /^mix\.exs$/,
  sources: /\.exs?$/,
  inputs: /(?:^|\/)mix\.(?:exs|lock)$/,
  testFiles: /_test\.exs$/,
  inlineTests: null,
  runners: /^mix$/,
  ciWords: {
    installers: null,
    ownInstalls: null,
    taskRunners: /mix/,
    testWords: null,
    lintWords: null,
    linters: null,
    builders: null,
    builds: null,
    setupActions: /erlef\/setup-beam/,
    versionKeys: /elixir|otp/,
  },
  plainCommands: { bareInstalls: null, installs: /mix deps\.get/, taskLists: null },
  compileErrorLine: /^== Compilation error in file /,
  lintSettings: [/\.credo\.exs/],
  summaryLines: [
    // Until 1.19, each kind of test has its own number, as in `2 doctests, 5 tests`. Since 1.20, the line starts with `Result`.
    /^(?=\d+ [a-z]+, )(?:(?<testsInDocs>\d+) doctests?, )?(?:(?<testsOfFeatures>\d+) features?, )?(?:(?<testsOfProperties>\d+) propert(?:y|ies), )?(?:(?<tests>\d+) tests?, )?(?<failed>\d+) failures?(?:, (?<excluded>\d+) excluded)?(?:, (?<errors>\d+) invalid)?(?:, (?<skipped>\d+) skipped)?(?: \(\d+ excluded\))?$/,
    /^Result: (?<tests>\d+)(?:(?:\/\d+)? passed|(?<= 0) tests)(?: \(.*\))?(?:, \d+ (?:invalid|skipped|excluded))*$/,
  ],
  skipLines: [
    /^(?:\d+ [a-z]+, )+\d+ [a-z]+ \((?<excluded>\d+) excluded\)$/,
    /^Result: \d(?=(?:.*, (?<skipped>\d+) skipped)?)(?:.*, (?<excluded>\d+) excluded)?/,
  ],
  failLines: [
    /^Result: \d.*, (?<invalid>\d+) invalid/,
    /^Failed: (?<first>\d+) (?:(?:doc)?test|propert|feature)\w*(?:, (?<second>\d+) \w+)?(?:, (?<third>\d+) \w+)?$/,
  ],
  homeCaches: ['.mix', '.hex/packages'],
  installed: ['deps', 'mix.lock'],
  caches: ['_build'],
  jobsFillCaches: true,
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
