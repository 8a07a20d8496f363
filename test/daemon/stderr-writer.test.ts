import { execFileSync } from 'node:child_process';
import { closeSync, constants, mkdtempSync, openSync, readSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { StderrWriter } from '../../src/daemon/log/stderr-writer.ts';
import { waitFor } from '../support/wait.ts';

let folder = '';
let reader = 0;
let writer = 0;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'outlet-'));
  const pipe = join(folder, 'pipe');
  execFileSync('mkfifo', [pipe]);
  reader = openSync(pipe, constants.O_RDONLY | constants.O_NONBLOCK);
  writer = openSync(pipe, constants.O_WRONLY | constants.O_NONBLOCK);
});
afterEach(() => {
  closeSync(writer);
  rmSync(folder, { recursive: true });
});

function readAll(): string {
  const buffer = Buffer.alloc(1024 * 1024);
  let text = '';
  try {
    for (;;) text += buffer.toString('utf8', 0, readSync(reader, buffer));
  } catch {
    return text;
  }
}

it('a slow reader does not block the program, and gets every line', async () => {
  const outlet = new StderrWriter(writer);
  const lines = Array.from({ length: 20_000 }, (_, index) => `line ${index}`);
  for (const line of lines) outlet.writeLine(line);
  let read = '';
  await waitFor('the last line', () => {
    read += readAll();
    return read.endsWith('line 19999\n');
  });
  expect(read).toBe(`${lines.join('\n')}\n`);
  closeSync(reader);
});

it('output is dropped without an error once the reader is gone', () => {
  const outlet = new StderrWriter(writer);
  closeSync(reader);
  expect(() => outlet.writeLine('lost')).not.toThrow();
});
