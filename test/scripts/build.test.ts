import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { cliPath } from '../support/cli.ts';

/** The size of a built program, with all files that it imports at its start. */
function loadedBytes(program: string): number {
  const files = new Set([program]);
  let bytes = 0;
  for (const file of files) {
    const code = readFileSync(join(dirname(cliPath), file), 'utf8');
    bytes += code.length;
    for (const [, imported = ''] of code.matchAll(/^import .*?"\.\/(.+)";$/gm)) files.add(imported);
  }
  return bytes;
}

/** Nearly every task starts these, and Node takes about 0.3 s for each megabyte. */
test.each([
  ['supervisor.js', 25_000],
  ['binder.js', 3_000],
  ['agent.js', 3_500_000],
])('the helper program %s loads at most %d bytes', (program, maxBytes) => {
  expect(loadedBytes(program)).toBeLessThan(maxBytes);
});
