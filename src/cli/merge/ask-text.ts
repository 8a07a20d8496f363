import { createInterface, type Key } from 'node:readline';

const [enableBracketedPaste, disableBracketedPaste] = ['\x1b[?2004h', '\x1b[?2004l'];
/** A terminal without bracketed paste sends the next line of a pasted text within this time. */
const pasteGapMs = 100;

/** Prompts on stderr, and reads until Enter. A pasted text may have several lines. Returns an empty text after Ctrl-C. */
export async function askText(question: string): Promise<string> {
  const { stdin, stderr } = process;
  const terminal = createInterface({ input: stdin, output: stderr, prompt: question });
  const { promise: answer, resolve } = Promise.withResolvers<string>();
  const lines: string[] = [];
  let isPasting = false;
  let timer: NodeJS.Timeout | undefined;
  const onKey = (_: unknown, { name }: Key): void => {
    if (name === 'paste-start' || name === 'paste-end') isPasting = name === 'paste-start';
  };
  stdin.on('keypress', onKey);
  terminal.once('close', () => resolve(''));
  terminal.on('line', (line) => {
    lines.push(line);
    terminal.setPrompt('');
    clearTimeout(timer);
    if (!isPasting) timer = setTimeout(() => terminal.line === '' && resolve(lines.join('\n')), pasteGapMs);
  });
  stderr.write(enableBracketedPaste);
  terminal.prompt();
  try {
    return await answer;
  } finally {
    clearTimeout(timer);
    stderr.write(disableBracketedPaste);
    stdin.off('keypress', onKey);
    terminal.close();
  }
}
