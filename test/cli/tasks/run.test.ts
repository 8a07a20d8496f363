// @module-tag slow

import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { quoteIfNeeded } from '../../../src/base/console-text.ts';
import { ControlClient } from '../../../src/peer/control/client.ts';
import { socketPath } from '../../../src/peer/home/socket.ts';
import { CliRun, type Env, runCli } from '../../support/cli.ts';
import { branchesOf, makeBareRepository } from '../../support/git/repository.ts';
import { TerminalRun } from '../../support/system/terminal.ts';
import { waitFor } from '../../support/wait.ts';

const idIn = (stdout: string): string => /submitted (\w+)/.exec(stdout)?.[1] ?? '';

const splitLikeShell = (line: string): string[] =>
  execFileSync('sh', ['-c', `printf '%s\\n' ${line}`], { encoding: 'utf8' })
    .trimEnd()
    .split('\n');

describe('peer run', () => {
  let folder = '';
  let repository = '';
  let env: Env = {};

  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), 'run-'));
    repository = makeBareRepository(join(folder, 'r.git'), { greeting: 'helo' });
    env = { PEER_HOME: join(folder, 'home') };
  });
  afterAll(() => rmSync(folder, { recursive: true }));

  const work = (command: string): readonly string[] => [
    ...['run', '--prompt', 'Fix the greeting', '--repo', repository],
    ...['--executor', 'command', '--sandbox', 'off', '--command', command],
  ];

  it('does the whole job, and leaves nothing running', async () => {
    const { code, stdout } = await runCli(work('echo hello > greeting'), env);
    expect(stdout).toMatch(/\ndone: branch peer\/task-\w+, /);
    expect(code).toBe(0);
    expect(Object.keys(branchesOf(repository)).some((branch) => branch.startsWith('peer/task-'))).toBe(true);
    expect(await runCli(['stop'], env)).toMatchObject({
      code: 4,
      stderr: 'peer: no peer is running here, so there is nothing to stop\n',
    });
    // So that this PC can still join a mesh.
    expect(existsSync(join(folder, 'home', 'mesh.json'))).toBe(false);
  });

  it('says how to merge its result, and so does `peer merge`, which has no mesh to ask', async () => {
    const home = { PEER_HOME: join(folder, 'home-with-result') };
    await using run = new TerminalRun(
      work('echo hi > greeting')
        .map((word) => quoteIfNeeded(word))
        .join(' '),
      home,
      'echo "exit=$?"',
    );
    await waitFor('the end of the run', () => run.output.includes('exit='));
    const hint = `run \`git -C ${repository} merge peer/task-`;
    const unwrap = ({ output }: TerminalRun): string => output.replaceAll(/\s+/g, ' ');
    expect(unwrap(run)).toContain(`To merge the change, ${hint}`);

    await using merge = new TerminalRun('merge', home, 'echo "exit=$?"');
    await waitFor('the end of the command', () => merge.output.includes('exit='));
    expect(unwrap(merge)).toContain(`To merge "Fix the greeting", ${hint}`);
    expect(merge.output).toContain('exit=4');
  });

  it('says how to permit a change of only workflows', async () => {
    const home = { PEER_HOME: join(folder, 'home-with-workflow') };
    const { stdout, stderr } = await runCli(work('mkdir -p .github/workflows; echo a > .github/workflows/a.yml'), home);
    expect(stderr).toContain(`\n  peer retry ${idIn(stdout)} --allow-workflows --follow\n`);
  });

  it('leaves alone what waits for another agent', async () => {
    const options = ['--no-mdns', '--listen', '127.0.0.1:0', '--executor', 'command', '--command', 'true'];
    const home = { PEER_HOME: join(folder, 'home-with-tasks') };
    expect((await runCli(['start', '--background', ...options], home)).code).toBe(0);
    expect((await runCli(['pause'], home)).code).toBe(0);
    const older = await runCli(['submit', '--prompt', 'Wait for me', '--repo', repository, '--json'], home);
    expect(await runCli(['stop'], home)).toMatchObject({
      stdout: 'stopped\n',
      stderr: expect.stringContaining('1 task waits until a PC of the mesh runs again\n'),
    });
    const before = Object.keys(branchesOf(repository)).length;
    const { code, stderr } = await runCli(work('echo hello there > greeting'), home);
    expect(code, stderr).toBe(0);
    expect(Object.keys(branchesOf(repository)), older.stdout).toHaveLength(before + 1);

    const run = new CliRun(work('echo at work; sleep 60'), home);
    await waitFor('the agent works', () => run.stdout.includes('at work'));
    run.child.kill('SIGINT');
    expect(await run.ended()).toBe(130);
    expect((await runCli(['start', '--background'], home)).code).toBe(0);
    const tasks = JSON.parse((await runCli(['tasks', '--json'], home)).stdout) as { title: string; state: string }[];
    expect((await runCli(['stop'], home)).code).toBe(0);
    expect(tasks.find(({ title }) => title === 'Wait for me')?.state).toBe('open');
  });

  it('uses the agent of the last `peer start`, if none is given', async () => {
    const home = { PEER_HOME: join(folder, 'home-with-agent') };
    const agent = ['--sandbox', 'off', '--executor', 'command', '--command', 'echo good morning > greeting'];
    const start = ['start', '--background', '--no-mdns', '--listen', '127.0.0.1:0', ...agent];
    expect((await runCli(start, home)).code).toBe(0);
    expect((await runCli(['stop'], home)).code).toBe(0);
    const { code, stderr } = await runCli(['run', '--prompt', 'Greet', '--repo', repository], home);
    expect(code, stderr).toBe(0);
  });

  it('only presents a plan with --plan, and says how to approve it', async () => {
    const before = branchesOf(repository);
    const { code, stdout, stderr } = await runCli([...work('echo early > greeting; seq -f Step%g 3'), '--plan'], env);
    expect(stdout).toContain('| Step1\n| Step2\n| Step3\n');
    expect(stderr).toContain('To approve the plan, run these commands in this order:\n');
    expect(stderr).toContain(`\n  peer answer ${idIn(stdout)} --approve --follow\nTo correct the plan instead, `);
    expect(code).toBe(1);
    expect(branchesOf(repository)).toEqual(before);
  });

  it('prints the commands that answer a question, which work in their order', async () => {
    const home = { PEER_HOME: join(folder, 'home-with-question') };
    mkdirSync(home.PEER_HOME);
    writeFileSync(join(home.PEER_HOME, 'config.json'), JSON.stringify({ mdns: false, listen: ['127.0.0.1:0'] }));
    const asked = join(folder, 'asked');
    const agent = `[ -e '${asked}' ] || { touch '${asked}'; echo Which greeting?; exit 10; }; echo hi > greeting`;
    const { code, stdout, stderr } = await runCli(work(agent), home);
    expect(code).toBe(1);
    expect(stdout).toMatch(/\nasks: Which greeting\?\n$/);
    expect((await runCli(['task', idIn(stdout)], home)).stdout).toContain(
      /peer start .* --command .*/.exec(stderr)?.[0],
    );
    const commands = (stderr.match(/(?<=^ {2}peer ).*/gm) ?? []).map(splitLikeShell);
    expect(commands.map(([name]) => name)).toEqual(['init', 'start', 'answer']);
    try {
      const results = [];
      for (const command of commands) results.push(await runCli(command, home));
      expect(results).toMatchObject([{ code: 0 }, { code: 0 }, { code: 0 }]);
      expect(results[2]?.stdout).toMatch(/\ndone: branch peer\/task-\w+-2, /);
      expect(results[2]?.stdout).toContain('answered, continuing as task');
    } finally {
      await runCli(['stop'], home);
    }
  });

  it('prints the description of a branch, and `peer task` adds the last message', async () => {
    const describes = String.raw`printf '# Greet\n\nIt is polite.' > "$PEER_OUTPUT_DIR/pull-request.md"`;
    const { stdout } = await runCli(work(`echo hello > greeting; ${describes}; echo Done.`), env);
    expect(stdout).toContain('| # Greet\n|\n| It is polite.\ndone: branch');
    expect((await runCli(['task', idIn(stdout)], env)).stdout).toMatch(
      /\| It is polite\.\n\nThe agent’s last message:\n\| Done\.\n\nhead .*\nfiles +greeting\nused +1 agent run.*\nnext +Review the branch/s,
    );
  });

  it('leaves a task whose next commands work as typed', async () => {
    const home = { PEER_HOME: join(folder, 'home-with-next') };
    const agent = { executor: 'command', command: 'true', sandbox: 'off' };
    mkdirSync(home.PEER_HOME);
    writeFileSync(
      join(home.PEER_HOME, 'config.json'),
      JSON.stringify({ ...agent, mdns: false, listen: ['127.0.0.1:0'], maxFixes: 0 }),
    );
    const ran = await runCli([...work('echo hello > greeting'), '--verify', 'grep helo greeting'], home);
    expect(ran.stdout, ran.stderr).toContain('not ready');
    const { stdout } = await runCli(['task', idIn(ran.stdout)], home);
    const commands = /^next .*/m.exec(stdout)?.[0].match(/(?<=`peer )[^`]+/g) ?? [];
    expect(commands.at(-1)).toMatch(/^answer /);
    try {
      for (const command of commands) expect(await runCli(command.split(' '), home)).toMatchObject({ code: 0 });
    } finally {
      await runCli(['stop'], home);
    }
  });

  it('connects to no other PC', async () => {
    let connections = 0;
    const other = createServer(() => {
      connections += 1;
    }).listen(0, '127.0.0.1');
    await once(other, 'listening');
    const home = join(folder, 'home-with-peers');
    mkdirSync(home);
    const { port } = other.address() as AddressInfo;
    writeFileSync(join(home, 'config.json'), JSON.stringify({ peers: [`127.0.0.1:${port}`] }));
    const { code, stderr } = await runCli(work('sleep 1; echo hello > greeting'), { PEER_HOME: home });
    other.close();
    expect(code, stderr).toBe(0);
    expect(connections).toBe(0);
  });

  it('cancels the task after Ctrl-C, so that no peer works on it later', async () => {
    const run = new CliRun(work('echo at work; sleep 60'), env);
    await waitFor('the agent works', () => run.stdout.includes('at work'));
    run.child.kill('SIGINT');
    expect(await run.ended()).toBe(130);
    expect(run.stderr).toContain('interrupted: the task is cancelled');
  });

  /** An agent that works until `let` is called with what `greeting` contains. */
  const waiting = (name: string) => ({
    agent: `echo at work; until [ -e '${join(folder, name)}'-$(cat greeting) ]; do sleep 0.1; done; date > greeting`,
    let: (greeting: string) => writeFileSync(join(folder, `${name}-${greeting}`), ''),
  });

  it.each([
    ['has done its own work', 0],
    ['is interrupted', 130],
  ])('goes on for a second one on this PC when it %s', async (_, code) => {
    const other = makeBareRepository(join(folder, `other-${code}.git`), { greeting: 'hello' });
    const ends = waiting(`${code}`);
    const first = new CliRun(work(ends.agent), env);
    await waitFor('the agent works', () => first.stdout.includes('at work'));
    const second = new CliRun(['run', '--prompt', 'Fix the other one', '--repo', other], env);
    await waitFor('the second task is there', () => second.stdout.includes('submitted'));
    if (code === 130) first.child.kill('SIGINT');
    else ends.let('helo');
    await waitFor('the first one goes on', () => first.stderr.includes('another command that uses the same peer'));
    ends.let('hello');
    expect(await second.ended(), second.stderr).toBe(0);
    expect(await first.ended(), first.stderr).toBe(code);
  });

  it('leaves alone what a second one has submitted before it', async () => {
    const ends = waiting('slow');
    const ssh = join(folder, 'ssh');
    const answers = join(folder, 'ssh-answers');
    const command = `until [ -e '${answers}' ]; do sleep 0.1; done; for last; do :; done; exec sh -c "$last"`;
    writeFileSync(ssh, `#!/bin/sh\n${command}\n`, { mode: 0o755 });
    const args = [...work(ends.agent), '--repo', `ssh://nas${repository}`];
    const first = new CliRun(args, { ...env, GIT_SSH_COMMAND: ssh });
    const control = new ControlClient(socketPath({ folder: join(folder, 'home') }));
    await waitFor('its peer', () => control.isPeerRunning());
    const other = makeBareRepository(join(folder, 'other-first.git'), { greeting: 'hello' });
    const second = new CliRun(['run', '--prompt', 'Fix the other one', '--repo', other], env);
    await waitFor('the agent works', () => second.stdout.includes('at work'));
    writeFileSync(answers, '');
    await waitFor('the first one follows its task', () => /submitted.*\n.*waiting/.test(first.stdout));
    first.child.kill('SIGINT');
    await waitFor('the first one goes on', () => first.stderr.includes('another command that uses the same peer'));
    ends.let('hello');
    expect(await second.ended(), second.stderr).toBe(0);
    expect(await first.ended(), first.stderr).toBe(130);
  });

  it('does not call a task cancelled whose result is being published', async () => {
    const slow = makeBareRepository(join(folder, 'slow.git'), { greeting: 'helo' });
    writeFileSync(join(slow, 'hooks', 'pre-receive'), '#!/bin/sh\nsleep 2\n', { mode: 0o755 });
    const run = new CliRun([...work('echo hello > greeting'), '--repo', slow], env);
    await waitFor('it publishes', () => run.stdout.includes('publishing the result'));
    run.child.kill('SIGINT');
    expect(await run.ended()).toBe(130);
    expect(Object.keys(branchesOf(slow)).some((branch) => branch.startsWith('peer/task-'))).toBe(true);
    expect(run.stderr).toContain('interrupted: it was too late to cancel the task');
  });

  it('ends at once if the agent does not exist', async () => {
    const args = ['run', '--prompt', 'x', '--repo', repository, '--executor', 'command', '--command', 'nosuchagent'];
    const { code, stderr } = await runCli(args, env);
    expect(code).toBe(2);
    expect(stderr).toContain('nosuchagent');
  });
});
