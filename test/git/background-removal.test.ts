// @module-tag slow

import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { makeRepository, useFolder } from '../agents/support.ts';
import { waitFor } from '../support/wait.ts';
import { agent, requestFor, workspacesIn } from './support.ts';

const folder = useFolder();
afterEach(() => vi.unstubAllEnvs());

test('a workspace with installed dependencies closes before they are deleted', async () => {
  const home = join(folder.path, 'home');
  const bin = join(folder.path, 'bin');
  const release = join(folder.path, 'release');
  mkdirSync(bin);
  writeFileSync(join(bin, 'rm'), `#!/bin/sh\nuntil [ -e '${release}' ]; do sleep 0.05; done; exec /bin/rm "$@"`, {
    mode: 0o755,
  });
  const workspace = await workspacesIn(home).open(requestFor(makeRepository(folder.path)));
  agent(workspace, 'mkdir -p node_modules/a; touch node_modules/a/index.js; chmod a-w node_modules/a');
  vi.stubEnv('PATH', [bin, process.env.PATH].join(delimiter));

  await workspace.close(true, { inBackground: true });
  try {
    expect(existsSync(dirname(workspace.clone))).toBe(false);
    expect(readdirSync(join(home, 'tmp'))).toHaveLength(1);
  } finally {
    writeFileSync(release, '');
  }
  await waitFor('the removal', () => readdirSync(join(home, 'tmp')).length === 0);
});
