import { createInterface, type Key } from 'node:readline';
import { showControls } from '../../base/console-text.ts';
import type { TypedText } from '../context.ts';
import { suspend } from './suspend.ts';

const [enableBracketedPaste, disableBracketedPaste] = ['\x1b[?2004h', '\x1b[?2004l'];
/** A terminal without bracketed paste sends the next line of a pasted text within this time. */
const pasteGapMs = 100;

/** Reads until Enter, Ctrl-G or Ctrl-C, and echoes on stderr. A pasted text may have several lines, and so may `start`. */
export async function askText(start: string): Promise<TypedText> {
  const { stdin, stderr } = process;
  const terminal = createInterface({ input: stdin, output: stderr, prompt: '> ' });
  const { promise: answer, resolve } = Promise.withResolvers<TypedText>();
  const lines = start.split('\n');
  const lastLine = lines.pop() ?? '';
  let isPasting = false;
  let timer: NodeJS.Timeout | undefined;
  const finish = (end: TypedText['end']): void => resolve({ text: [...lines, terminal.line].join('\n').trim(), end });
  const onKey = (_: unknown, { name, ctrl }: Key): void => {
    if (name === 'paste-start' || name === 'paste-end') isPasting = name === 'paste-start';
    if (ctrl && name === 'g' && !isPasting) finish('editor');
  };
  stdin.on('keypress', onKey);
  terminal.once('close', () => finish('cancel'));
  terminal.on('line', (line) => {
    lines.push(line);
    terminal.setPrompt('');
    clearTimeout(timer);
    if (!isPasting) timer = setTimeout(() => terminal.line === '' && finish('send'), pasteGapMs);
  });
  terminal.on('SIGTSTP', async () => {
    stderr.write(disableBracketedPaste);
    stdin.setRawMode(false);
    await suspend();
    stdin.setRawMode(true);
    stderr.write(enableBracketedPaste);
    terminal.prompt(true);
  });
  stderr.write(lines.map((line) => `> ${showControls(line)}\n`).join('') + enableBracketedPaste);
  terminal.prompt();
  terminal.write(lastLine);
  try {
    const typed = await answer;
    if (typed.end !== 'send') stderr.write('\n');
    return typed;
  } finally {
    clearTimeout(timer);
    stderr.write(disableBracketedPaste);
    stdin.off('keypress', onKey);
    terminal.close();
  }
}
