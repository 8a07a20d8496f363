// @module-tag slow
// @module-tag promise (agents get no keys)

import { execFileSync } from 'node:child_process';
import { createReadStream, existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { type SupervisedProcess, supervise } from '../../src/sandbox/processes/supervised.ts';
import type { AttemptPaths, Sandbox, SandboxNeeds } from '../../src/sandbox/sandbox.ts';
import { alive, useFolder } from '../agents/support.ts';
import { waitFor } from '../support/wait.ts';
import { placesIn, sandboxesFor, whyNoSandbox } from './support.ts';

const reason = await whyNoSandbox();
if (reason !== null) console.log(`the sandbox is not tested: ${reason}`);

const nothing: SandboxNeeds = { readablePaths: [], writablePaths: [], hosts: [] };

describe.skipIf(reason !== null)('a command in a sandbox', () => {
  const folder = useFolder();
  let sandbox: Sandbox;
  let places: ReturnType<typeof placesIn>;
  let denied: string[];
  let mark: string;

  beforeEach(async () => {
    denied = [];
    mark = `sandbox.${crypto.randomUUID()}`;
    places = placesIn(join(folder.path, 'peer'));
    sandbox = (await sandboxesFor(join(folder.path, 'peer'))).open((detail) => denied.push(detail));
  });
  afterEach(() => sandbox.close());

  async function start(
    script: string,
    lines: string[],
    needs: Partial<SandboxNeeds> = {},
    at: AttemptPaths = places,
  ): Promise<SupervisedProcess> {
    const command = {
      file: '/bin/sh',
      args: ['-c', script],
      cwd: places.clone,
      env: { PATH: `${dirname(process.execPath)}:${process.env.PATH}`, HOME: homedir() },
      processTag: mark,
      stdin: '/dev/null',
    };
    return supervise(await sandbox.confine(command, { ...nothing, ...needs }, at), (line) => lines.push(line));
  }

  /** The lines that the script prints, and `exit N` if it fails. */
  async function say(
    script: string,
    needs: Partial<SandboxNeeds> = {},
    at: AttemptPaths = places,
  ): Promise<readonly string[]> {
    const lines: string[] = [];
    const exit = await (await start(script, lines, needs, at)).done;
    const code = exit.type === 'exited' ? exit.code : exit.reason;
    return code === 0 ? lines : [...lines, `exit ${code}`];
  }

  it('can write to its clone and to a private home and /tmp, but not to the system', async () => {
    // The name is unique, because the real home and /tmp may already have a file of any fixed name.
    const script = `echo a > a.txt && touch ~/${mark} /tmp/${mark} && cd && ls ${mark} && touch /usr/d`;
    expect(await say(script)).toEqual([mark, expect.stringContaining('Read-only file system'), 'exit 1']);
    expect(readFileSync(join(places.clone, 'a.txt'), 'utf8')).toBe('a\n');
    expect([homedir(), '/tmp'].filter((outside) => existsSync(join(outside, mark)))).toEqual([]);
    expect(await say('ls ~')).toContain(mark);
  });

  it('cannot use the kernel’s keyring, and gets no descriptor of the filter', async ({ skip }) => {
    const first =
      { x64: 248, arm64: 217 }[process.arch as string] ?? skip('the filter has no numbers for this processor');
    const calls = `for (${first - 1}..${first + 3}) { $! = 0; syscall($_, 0, 0, 0, 0, 0); print $!{ENOSYS} ? "closed " : "open " }`;
    const script = `perl -e '${calls}'; echo; test ! -e /proc/self/fd/3`;
    expect(await say(script)).toEqual([expect.stringMatching(/^open closed closed closed open ?$/)]);
  });

  it('finds its clone at one short path, also by the path that the peer knows', async () => {
    const script = `pwd -P; echo $TMPDIR; cd ${places.clone}; pwd -P; touch /tmp/made`;
    expect(await say(script)).toEqual(['/code/widgets', '/tmp', '/code/widgets']);
    expect(await say('ls /tmp/made')).toEqual(['/tmp/made']);
  });

  it('can run the user’s programs, such as node and git', async () => {
    expect(await say('node -p 1+1 && git init -q . && git status --short && id -un')).toHaveLength(2);
  });

  it('sees only its own processes, and has no capabilities and no network interface but the loopback', async () => {
    const script = `ls /proc | grep -c '^[0-9]' ; grep CapEff /proc/self/status; tail -n +3 /proc/net/dev | cut -d: -f1`;
    const [processes, capabilities, ...interfaces] = await say(script);
    expect(Number(processes)).toBeLessThan(10);
    expect(capabilities).toMatch(/0000000000000000$/);
    expect(interfaces.map((name) => name.trim())).toEqual(['lo']);
  });

  it('cannot read files that are only for root, even if the peer runs as root', async () => {
    const hidden = ['/etc/shadow', '/etc/gshadow'].filter((path) => existsSync(path));
    expect(await say(`cat ${hidden.join(' ')} || true; cat /etc/passwd > /dev/null`)).toHaveLength(hidden.length);
  });

  it("sees no other disk, and no socket of a service such as Docker's", async () => {
    expect(await say('ls -d /mnt/* /media/* /srv/* /var/run/* 2>/dev/null; find /run -type s')).toEqual([]);
  });

  it('can use the paths that it was given, and is not started if one of them is missing', async () => {
    const [readable, writable] = [join(folder.path, 'to read'), join(folder.path, 'to write')];
    for (const path of [readable, writable]) mkdirSync(path);
    writeFileSync(join(readable, 'a'), 'from outside\n');
    const script = `cat '${readable}/a'; echo x > '${writable}/b'; echo y > '${readable}/c'`;
    expect(await say(script, { readablePaths: [readable], writablePaths: [writable] })).toEqual([
      'from outside',
      expect.stringContaining('Read-only file system'),
      expect.stringMatching(/^exit /),
    ]);
    expect(existsSync(join(writable, 'b'))).toBe(true);
    const missing = join(folder.path, 'nowhere');
    await expect(say('true', { readablePaths: [missing] })).rejects.toMatchObject({
      code: 'no-sandbox',
      message: expect.stringContaining(`the sandbox needs ${missing}`),
    });
  });

  it('finds a path that was given as a symbolic link under both names', async () => {
    mkdirSync(join(folder.path, 'real'));
    writeFileSync(join(folder.path, 'real', 'a'), 'here\n');
    symlinkSync(join(folder.path, 'real'), join(folder.path, 'link'));
    const [real, link] = ['real', 'link'].map((name) => join(folder.path, name, 'a'));
    expect(await say(`cat ${link} ${real}`, { readablePaths: [join(folder.path, 'link')] })).toEqual(['here', 'here']);
  });

  it('sees only its own part of the state folder, even if a folder around it is shared', async () => {
    writeFileSync(join(folder.path, 'peer', 'identity.key'), 'secret');
    placesIn(join(folder.path, 'peer'), 'two');
    const ownCertificates = join(places.stateDir, 'roots-*.pem');
    const script = `cd ${folder.path}; find "$PWD/peer" -type f ! -path '${ownCertificates}'; ls peer/work`;
    expect(await say(script)).toEqual(['one']);
    expect(await say(script, { readablePaths: [folder.path] })).toEqual(['one']);
  });

  it('cannot replace its home by a link that the next command would write through', async () => {
    const attack = `rm -rf ${places.stateDir} 2>/dev/null; rmdir ~ 2>/dev/null; ln -s ${folder.path} ${places.stateDir}; ls -A ~`;
    await say(attack);
    expect(await say('touch ~/mine')).toEqual([]);
    expect(existsSync(join(folder.path, 'mine'))).toBe(false);
  });

  it('cannot get another folder mounted by leaving a link to it', async () => {
    const session = join(places.folder, 'session');
    mkdirSync(session);
    writeFileSync(join(folder.path, 'canary.txt'), 'secret');
    expect(await say(`rmdir ${session}; ln -s ${folder.path} ${session}`)).toEqual([]);
    const script = `cat ${session}/canary.txt ${folder.path}/canary.txt 2>/dev/null; echo nothing`;
    expect(await say(script, { readablePaths: [session], writablePaths: [session] })).toEqual(['nothing']);
  });

  it('reports its exit code, the signal that killed it, or that its program is missing', async () => {
    expect(await say('exit 7')).toEqual(['exit 7']);
    expect(await say('kill -KILL $$')).toEqual(['exit 137']);
    const none = await sandbox.confine(
      { file: '/nowhere', args: [], cwd: places.clone, env: {}, processTag: mark, stdin: '/dev/null' },
      nothing,
      places,
    );
    const lines: string[] = [];
    expect(await (await supervise(none, (line) => lines.push(line))).done).toMatchObject({ code: 127 });
    expect(lines).toEqual([expect.stringContaining('/nowhere')]);
  });

  it('is found by its mark from outside and can be killed, even if it clears its environment and changes its session', async () => {
    const lines: string[] = [];
    const hide = 'env -i setsid sh -c "(sleep 600 &) ; sleep 600" & ';
    const run = await start(`${hide} echo up; sleep 600`, lines);
    await waitFor('it is up', () => lines.includes('up'));
    expect(alive(mark)).toBeGreaterThan(2);
    await run.kill();
    expect(alive(mark)).toBe(0);
  });

  it('leaves no process running after it ends', async () => {
    // Closed once no process has it open for writing.
    const pipe = join(places.clone, 'pipe');
    execFileSync('mkfifo', [pipe]);
    const closed = text(createReadStream(pipe));
    expect(await say(`exec 9> pipe; env -i setsid sleep 600 & echo done`)).toEqual(['done']);
    expect(await closed).toBe('');
  });
});
