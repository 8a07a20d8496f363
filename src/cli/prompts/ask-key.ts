import { setImmediate as afterPoll, setTimeout as delay } from 'node:timers/promises';
import { suspend } from './suspend.ts';

const [ctrlC, ctrlD, ctrlZ] = ['\x03', '\x04', '\x1a'];
/** Long enough for the terminal to deliver what it has buffered. */
const drainMs = 50;

/** Prompts on stderr, and reads one key. Returns null after Ctrl-C, and at the end of input. */
export async function askKey(question: string, keys: readonly string[]): Promise<string | null> {
  for (;;) {
    const key = await readKey(question, keys);
    if (key !== ctrlZ) return key;
    await suspend();
  }
}

async function readKey(question: string, keys: readonly string[]): Promise<string | null> {
  const { stdin, stderr } = process;
  const { promise: answer, resolve } = Promise.withResolvers<string | null>();
  let isAsked = false;
  // A key counts only after the question, and only alone. A double press or a pasted text must approve nothing.
  const onData = (chunk: Buffer): void => {
    const text = chunk.toString();
    const key = text.replace(/[\r\n]+$/, '').toLowerCase();
    if (text.includes(ctrlC) || text.includes(ctrlD)) resolve(null);
    else if (text.includes(ctrlZ)) resolve(ctrlZ);
    else if (isAsked && keys.includes(key)) resolve(key);
  };
  const onEnd = (): void => resolve(null);
  stdin.setRawMode(true).on('data', onData).on('end', onEnd).resume();
  try {
    await delay(drainMs);
    await afterPoll();
    isAsked = true;
    stderr.write(question);
    const key = await answer;
    stderr.write(`${key === null || key === ctrlZ ? '' : key}\n`);
    return key;
  } finally {
    stdin.off('data', onData).off('end', onEnd).setRawMode(false).pause();
  }
}
