import { posix } from 'node:path';
import { globInside } from '../../base/files/glob.ts';
import { compiling, createCommand, type Ecosystem, type ProjectCommand } from '../ecosystem.ts';
import { fileNamed, parts } from '../file-parts.ts';
import type { Tree } from '../tree.ts';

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

const mavenCentral = ['repo.maven.apache.org', 'repo1.maven.org'];

export const maven: Ecosystem = {
  name: 'Maven',
  registries: { open: mavenCentral },
  markerFilePattern: /^pom\.xml$/,
  sources: jvmSourcePattern,
  inputs: /(?:^|\/)(?:pom\.xml$|\.mvn\/)/,
  testFiles: jvmTestPattern,
  inlineTests: null,
  runners: /^mvnw?$/,
  ciWords: {
    installers: null,
    ownInstalls: null,
    taskRunners: /mvnw?/,
    testWords: null,
    lintWords: null,
    linters: null,
    builders: null,
    builds: /(?:\.\/)?mvnw? /,
    setupActions: null,
    versionKeys: /java|jdk/,
  },
  plainCommands: { bareInstalls: null, installs: null, taskLists: /mvnw?/ },
  failedTestNames: [/(?<=^\[ERROR\] (?!Tests run:))\S+(?= .*<<< )/],
  compileErrorLine: /^\[ERROR\] COMPILATION ERROR/,
  lintSettings: [jvmLintSettings],
  sharedFiles: [
    {
      files: fileNamed(/pom\.xml/),
      tests: parts(/<plugin>\s*(?:<groupId>[^<]*<\/groupId>\s*)?<artifactId>(maven-surefire).*?<\/plugin>/gs),
    },
  ],
  homeCaches: ['.m2/repository', '.m2/wrapper'],
  jobsFillCaches: true,
  // `mvn install` writes this file. A download writes one with the name of its remote repository.
  findOwnHomeFiles: (home) =>
    globInside(home, '', ['.m2/repository/**/maven-metadata-local.xml']).map((path) => posix.dirname(path)),
  mayPassQuietly: true,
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
export const gradle: Ecosystem = {
  name: 'Gradle',
  registries: {
    open: mavenCentral,
    forOwnProjects: ['plugins.gradle.org', 'plugins-artifacts.gradle.org'],
    // The wrapper is redirected to a release on GitHub. The last host has Android's packages.
    forSetup: ['services.gradle.org', 'github.com', 'release-assets.githubusercontent.com', 'dl.google.com'],
  },
  markerFilePattern: /^(?:build|settings)\.gradle(?:\.kts)?$/,
  sources: jvmSourcePattern,
  inputs: /\.gradle(?:\.kts)?$|(?:^|\/)gradle(?:\.properties$|\/)/,
  testFiles: jvmTestPattern,
  inlineTests: null,
  runners: /^gradlew?$/,
  ciWords: {
    installers: null,
    ownInstalls: null,
    taskRunners: /gradlew?/,
    testWords: null,
    lintWords: null,
    linters: null,
    builders: null,
    builds: /(?:\.\/)?gradlew? /,
    setupActions: /gradle\/actions\/setup-gradle/,
    versionKeys: /java|jdk/,
  },
  plainCommands: { bareInstalls: null, installs: null, taskLists: /gradlew?/ },
  failedTestNames: [/^\S+ > .+(?= FAILED$)/],
  compileErrorLine: /^\S+\.java:\d+: error: |^e: \S+\.kt:/,
  lintSettings: [jvmLintSettings],
  sharedFiles: [{ files: /\.gradle(?:\.kts)?$/, tests: parts(/^((?:tasks\b.*)?\b[tT]est\b.*)\{$[\s\S]*?^\}/gm) }],
  ignored: ['.gradle'],
  homeCaches: ['.gradle/caches', '.gradle/jdks', '.gradle/wrapper'],
  jobsFillCaches: true,
  findOwnHomeFiles: (home) => globInside(home, '', ['.gradle/caches/build-cache-*']),
  uncountedLine: /^(?:> Task )?\S*:test(?: FAILED| UP-TO-DATE| FROM-CACHE)?$/,
  // Gradle prints its counts only if a test fails.
  reportFiles: ['**/build/test-results/*/TEST-*.xml'],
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
