// @module-tag slow

import { expect, test } from 'vitest';
import { usePc } from '../pc.ts';

const pc = usePc();

test('the pull request names what the agent left behind, also after the agent has fixed its tests', async () => {
  pc.opensPullRequests();
  const agent = 'echo x >> server.log; if [ -e b.txt ]; then echo fixed > b.txt; else echo b > b.txt; fi';
  const { published, job } = pc.start(agent, undefined, {
    // It passes on the base, so that its failure is the agent's to fix.
    verify: { commands: { [pc.origin]: 'test ! -e b.txt || grep fixed b.txt' }, maxFixes: 1 },
  });
  expect(await published()).toMatchObject({ verified: true });
  expect(pc.filesOf(job.task)).toEqual(['a.txt', 'b.txt']);
  const body = expect.stringMatching(/^\*\*Not included:\*\* .*\n\n```text\nserver\.log\n```$/m);
  expect(pc.forge.pulls).toMatchObject([{ body }]);
});

test('the pull request says that the history of its base was replaced meanwhile', async () => {
  pc.opensPullRequests();
  pc.personPushes({ 'password.txt': 'hunter2\n' });
  const rewrites = `(cd ${pc.folder}/checkout; git reset -q --hard HEAD~1; git push -qf origin HEAD:main)`;
  await pc.start(`echo b > b.txt; ${rewrites}`).published();
  expect(pc.forge.pulls).toMatchObject([{ body: expect.stringMatching(/^Someone force-pushed to `main`/m) }]);
});
