#!/usr/bin/env node
/** The built `peer`, which also reports how long it has held its event loop. CPU time, so that a busy machine adds nothing. */
import { readFileSync } from 'node:fs';
import { cliPath } from '../../../test/support/cli.ts';

const threadCpuMs = (): number => Number.parseInt(readFileSync('/proc/thread-self/schedstat', 'utf8'), 10) / 1e6;

if (process.argv[2] === 'start') {
  let before = threadCpuMs();
  setInterval(() => {
    const heldMs = threadCpuMs() - before;
    before += heldMs;
    if (heldMs > 20) process.stderr.write(`${JSON.stringify({ heldMs })}\n`);
  }, 10).unref();
}
await import(cliPath);
