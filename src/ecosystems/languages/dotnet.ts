import { posix } from 'node:path';
import { shellQuote } from '../../base/console-text.ts';
import { globInside } from '../../base/files/glob.ts';
import { lstatOrNull, readFileOrEmpty } from '../../base/files/inspect.ts';
import { createCommand, type Ecosystem } from '../ecosystem.ts';
import type { Tree } from '../tree.ts';

/** Picks the solution or project file explicitly: `dotnet` fails if a folder has several. */
const findDotnetTarget = (project: Tree): string =>
  shellQuote(`./${project.pathsMatching(/^[^/]+\.slnx?$/)[0] ?? project.pathsMatching(/^[^/]+\.[cf]sproj$/)[0]}`);

export const dotnet: Ecosystem = {
  name: '.NET',
  registries: { open: ['api.nuget.org'] },
  markerFilePattern: /\.(?:slnx?|[cf]sproj)$/,
  sources: /\.[cf]s$/,
  inputs: /\.(?:slnx?|[cf]sproj|props|targets)$|(?:^|\/)(?:global\.json|packages\.lock\.json|nuget\.config)$/i,
  testFiles: /Tests?(?:\/.*)?\.[cf]s$/,
  inlineTests: null,
  runners: /^dotnet$/,
  ciWords: {
    installers: /dotnet/,
    ownInstalls: /dotnet restore/,
    taskRunners: null,
    testWords: null,
    lintWords: null,
    linters: null,
    builders: /dotnet/,
    builds: /dotnet (?:build|doc)/,
    setupActions: null,
    versionKeys: /dotnet/,
  },
  plainCommands: { bareInstalls: null, installs: /dotnet restore/, taskLists: null },
  failedTestNames: [/(?<=^Failed )\S+(?= \[)/],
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
