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
