import type { Context } from '../context.ts';

const progressDelayMs = 1_000;

/** Awaits `work`. On a terminal, prints `message` if the work takes more than a second. */
export async function withProgress<T>({ isTerminal, err }: Context, message: string, work: Promise<T>): Promise<T> {
  const timer = isTerminal ? setTimeout(() => err(`${message} …`), progressDelayMs) : undefined;
  try {
    return await work;
  } finally {
    clearTimeout(timer);
  }
}
