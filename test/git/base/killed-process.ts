/** Advances a base, lets an agent damage the working copy, and resets it. Kills itself before its nth change to the disk. */
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { Bases } from '../../../src/git/base/bases.ts';
import { damages } from './damage.ts';

const [home = '', keyJson = '', step] = process.argv.slice(2);
let remaining = Number(step);
const mortal = <F extends (...args: never[]) => unknown>(call: F) =>
  ((...args) => {
    remaining -= 1;
    if (remaining === 0) process.kill(process.pid, 'SIGKILL');
    return call(...args);
  }) as F;
fs.promises.rename = mortal(fs.promises.rename);
fs.copyFileSync = mortal(fs.copyFileSync);
syncBuiltinESMExports();

const { signal } = new AbortController();
const key = JSON.parse(keyJson);
const root = join(home, 'work', 'killed');
const run = (script: string) => execFileSync('sh', ['-ec', script], { cwd: join(root, 'clone') });
const lease = new Bases(home, async () => Infinity, false).lease(key);
await lease.take(root, signal);
run('echo newer > build/out.o; echo newer > build/more.o');
await lease.save(root, { commit: key.tip, setup: 'newer', lentFiles: [], hasRunCommands: true, signal });
run(damages);
await lease.giveBack(root);
lease.release();
