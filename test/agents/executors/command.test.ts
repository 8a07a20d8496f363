import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { CommandExecutor } from '../../../src/agents/executors/command.ts';
import type { ExecutorOutcome } from '../../../src/agents/executors/executor.ts';
import { type Behaviour, type Changes, useBench, usesTestShell } from '../../contracts/executor.ts';
import { contractOf } from '../../contracts/model-executor.ts';
import { inNewSession } from '../../support/system/new-session.ts';
import { inVirtualTime } from '../../support/virtual-time.ts';
import { waitFor } from '../../support/wait.ts';
import { alive } from '../support.ts';

const bench = useBench();
const run = (command: string, changes?: Changes): Promise<ExecutorOutcome> =>
  bench.run(new CommandExecutor(command), { prompt: 'the prompt', ...changes });
/** The attempt's own folder, beside the clone. */
const folder = (): string => join(bench.cwd, '..', 'agent');

test('a command gets the path of its session folder', async () => {
  await run('echo "$PEER_SESSION_DIR"');
  expect(bench.progress()).toEqual([bench.sessionDir]);
});

test('an agent cannot make the peer write elsewhere by leaving links in its folder', async () => {
  const outside = join(bench.cwd, '..', 'outside');
  writeFileSync(outside, 'a person’s own');
  await run(`cd ${folder()}; for file in task.json prompt.txt; do rm "$file"; ln -s ${outside} "$file"; done`);
  expect(await run('cat')).toMatchObject({ type: 'finished', summary: 'the prompt' });
  expect(readFileSync(outside, 'utf8')).toBe('a person’s own');
});

test('a command gets the prompt on its standard input, and the task in a file outside its working folder', async () => {
  const outcome = await run('cat; echo; cp "$PEER_TASK_FILE" copy; pwd; echo note >&2');
  expect(outcome).toEqual({ type: 'finished', summary: expect.stringContaining('the prompt') });
  expect(bench.progress()).toEqual(['the prompt', bench.cwd]);
  expect(JSON.parse(bench.read('copy') ?? '')).toMatchObject({
    title: 'Add a file',
    attempt: 1,
    prompt: 'Please add b.txt.',
    branch: expect.stringMatching(/^peer\/task-/),
    specialist: { name: 'general', model: null },
  });
  expect(bench.events).toContainEqual({ type: 'output', line: 'note' });
});

test('a command can reply to each of 20 review comments', async () => {
  const about = { number: 12, url: 'https://forge.example/12', branch: 'peer/issue-7' };
  const threads = Array.from({ length: 20 }, (_, i) => i + 1);
  const say = `for n in ${threads.join(' ')}; do echo "REPLY $n"; echo done; done`;
  const outcome = await run(say, { source: { type: 'pull', ...about, why: 'reviews', threads } });
  expect(outcome).toMatchObject({ type: 'finished', summary: expect.stringMatching(/^REPLY 1\n/) });
});

test('a command sees only the environment variables on the list', async () => {
  const secrets = { GITHUB_TOKEN: 's3cret', PEER_MESH_KEY: 's3cret', ANTHROPIC_API_KEY: 's3cret', MY_OWN: 's3cret' };
  Object.assign(process.env, secrets, { LC_TIME: 'C' });
  try {
    await run('env');
    const names = bench.progress().map((line) => line.split('=')[0] ?? '');
    expect(bench.progress().join()).not.toContain('s3cret');
    expect(names).toEqual(expect.arrayContaining(['PATH', 'HOME', 'TMPDIR', 'PEER_TASK_FILE', 'LANG']));
    const allowed =
      /^(\w+_(?:CERTS|CERT|CERT_FILE|CERT_DIR|CA_BUNDLE|CAINFO)|PATH|HOME|USER|LOGNAME|SHELL|LANG|TERM|TZ|TMPDIR|PWD|_|SHLVL|OLDPWD|PEER_TASK_FILE|PEER_SESSION_DIR|ISSUE_MESH_RUN|COMPOSE_PROJECT_NAME|GIT_(?:TERMINAL_PROMPT|DEFAULT_REF_FORMAT))$/;
    expect(names.filter((name) => !allowed.test(name))).toEqual([]);
  } finally {
    for (const name of [...Object.keys(secrets), 'LC_TIME']) delete process.env[name];
  }
});

