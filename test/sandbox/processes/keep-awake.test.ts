import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { keepAwake } from '../../../src/sandbox/processes/keep-awake.ts';
import { useFolder } from '../../agents/support.ts';
import { standIn } from '../../support/system/stand-in.ts';
import { waitFor } from '../../support/wait.ts';

const folder = useFolder();
let parent: ChildProcess | null = null;

/** Like the real tools, it holds its lock while the command after its options runs. */
const tool = (calls: string): string => `
  echo "\${0##*/} $*" >>'${calls}'
  while case $1 in -*) true;; *) false;; esac; do shift; done
  echo $$ >'${calls}.pid'
  "$@"
  rm '${calls}.pid'`;

beforeEach(() => {
  vi.stubEnv('PATH', folder.path);
  for (const name of ['cat', 'rm']) symlinkSync(`/bin/${name}`, join(folder.path, name));
});
afterEach(() => {
  vi.unstubAllEnvs();
  parent?.kill('SIGKILL');
});

const calls = (): string => join(folder.path, 'calls');
const isHeld = (): boolean => existsSync(`${calls()}.pid`);
const held = (): Promise<unknown> => waitFor('the PC to be kept awake', isHeld);
const released = (): Promise<unknown> => waitFor('the PC to be let go', () => !isHeld());
const unexpected = (): never => {
  throw new Error('no tool worked');
};

it('keeps the PC awake with systemd-inhibit until it is released', async () => {
  standIn(folder.path, 'systemd-inhibit', tool(calls()));
  const release = keepAwake(unexpected);
  await held();
  release();
  await released();
  expect(readFileSync(calls(), 'utf8')).toMatch(/^systemd-inhibit --what=idle:sleep .*--mode=block cat\n$/);
});

it('blocks only the idle timer if systemd does not allow to block sleep', async () => {
  standIn(folder.path, 'systemd-inhibit', `case $* in *sleep*) exit 1;; esac\n${tool(calls())}`);
  const release = keepAwake(unexpected);
  await held();
  release();
  await released();
  expect(readFileSync(calls(), 'utf8')).toMatch(/^systemd-inhibit --what=idle /);
});

it('keeps a Mac awake with caffeinate', async () => {
  standIn(folder.path, 'caffeinate', tool(calls()));
  const release = keepAwake(unexpected);
  await held();
  release();
  await released();
  expect(readFileSync(calls(), 'utf8')).toBe('caffeinate -i cat\n');
});

it('reports it if no tool can keep the PC awake', async () => {
  standIn(folder.path, 'systemd-inhibit', 'exit 1');
  await new Promise<void>((resolve) => keepAwake(resolve));
});

it('lets the PC sleep again when the process is killed', async () => {
  standIn(folder.path, 'systemd-inhibit', tool(calls()));
  parent = spawn(process.execPath, [fileURLToPath(new URL('keep-awake-parent.ts', import.meta.url))]);
  await held();
  parent.kill('SIGKILL');
  await once(parent, 'exit');
  await released();
});
