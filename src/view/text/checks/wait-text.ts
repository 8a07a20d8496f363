/** The words for work that waits for another PC to run its test command. A forge may be public, so its texts name no PC. */
import { quoteIfNeeded, sanitizeName } from '../../../base/console-text.ts';
import { inlineCode } from '../../../base/lines.ts';
import { configSetCommand } from '../../../base/user-input/config-command.ts';
import type { SettingsNotes } from '../../../protocol/result-details.ts';
import { joinWords } from '../cause-text.ts';
import { type Audience, onPcText } from './settings-text.ts';

type Awaited = NonNullable<SettingsNotes['awaited']>[number];

const listNames = ({ awaited = [] }: SettingsNotes): readonly string[] => awaited.map(({ from }) => sanitizeName(from));

/** Names the PCs that the work waits for. This PC may have missed the details that have their names. */
export const awaitedPcsText = (notes: SettingsNotes): string => joinWords(listNames(notes), 'and') || 'another PC';

function describeCause({ cause }: Awaited): string {
  const subject = inlineCode(cause?.subject ?? '', 120);
  switch (cause?.code) {
    case 'missing-program':
    case 'missing-version':
      return `${subject} is missing there`;
    case 'missing-variable':
      return `the variable ${subject} is not set there`;
    case 'blocked-host':
    case 'local-service':
    case 'hidden-path':
      return `the sandbox blocks ${subject} there`;
    case 'no-route':
      return 'the sandbox blocks an IP address there';
    case 'ci-service':
      return `the service ${subject} does not run there`;
    case 'skipped-tests':
      return 'it skips tests there, where a lent file is missing';
    case 'download':
      return 'a download did not work there';
    case 'memory-limit':
      return 'it exceeds the memory limit there';
    case 'process-limit':
      return 'it exceeds the limit of processes there';
    case 'too-slow':
      return 'it takes too long there';
    default:
      return 'it does not work there, even without the change';
  }
}

/** Says for each awaited command why the PC that ran the checks has no result. */
export const listWaitCauses = ({ pc, awaited = [] }: SettingsNotes, audience: Audience = 'owner'): readonly string[] =>
  awaited.map((one) => {
    const author = audience === 'forge' ? 'another PC' : sanitizeName(one.from);
    const command = `${inlineCode(one.command, 200)}, the test command of ${author},`;
    return `${command} gave no result${onPcText(pc, audience)}, because ${describeCause(one)}.`;
  });

/** An own `verify` comes last, because it replaces the command that the work waits for. */
export function waitAdviceText(
  notes: SettingsNotes,
  repository: string,
  { audience = 'owner', isWatched = false, task = 'TASK' }: { audience?: Audience; isWatched?: boolean; task?: string },
): string {
  const names = audience === 'forge' ? [] : listNames(notes);
  const authors = joinWords(names, 'and') || 'the PC that has this test command';
  const [name] = names.length === 1 ? names : [];
  const retry = inlineCode(`peer retry ${task}`);
  const remove = inlineCode(`peer remove ${name === undefined ? 'NAME' : quoteIfNeeded(name)}`);
  const ownCommand = inlineCode(configSetCommand('verify', 'COMMAND', { repository }), 1_000);
  return [
    `Switch on or resume ${authors}.`,
    isWatched
      ? 'The mesh then tests the change there.'
      : `The mesh then tests the change there if it watches the repository. Otherwise, run ${retry}.`,
    `If the command is wrong, correct \`verify\` there. If that PC is retired, run ${remove}.`,
    `As a last resort, ${ownCommand}${onPcText(notes.pc, audience)} replaces the command, and may let bugs through.`,
  ].join(' ');
}
