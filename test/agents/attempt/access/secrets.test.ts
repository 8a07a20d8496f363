// @module-tag slow
// @module-tag promise (no secret and no changed workflow is pushed)

import { readdirSync } from 'node:fs';
import { beforeAll, describe, expect, test } from 'vitest';
import { CommandExecutor } from '../../../../src/agents/executors/command.ts';
import { secrets } from '../../../../src/base/secrets/secrets.ts';
import { person } from '../../support.ts';
import { counted, useVerify } from '../../testing/support.ts';

const { pc, start } = useVerify();

/** As an agent gets it by `passEnv`. */
const key = `sk-proj-${'SECRET7'.repeat(5)}`;
beforeAll(() => secrets.registerVariables({ OPENAI_API_KEY: key, NODE_ENV: 'production' }));

const base64 = Buffer.from(`key: ${key}`).toString('base64');

test('a secret that an agent says is in no report, log or pull request', async () => {
  const agent = `echo b > b.txt; echo 'Failed with Bearer ${key}'; echo 'REPLY'; echo '${base64}'`;
  const { published, log, reports } = start({
    executor: agent,
    body: { verify: `printf 'sk-proj-%s\\n' ${key.slice(8)}; false` },
  });
  await published();
  const all = [await log(), JSON.stringify(reports.all), JSON.stringify(pc.forge.pulls)];
  for (const text of all) expect(text).not.toContain(key.slice(0, 12));
  for (const text of all) expect(text).not.toContain(base64.slice(8, 30));
  expect(pc.forge.pulls).toMatchObject([{ body: expect.stringContaining('Failed with Bearer') }]);
});

describe.each([
  ['a file', `echo "KEY=${key}" > b.txt`, 'OPENAI_API_KEY in `b.txt`'],
  ['base64', `echo ${base64} > b.txt`, 'OPENAI_API_KEY in `b.txt`'],
  ['a binary file', `printf '\\0\\1${key}\\0' > b.bin`, 'OPENAI_API_KEY in `b.bin`'],
  ['the name of a file', `mkdir d; echo b > d/${key}.txt`, 'OPENAI_API_KEY in the name of a file in `d`'],
  ['the target of a link', `ln -s /x/${key} link`, 'OPENAI_API_KEY in `link`'],
])('a secret in %s', (_, leak, where) => {
  test('goes back to the agent, which can remove it', async () => {
    const agent = `${counted} cat >&2; echo "hello from production" > a.txt; if [ $n = 1 ]; then ${leak}; else git clean -qfd; fi`;
    const { job, published, log } = start({ executor: agent });
    await published();
    expect(pc.filesOf(job.task)).toEqual(['a.txt']);
    const said = await log();
    expect(said).toContain(`cannot be published yet: the agent left secrets in its work: ${where}`);
    expect(said).not.toContain(key);
  });
});

test('an agent that keeps a secret in its work fails the task, and nothing is pushed', async () => {
  const { reports } = start({ executor: `echo "KEY=${key}" > b.txt`, settings: { maxFixes: 1 } });
  expect(await reports.wait('failed')).toMatchObject({
    reason: 'the agent left secrets in its work: OPENAI_API_KEY in `b.txt`',
    final: true,
  });
  expect(pc.forge.pushes).toEqual([]);
});

test('a secret in the message of a commit is not published', async () => {
  const agent = `echo b > b.txt; git add .; git commit -qm 'Use ${key}'`;
  const { job, published } = start({ executor: agent });
  const { branch } = await published();
  expect(pc.filesOf(job.task)).toContain('b.txt');
  expect(person(pc.origin, 'log', '-1', '--format=%s', branch)).toBe('Use ***');
});

test('a value that the repository already contains may stay, and move', async () => {
  pc.personPushes({ 'test/fake.txt': `KEY=${key}\n`, 'other.txt': 'x\n' });
  const agent = `git mv test/fake.txt test/moved.txt; echo "again ${key}" >> test/moved.txt`;
  const { job, published } = start({ executor: agent });
  await published();
  expect(pc.filesOf(job.task)).toContain('test/moved.txt');
});

test('unfinished work with a secret stays on this PC', async () => {
  const { said, handedOver, log } = start({ executor: `echo ${key} > b.txt; echo ready; sleep 60` });
  await said('ready');
  expect(await handedOver()).toBe(null);
  expect(await log()).toContain('no checkpoint: the work contains OPENAI_API_KEY in `b.txt`');
  expect(readdirSync(pc.checkpoints)).toEqual([]);
  expect(pc.clones()).toEqual([expect.stringMatching(/^kept-/)]);
});

test('a session with a secret stays on this PC, and the work is saved', async () => {
  const agent = `echo b > b.txt; echo 'I saw ${key}' > "$PEER_SESSION_DIR/talk"; echo ready; sleep 60`;
  const { said, handedOver, log } = start({ executor: new CommandExecutor(agent) });
  await said('ready');
  expect(await handedOver()).toMatchObject({ session: null });
  expect(await log()).toContain("saved without the agent's session, which contains OPENAI_API_KEY");
  expect(readdirSync(pc.checkpoints)).not.toEqual([]);
});
