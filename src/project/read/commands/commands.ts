/** What the words of a command say about it. A wrong guess costs time, or a verdict that the repository's file can save. */

import { posix } from 'node:path';
import type { ProjectCommand } from '../../../ecosystems/ecosystem.ts';
import type { ScriptCommand } from '../../../ecosystems/script.ts';
import { anyCiWord, anyPlainCommand, ecosystems } from '../../../ecosystems/table.ts';

/**
 * Tools and scripts name the act: `npm publish`, `./deploy.sh`, `semantic-release`, `docker build --push`. A script can
 * hide it, so the real guard is the sandbox, which has no credentials.
 */
const publishingPatterns = [
  /(?<!tests?[_/])(?:publish|deploy|upload|(?<=[a-z])(?:Publish|Deploy|Upload))(?![a-z]{2})|(?<![\w/]|pre-)push(?![\w/])/,
  /(?<!--|\w|os-|(?:profile|config|mode|target|type|-c)[ =/])release(?:r|:\w+)?(?![\w/=])|goreleaser/,
  /(?:^|[\s(])(?:gh|scp|ssh|codecov|(?<!mix )coveralls|goveralls|kubectl)(?:\s|$)|codacy|codecov\.io|(?<!git) apply\b/,
];

/** A path that a tool is given, as in `mypy src/upload`, says nothing about the act. A script that it starts does. */
const pathArgumentPattern =
  /(?<!\b(?:(?:ba|z)?sh|node|python3?|ruby|npx|tsx|run|source|then|do)|=\S{0,200}|^\.) (?!https?:)[^\s/]*\/\S*/g;

/** Tools for schemas use the same words for what they do to a database: `prisma db push`, `npm run migrate:deploy`. */
const migrationPattern =
  /\b(?:db|database|schema|migrate|migrations?|prisma|drizzle(?:-kit)?|sqitch)[ :_-](?:push|deploy|apply)\b|\bvendor:publish\b/g;

export const findPublishingCommand = (commands: string): string | undefined =>
  commands
    .replaceAll('\\\n', ' ')
    .split(/[\n;|]|&&/)
    .map((command) => command.trim().replaceAll(/\s+/g, ' '))
    .filter((command) => !/^echo [^(`]*$|--dry-run|^cat |\b(?:pip3?|npm|go|cargo) install /.test(command))
    .find((command) => {
      const words = command.replaceAll(pathArgumentPattern, '').replaceAll(migrationPattern, '');
      return publishingPatterns.some((pattern) => pattern.test(words));
    });

const installPattern = new RegExp(
  String.raw`^yarn$|^(?:python3? -I?m |uv )?${anyCiWord('installers')} (?:-\S+ |tool |mod )*(?:install|ci|i|sync|add|get|download|fetch|restore|enable|update)(?: |$)`,
);

/** What a command is for. `shell` changes only the shell or prints, and `other` may prepare the tests. */
export type Role = 'shell' | 'docker' | 'install' | 'lint' | 'test' | 'other';

/** Their arguments are names and texts, as in `createdb shop_test` and `cp .env.test .env`. */
const utilityPattern =
  /^(?:echo|printf|cat|cp|mv|ln|rm|find|mkdir|touch|chmod|sed|tar|unzip|test|\[|curl|wget|git|openssl|source|\.|psql|createdb|createuser|dropdb|pg_\w+|mysql\w*|mariadb|mongo\w*|redis-cli|sqlite3)$/;
const testWordPattern = new RegExp(
  String.raw`^${anyCiWord('testWords')}$|^(?!-)(?:.*[:_-])?(?:run)?tests?(?:[:_-].*|\.(?:sh|py|[cm]?js))?$`,
);
const preparingWordPattern =
  /(?:^|[:_-])(?:migrat|seed|prepare|pre_|setup|init|create|generate|compile|build[:_-]|db:|ecto\.|loaddata|no-run|DskipTests)/;
const lintWordPattern = new RegExp(`lint|^${anyCiWord('lintWords')}$`);
const taskRunnerPattern = new RegExp(`^${anyCiWord('taskRunners')}$`);

export function findRole({ words, text, knownRole }: ScriptCommand): Role {
  if (knownRole !== undefined) return knownRole;
  const [program = ''] = words;
  if (/^docker(?:-compose)?$/.test(program) || /(?:^|[\s;&|(])docker[ -](?:compose|exec|inspect|run)\b/.test(text))
    return 'docker';
  if (/^(?::|cd|set|pwd|ls|which|sleep)$/.test(program) || /^(?:echo|cat|env|printenv)\b[^>|]*$| --version$/.test(text))
    return 'shell';
  if (/^(?:grep|diff|cmp)$/.test(program)) return /[>|]/.test(text) ? 'other' : 'lint';
  if (utilityPattern.test(program)) return 'other';
  if (installPattern.test(words.join(' '))) return 'install';
  const isCompound = words.length === 0 && /^(?:(?:if|for|case)\b|\()/.test(text);
  if (isCompound)
    return /\b(?:pytest|jest|vitest|rspec|(?:p?npm|yarn|run|go|cargo|make) test)\b/.test(text) ? 'test' : 'other';
  // The value of an option, as in `--env test`, is not what the command does.
  const names = words
    .filter((word, index) => !/[\s=]/.test(word) && !/^--?(?:e|env\w*|mode|x)$/.test(words[index - 1] ?? ''))
    .map((word) => posix.basename(word));
  const takesTasks = names.slice(0, 2).some((name) => taskRunnerPattern.test(name));
  if (takesTasks && names.includes('test')) return 'test';
  const testIndex = names.findIndex((name) => testWordPattern.test(name));
  const lintIndex = names.findIndex((name) => lintWordPattern.test(name));
  const prepares = names.some((name) => !/^--(?!no-run)/.test(name) && preparingWordPattern.test(name));
  if (
    /^(?:\.\/)?(?:mvnw?\b.* (?:test|verify|package|install)|gradlew?\b.* (?:build|check))(?: |$)/.test(words.join(' '))
  )
    return prepares || text.includes('-x test') ? 'other' : 'test';
  if (lintIndex !== -1 && (testIndex === -1 || lintIndex <= testIndex)) return 'lint';
  if (/\bcoverage (?:report|xml|html|lcov|json|combine|erase)\b/.test(text)) return 'lint';
  return testIndex === -1 || prepares ? 'other' : 'test';
}

/** Whether an unknown command could be the tests. One that handles files, waits or prepares a database cannot. */
export function mayRunTests(command: ScriptCommand): boolean {
  const [program = '', ...args] = command.words;
  return (
    !['shell', 'install'].includes(findRole(command)) &&
    !utilityPattern.test(program) &&
    !/^(?:export|tail|head|kill|pkill|alembic)$/.test(program) &&
    ![program, ...args].some(
      (word) => !/^-|and[_-]tests?/.test(word) && preparingWordPattern.test(posix.basename(word)),
    )
  );
}

/** Whether a command of a test step may make what a later build needs, as `prisma generate` or `tsc -b` does. */
export const mayPrepare = (command: ScriptCommand): boolean =>
  findRole(command) === 'install' ||
  /^(?:cp|mv|ln|tar|unzip)$/.test(command.words[0] ?? '') ||
  (/build|compile|generate|codegen|\b(?:gen|sync|tsc)\b/.test(command.text) && !command.text.includes('--noEmit')) ||
  command.words.some((word) => !word.startsWith('-') && preparingWordPattern.test(word));

/** Undefined for a script or `make`, which may run the tests of any ecosystem. */
export const ecosystemOf = ({ words: [program = ''] }: ScriptCommand): string | undefined =>
  ecosystems.find(({ runners }) => runners?.test(posix.basename(program)))?.name;

export const normalizeCommand = (line: string): string =>
  line
    .replace(/^(?:(?:uv|poetry|pdm) run |bundle exec )/, '')
    .replace(/^(?:python3? (?:-m )?|\.\/)/, '')
    .replace(/^(p?npm|yarn) run /, '$1 ')
    .replaceAll(/ (?:-v+|-q|--verbose)(?= |$)/g, '');

/** Options that select no tests. With any other, a command is not the project's own, and both run. */
const neutralOptionPattern =
  / (?:(?:-n|--parallel|--numprocesses)(?:[ =]?(?:auto|\d+))?|--?(?:colou?r|cov|junit|durations|tb|count=)\S*|--?|-r[aA]|-B|-race|-json|--(?:no-?input|no-fail-fast|locked|frozen|ci|runInBand|batch-mode))(?= |$)/g;

/** Tests that depend on each other may pass with one number of workers, and fail with another. */
export const changesScheduling = ({ words }: ScriptCommand): boolean =>
  words.some((word) => /^(?:-n|--parallel|--numprocesses|--runInBand)/.test(word));

type OwnCommand = Pick<ProjectCommand, 'name' | 'folder'>;

export const isSameCommand = ({ words, folder }: ScriptCommand, own: OwnCommand): boolean =>
  folder === own.folder && normalizeCommand(words.join(' ')) === normalizeCommand(own.name);

/** Whether it runs and counts all that the project's own command does. Without `-v`, Go counts nothing. */
export function coversCommand(command: ScriptCommand, own: OwnCommand): boolean {
  const line = command.words.join(' ');
  if (isSameCommand(command, own)) return true;
  if (/^go test (?!.*-(?:v|json)\b)/.test(line)) return false;
  return isSameCommand({ ...command, words: [line.replaceAll(neutralOptionPattern, '')] }, own);
}

/** An install of a project's packages that does just what the warm checkout has done. */
export const plainInstallPattern = new RegExp(
  String.raw`^${anyPlainCommand('bareInstalls')}(?: +(?!-g|--global|--prefix)-\S+)*$`,
);

/** The toolchain takes their place. */
export const toolInstallPattern =
  /^(?:rustup (?:default|update|component|self)|corepack|npm (?:i|install) (?:-f |--force )?(?:-f?gf?|--global) (?:-f |--force )?(?:p?npm|yarn|corepack)|curl .*\b(?:astral\.sh\/uv|python-poetry\.org|bun\.sh|get\.pnpm\.io))\b/;

/** Other installs that the project's own command does not need, because the warm checkout has its packages. */
const ownInstallPatterns = [
  new RegExp(String.raw`^${anyCiWord('ownInstalls')}\b`),
  /^(?:python3? -I?m |(?:uv|pdm|poetry)(?: run)? )?pip[3x]? install(?: (?:-r \S+|--group \S+|-\S+|\.\S*|(?:pip|setuptools|wheel|uv|poetry|pdm|pytest|[tn]ox\S*|flake8|ruff|coverage)(?:[=<>~]\S+)?))*$/,
];
const buildPattern = new RegExp(`^${anyCiWord('builds')}`);

export const isOwnInstall = ({ words }: ScriptCommand): boolean =>
  [plainInstallPattern, ...ownInstallPatterns].some((pattern) => pattern.test(words.join(' ')));

export const isBuild = ({ words }: ScriptCommand): boolean => buildPattern.test(words.join(' '));

/** A script that also migrates or seeds a database is no build. */
export const seemsToBuild = (script: string): boolean =>
  /build|compile|\b(?:c?make|tsc)\b/i.test(script) &&
  !/migrat|seed|loaddata|fixture|sqlite|\b(?:db|database|ecto)\b/i.test(script);

/** Matches the well-known actions that only prepare a machine or keep its files. Any other may change what passes. */
export const preparingActionPattern = new RegExp(`^${anyCiWord('setupActions')}$`, 'i');