test('what a command clones has its branches in files, which the peer can read, whatever the default of its git is', async () => {
  await run('echo "$GIT_DEFAULT_REF_FORMAT"');
  expect(bench.progress()).toEqual(['files']);
});

test('a command gets the company’s certificates and proxy, but reaches this PC directly', async () => {
  const given = { NODE_EXTRA_CA_CERTS: '/ca.pem', HTTPS_PROXY: 'http://proxy.lan:3128', no_proxy: 'git.lan' };
  Object.assign(process.env, given);
  try {
    await run('echo "$NODE_EXTRA_CA_CERTS $HTTPS_PROXY $no_proxy"');
    expect(bench.progress()).toEqual(['/ca.pem http://proxy.lan:3128 git.lan,127.0.0.1,localhost,::1']);
  } finally {
    for (const name of Object.keys(given)) delete process.env[name];
  }
});

describe('a program that is missing or not executable', () => {
  test.each([
    ['no-such-agent', /is not installed: .*no-such-agent.*not found/],
    ['touch agent; ./agent', /cannot be run: .*[Pp]ermission denied/],
    ['echo starting; no-such-agent', /is not installed/],
  ])('stops this PC from taking tasks, and does not fail the task: %s', async (command, fix) => {
    expect(await run(command)).toEqual({
      type: 'quota',
      until: null,
      why: { code: 'no-executor', fixes: [expect.stringMatching(fix)] },
    });
  });
});

describe('a command fails', () => {
  test('if it was killed, also in a shell of its own', async () => {
    const reason = expect.stringMatching(/^the command was killed[,;]/);
    for (const command of ['kill -9 $$', "sh -c 'kill -9 $$'; exit $?"]) {
      expect(await run(command)).toMatchObject({ type: 'failed', reason });
    }
  });

  test('if its exit code is not 0, and the reason quotes its last lines', async () => {
    const outcome = await run('seq 1 50; echo "no such module" >&2; exit 4');
    expect(outcome).toMatchObject({
      type: 'failed',
      reason: expect.stringMatching(/^no such module \(exit code 4\); its output before that: .*50$/),
    });
  });

  test('if it is silent for too long, but not before', async () => {
    const command = `for i in 1 2 3; do echo $i; until [ -e $i ]; do sleep 0.1; done; done; ${inNewSession} sleep 300`;
    const outcome = await inVirtualTime(async (pass) => {
      const outcome = run(command, { limits: { idleMs: 10_000 } });
      for (const line of ['1', '2', '3']) {
        await waitFor(`line ${line}`, () => bench.progress().includes(line));
        pass(9_000);
        if (line !== '3') writeFileSync(join(bench.cwd, line), '');
      }
      pass(1_000);
      return outcome;
    });
    expect(outcome).toMatchObject({
      type: 'failed',
      reason: expect.stringMatching(/after 10 s without output.*1 \| 2 \| 3$/),
    });
    expect(alive(bench.mark)).toBe(0);
  });
});

const behaviours: Readonly<Record<Behaviour, string>> = {
  finishes: 'echo b > b.txt; echo all done',
  fails: 'echo no such module >&2; exit 4',
  goesOnForEver: 'while :; do echo again; sleep 0.1; done',
  fallsSilent: 'echo b > b.txt; echo up; sleep 300',
  startsAnother: `${inNewSession} sh -c "touch up.txt; sleep 300" & wait`,
  usesTools: usesTestShell,
  isInterrupted: `
    if test -e "$PEER_SESSION_DIR/first"; then echo 2 > second.txt; exit; fi
    echo 1 > first.txt; touch "$PEER_SESSION_DIR/first" begun.txt; sleep 300`,
};
contractOf('command', async () => ({
  executor: (behaviour) => new CommandExecutor(behaviours[behaviour]),
  close: async () => {},
}));
