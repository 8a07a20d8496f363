import { fileURLToPath } from 'node:url';

/** Saves a fifth of the CPU time that a peer takes to start. Tests start hundreds. */
export const compileCache = {
  NODE_COMPILE_CACHE: fileURLToPath(new URL('../../../node_modules/.cache/peer', import.meta.url)),
};
