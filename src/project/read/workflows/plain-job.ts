/**
 * Decides whether the job `test` of `.peer/checks.yml` may run without a sandbox. Jobs are written for a machine that is
 * thrown away: `git config --global` would change the owner's home, and a database URL or `server &` would reach the
 * owner's running server. So a job may run only if it is plain, and does what the owner would type to test the project.
 */

import { posix } from 'node:path';
import { oneLine } from '../../../base/lines.ts';
import { listSimpleCommands, type SimpleCommand } from '../../../ecosystems/script.ts';
import { anyPlainCommand } from '../../../ecosystems/table.ts';
import { nameService } from '../../results.ts';
import {
  ecosystemOf,
  findPublishingCommand,
  findRole,
  isBuild,
  plainInstallPattern,
  seemsToBuild,
} from '../commands/commands.ts';
import { isLinter } from '../commands/linters.ts';
import type { CiJob, CiStep } from './workflow.ts';

/** Installs that write only to the clone and to a download cache. A step's `pip` is that of the clone's `.venv`. */
const projectInstallPatterns = [plainInstallPattern, new RegExp(`^${anyPlainCommand('installs')}(?: |$)`)];

const taskListPattern = new RegExp(String.raw`^(?:\./|bin/)?${anyPlainCommand('taskLists')}$`);

/** An argument that sets a variable, names a server, or leads out of the clone. */
const outwardWordPattern =
  /^[A-Z_][A-Z\d_]*=|:\/\/|localhost|127\.0\.0\.1|(?:^|=)(?:~|\/(?!dev\/null$))|^-g$|^--(?:location=)?(?:global|user|system)$/;

/** Quoted text and redirects such as `2>&1` aside, a single `&` starts a background process. */
const startsBackground = (script: string): boolean =>
  /(?<![&<>|])&(?![&>])/.test(script.replaceAll(/'[^']*'|"[^"]*"|#.*/g, ''));

/** Programs that run the tests of no particular ecosystem, or of one without a row. */
const otherRunnerPattern = /^(?:(?:ba)?sh|make|just|task|turbo|nx|swift|flutter|dart|zig|bazel(?:isk)?)$/;
const launchingWordPattern = /^(?:run|exec|run-many|artisan)$/;
const preparingNamePattern = /(?:^|[:_-])(?:db|database|reset|drop|start|stop|serve|server|up|down)(?:[:_.-]|$)/;

/**
 * A test or a linter must be the first thing that the command does. Only launchers and options may stand before its name,
 * so `manage.py flush --database test` and `yarn global add jest` are neither.
 */
function isTestOrLinter(command: SimpleCommand): boolean {
  if (isLinter(command)) return true;
  const { words } = command;
  // As a task of `make`, the word `test` is not the shell's command.
  const namesCheck = (word: string): boolean =>
    ['test', 'lint'].includes(findRole({ ...command, words: ['make', word], text: word }));
  const launches = (word: string, index: number): boolean =>
    word.startsWith('-') ||
    words[index - 1]?.startsWith('-') === true ||
    launchingWordPattern.test(word) ||
    otherRunnerPattern.test(word) ||
    ecosystemOf({ ...command, words: [word] }) !== undefined;
  const name = words.find((word, index) => namesCheck(word) || !launches(word, index)) ?? '';
  const isCheck = namesCheck(name) ? !preparingNamePattern.test(posix.basename(name)) : isLifecyclePhase(command, name);
  return isCheck && ['test', 'lint'].includes(findRole(command));
}

/** Maven and Gradle also run the tests in these later phases. */
const isLifecyclePhase = ({ words: [program = ''] }: SimpleCommand, name: string): boolean =>
  /(?:mvn|gradle)w?$/.test(program) && /^(?:clean|verify|package|build|)$/.test(name);

/** Splits `make db-reset test` into one command for each task, so that the tests excuse no other task. */
function splitIntoTasks(command: SimpleCommand): readonly SimpleCommand[] {
  const at = command.words.findIndex((word) => taskListPattern.test(word));
  const [runner = '', ...args] = command.words.slice(at);
  const isOptionValue = (index: number): boolean => /^(?:-[Cfjx]|-pl|--tests|--filter)$/.test(args[index - 1] ?? '');
  const tasks = args.filter((word, index) => !/^-|\/|^(?:clean|run)$/.test(word) && !isOptionValue(index));
  if (at === -1 || tasks.length < 2) return [command];
  return tasks.map((task) => ({ ...command, text: `${runner} ${task}`, words: [runner, task] }));
}

const isCheckOrBuild = (command: SimpleCommand): boolean =>
  isTestOrLinter(command) ||
  (isBuild(command) && seemsToBuild(command.text) && !command.words.some((word) => preparingNamePattern.test(word)));

function isPlainCommand(command: SimpleCommand): boolean {
  const { words, written, assignments, redirects, folder } = command;
  const [program = '', target = ''] = words;
  const hasExpansion = written.some((word) => /[$`]|[<>]\(/.test(word.replaceAll(/'[^']*'/g, '')));
  const writesFile = redirects.some((redirect) => !/^\d?>&\d$|^[\d&]?> ?\/dev\/null$/.test(redirect));
  const isAbove = (word: string): boolean => /^\.\.(?:\/|$)/.test(posix.join(folder, word.replace(/^-[^=]*=/, '')));
  const leadsOut = ['', ...words].some((word) => outwardWordPattern.test(word) || isAbove(word));
  if (assignments.length > 0 || hasExpansion || writesFile || leadsOut) return false;
  if (program === 'cd') return /^[^-]/.test(target);
  if (/^(?::|set|echo|true)$/.test(program)) return true;
  if (projectInstallPatterns.some((pattern) => pattern.test(words.join(' ')))) return true;
  // `make test install` and `mvn deploy` do more than test or build.
  const shipsResult = words.some((word) => /^(?:--)?install$/.test(word)) || findPublishingCommand(command.text);
  return !shipsResult && splitIntoTasks(command).every(isCheckOrBuild);
}

function findInStep({ name, script, shell, folder, env, missingEnv, isBackground, leftOut }: CiStep) {
  const isShell = /^(?:ba)?sh$/.test(shell[0] ?? '');
  if (leftOut !== null || isBackground || !isShell || script.includes('${{') || startsBackground(script)) return name;
  const [variable] = [...Object.keys(env), ...missingEnv];
  return variable ?? listSimpleCommands(script, folder).find((command) => !isPlainCommand(command))?.text;
}

/** Returns the first service, variable or command for which the job needs a sandbox, or null if the job is plain. */
export function findSandboxNeed({ services, env, steps }: CiJob): string | null {
  const [need] = [
    ...services.map((service) => nameService({ service })),
    ...Object.keys(env),
    ...steps.flatMap((step) => findInStep(step) ?? []),
  ];
  return need === undefined ? null : oneLine(need, 100);
}
