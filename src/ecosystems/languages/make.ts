import { type Ecosystem, noInstall } from '../ecosystem.ts';
import { differsIn, fileNamed, rules } from '../file-parts.ts';
import { findMakeLints, findMakeSuite } from '../makefile.ts';

const matchNothing = /(?!)/;

/**
 * The fallback ecosystem. Used only for files that no other ecosystem tests, because a Makefile often just wraps
 * another ecosystem's commands.
 */
export const make: Ecosystem = {
  name: 'Make',
  registries: {},
  markerFilePattern: /^(?:GNUm|m|M)akefile$/,
  sources: matchNothing,
  inputs: matchNothing,
  // The customs that all languages share.
  testFiles: /(?:^|\/)(?:(?:tests?|__tests__|spec)\/|test_[^/]*$)|[._-](?:test|spec)s?\.[^/]*$|Tests?\.\w+$/,
  inlineTests: null,
  runners: null,
  // The words and tools that all languages share.
  ciWords: {
    installers: /apt(?:-get)?|apk|dnf|brew/,
    ownInstalls: /apt|apk|brew/,
    taskRunners: /make/,
    testWords: /coveralls|spec/,
    lintWords: /fmt|pre-commit|prek|audit|--check|type-?check|(?:check|format)(?:[:-].*)?/,
    linters:
      /[\w-]*lint(?:-cli2?)?|cspell|codespell|typos|pre-commit|shellcheck|shfmt|terraform (?:fmt|validate)|(?:ba)?sh -n(?= )/,
    builders: null,
    builds: /make(?: (?:all|build|-j\S*))*$/,
    setupActions: /actions\/(?:setup-\w+|cache(?:\/\w+)?|upload-artifact)|step-security\/harden-runner/,
    versionKeys: null,
  },
  plainCommands: { bareInstalls: null, installs: null, taskLists: /make|just|task/ },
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
