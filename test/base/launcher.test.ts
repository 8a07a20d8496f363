import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { isAlive } from '../../src/base/process-context.ts';
import { launch } from '../../src/base/processes/launcher.ts';
import { useFolder } from '../agents/support.ts';
import { waitFor } from '../support/wait.ts';

const folder = useFolder();
const { PATH } = process.env;
const shell = (script: string, options = {}) => launch('sh', ['-c', script], options);

test('arguments, variables and input arrive as they are, whatever a shell would make of them', async () => {
  const pieces = fc.constantFrom("'", '"', '\\', '%s', '$(exit 1)', '`', '\n', ' ', '-n', '*', 'ä', '1', '!', '#', ';');
  const text = fc.array(pieces).map((some) => some.join(''));
  const script = 'printf "%s|%s|" "$1" "$VALUE"; cat; echo .';
  await fc.assert(
    fc.property(text, text, text, async (argument, VALUE, words) => {
      const input = `${words}\0${words}`;
      const { stdout } = await launch('sh', ['-c', script, 'sh', argument], { env: { PATH, VALUE }, input });
      expect(stdout).toBe(`${argument}|${VALUE}|${input}.`);
    }),
    { numRuns: 50 },
  );
});

test('one shell starts one program after another, and none gets anything of the one before', async () => {
  const first = await shell('echo $PPID; echo wrong >&2; exit 3', { env: { PATH, TOKEN: 'a' }, cwd: folder.path });
  expect(first).toMatchObject({ failed: true, exitCode: 3, stderr: 'wrong' });
  const second = await shell('echo $PPID $TOKEN $(pwd -P) $(cat)');
  expect(second).toMatchObject({ failed: false, stdout: `${first.stdout} ${process.cwd()}`, stderr: '' });
});

test('long output arrives whole, also as a stream', async () => {
  const [inputFile, bytes] = [join(folder.path, 'in'), Buffer.alloc(3_000_001, 'abc\0\xff', 'latin1')];
  writeFileSync(inputFile, bytes);
  const chunks: Buffer[] = [];
  await launch('cat', [], { inputFile, onOutput: (chunk) => chunks.push(chunk) });
  expect(Buffer.concat(chunks).equals(bytes)).toBe(true);
});

test('a missing program or folder is not taken for a failure of the program', async () => {
  expect(await launch('no-such-program', [])).toMatchObject({ errno: 'ENOENT', exitCode: null });
  expect(await shell(':', { cwd: join(folder.path, 'gone') })).toMatchObject({ errno: 'ENOENT' });
  expect(await shell('exit 127')).toMatchObject({ errno: null, exitCode: 127 });
});

test('a stop ends the program and what it has started, and the next program runs', async () => {
  const stop = new AbortController();
  let pid = 0;
  const onOutput = (chunk: Buffer): void => {
    pid ||= Number.parseInt(chunk.toString(), 10);
    stop.abort();
  };
  const result = await shell('sleep 300 & printf "%-99s" $!; wait', { signal: stop.signal, onOutput });
  expect(result).toMatchObject({ failed: true, exitCode: null });
  await waitFor('its child has ended', () => !isAlive(pid));
  expect((await shell('echo next')).stdout).toBe('next');
});
