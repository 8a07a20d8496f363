import { posix } from 'node:path';
import { z } from 'zod';
import { parseJsonAs } from '../../base/parse-json.ts';
import { createCommand, type Ecosystem } from '../ecosystem.ts';
import { jsonManifest } from '../file-parts.ts';
import type { Tree } from '../tree.ts';

const composerSchema = z.object({ repositories: z.union([z.array(z.unknown()), z.record(z.string(), z.unknown())]) });
const mirrorSchema = z.object({ url: z.string(), options: z.object({ symlink: z.literal(false) }) });

/** Composer links the packages of a `path` repository, unless it is told to copy them. */
async function findMirroredFolders(project: Tree): Promise<readonly string[]> {
  const { repositories = [] } = parseJsonAs(composerSchema, await project.read('composer.json')) ?? {};
  return Object.values(repositories)
    .flatMap((repository) => mirrorSchema.safeParse(repository).data?.url ?? [])
    .map((url) => posix.join(project.folder, url.replace(/[^/]*[*?{].*/, ''), '.').replace(/^\.$/, ''));
}

export const php: Ecosystem = {
  name: 'PHP',
  registries: { open: ['repo.packagist.org'], forSetup: ['api.github.com', 'codeload.github.com'] },
  markerFilePattern: /^composer\.json$/,
  sources: /\.php$/,
  inputs: /(?:^|\/)(?:composer(?:\.[\w-]+)?\.(?:json|lock)|auth\.json)$/,
  includePattern: /\b([\w.-]{1,200}\.(?:patch|diff|json|zip))"/g,
  testFiles: /Test\.php$/,
  inlineTests: null,
  runners: /^(?:php|composer|phpunit|pest)$/,
  ciWords: {
    installers: /composer/,
    ownInstalls: /composer (?:install|sync|config|info)/,
    taskRunners: null,
    testWords: /phpunit|pest/,
    lintWords: /phpstan|pint/,
    linters: /phpstan|psalm|phpcs|php -l(?= )/,
    builders: null,
    builds: null,
    setupActions: /shivammathur\/setup-php/,
    versionKeys: /php/,
  },
  plainCommands: { bareInstalls: /composer install/, installs: null, taskLists: null },
  testSettings: [/phpunit[\w.]*/],
  lintSettings: [/(?:phpstan|psalm|phpcs)[\w-]*\.(?:neon|xml|yml)(?:\.dist)?/],
  sharedFiles: [jsonManifest(/composer\.json/)],
  lockFiles: { 'composer.lock': { manifest: 'composer.json', manager: 'composer' } },
  summaryLines: [
    /^OK \((?<tests>\d+) tests?,/,
    /^Tests: (?<tests>\d+), Assertions: \d+(?:, Errors: (?<errors>\d+))?(?:, Failures: (?<failed>\d+))?(?:.*Skipped: (?<skipped>\d+))?(?:.*Incomplete: (?<incomplete>\d+))?/,
    // PHPUnit calls a test that has timed out risky.
    /^(?:Execution|This test was) aborted after \d+ seconds?$(?<failed>)/,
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
