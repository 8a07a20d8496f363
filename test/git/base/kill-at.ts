/** Preloaded into a peer. Kills it before the first rename or copy that matches `KILL_AT`. */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

const pattern = new RegExp(process.env.KILL_AT ?? '');
const mortal = <F extends (...args: never[]) => unknown>(name: string, call: F) =>
  ((...args) => {
    if (pattern.test([name, ...args].join(' '))) process.kill(process.pid, 'SIGKILL');
    return call(...args);
  }) as F;
fs.promises.rename = mortal('rename', fs.promises.rename);
fs.copyFileSync = mortal('copy', fs.copyFileSync);
syncBuiltinESMExports();
