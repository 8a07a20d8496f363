// @module-tag slow

import { spawnSync } from 'node:child_process';
import { globSync, readdirSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { afterEach, expect, onTestFinished, test } from 'vitest';
import { type Files, makeRepository, person, personPushes, useFolder } from '../../agents/support.ts';
import { writeTree } from '../../project/support.ts';
import { whyNoSandbox } from '../../sandbox/support.ts';
import { CliRun } from '../../support/cli.ts';
import { waitFor } from '../../support/wait.ts';
import { damages, describes, installs } from './damage.ts';

const folder = useFolder();
const reason = await whyNoSandbox();
afterEach(() => void spawnSync('chmod', ['-R', 'u+rwX', folder.path]));

/** The file `step` of the repository names the script that waits to be killed. */
const pause = (step: string) => `if [ "$(cat step)" = '${step}' ]; then touch paused; sleep 600; fi`;
const npm = `#!/bin/sh
  chmod -R u+rwX .; rm -rf node_modules build; ${installs}; cp package-lock.json node_modules/lock; cp step .cache
  mkdir -p .git/hooks; echo clean > .git/hooks/mark; git config mark.is clean; ${pause('during the setup')}`;
const look = `{ ${describes}; cat a.txt .git/hooks/*; git config mark.is; git branch | wc -l; }`;
const spoil = `${damages}; rm alias; echo dirty | tee .git/hooks/mark > .git/hooks/new; git config mark.is dirty; git branch x
  cp -p a.txt time; echo A > a.txt; touch -r time a.txt; rm time`;
const files = {
  'a.txt': 'a\n',
  '.gitignore': 'node_modules\nbuild\n',
  'package.json': '{}',
  'agent.sh': `${look} > seen.txt; cp .cache installed.txt; ${spoil}; ${pause('while the agent works')}`,
  // The check gets the agent's a.txt, and nothing else of the damage.
  'check.sh': `${look} | sed s/^A$/a/ | diff - seen.txt || exit; ${spoil}; ${pause('during the checks')}`,
};

/** `at` matches the rename or copy before which the peer dies. `isSaved` is set if the base has the new install by then. */
const steps = [
  // The last task may have reset the agent's working copy before it exited. The checks' working copy must get the new install in any case.
  { step: 'while it resets a working copy', at: '^copy .*/view-2/clone/node_modules/to-pipe', isSaved: true },
  { step: 'while it takes a working copy', at: '^rename .*/view-1/home ' },
  { step: 'while it checks out', at: '^rename .*/view/new/.git ' },
  { step: 'during the setup' },
  { step: 'while it saves the base', at: '^copy .* .*/downloads/[^/]+/clone/node_modules/lock' },
  { step: 'while the agent works', isSaved: true },
  { step: 'during the checks', isSaved: true },
  { step: 'while it gives a working copy back', at: '^rename .* .*/view-1/home$', isSaved: true },
];

test.for([
  ['auto', steps],
  // The next task needs the very folder that the killed one has left.
  ['off', steps.filter(({ step }) => step === 'while the agent works')],
] as const)(
  'with --sandbox %s, the next task gets the clean base wherever the peer is killed',
  { timeout: 1_200_000 },
  async ([sandbox, ownSteps], { skip }) => {
    skip(sandbox === 'auto' && reason !== null);
    const origin = makeRepository(folder.path);
    writeTree(join(folder.path, 'bin'), { npm });
    const PATH = [join(folder.path, 'bin'), dirname(process.execPath), process.env.PATH].join(delimiter);
    const home = join(folder.path, 'home');
    const start = (KILL_AT = '$^') => {
      const task = ['--prompt', crypto.randomUUID(), '--repo', origin, '--verify', 'sh check.sh'];
      const args = ['run', ...task, '--sandbox', sandbox, '--executor', 'command', '--command', 'sh agent.sh'];
      const nodeArgs = ['--import', join(import.meta.dirname, 'kill-at.ts')];
      const peer = new CliRun(args, { PEER_HOME: home, PATH, KILL_AT }, { nodeArgs });
      onTestFinished(async () => void (await peer.end()));
      return peer;
    };
    const runNextTask = async (changes: Files = {}) => {
      personPushes(folder.path, { ...changes, step: 'the next task' });
      const peer = start();
      expect(await peer.ended(), peer.stdout + peer.stderr).toBe(0);
      const branch = /peer\/task-\w+/.exec(peer.stdout)?.[0];
      expect(person(origin, 'log', '-1', `${branch}`), peer.stdout).toContain('Mesh-Verify: passed');
      return ['seen.txt', 'installed.txt'].map((path) => person(origin, 'show', `${branch}:${path}`));
    };
    const isPaused = () => globSync(join(home, 'work/*/clone/paused')).some((path) => !path.includes('/kept-'));
    const [clean = ''] = await runNextTask({ ...files, 'package-lock.json': 'first' });
    expect(clean).toContain('node_modules/lock first');
    for (const { step, at, isSaved } of ownSteps) {
      personPushes(folder.path, { step, 'package-lock.json': step });
      const peer = start(at);
      if (at === undefined) await waitFor(step, isPaused, () => peer.stdout).finally(() => peer.end());
      await peer.ended();
      expect(peer.child.signalCode, step).toBe('SIGKILL');
      const expected = [clean.replace('lock first', `lock ${step}`), isSaved ? step : 'the next task'];
      expect(await runNextTask(), step).toEqual(expected);
      expect(readdirSync(join(home, 'work')).filter((name) => !name.startsWith('kept-'))).toEqual([]);
    }
  },
);
