import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { environmentVariables } from '../../../scripts/docs/configuration.ts';
import { mergeEnvironmentFile, parseVariableNames } from '../../../src/cli/service/environment.ts';
import { generatePlist } from '../../../src/cli/service/launchd.ts';
import { generateStartScript, ServiceFiles, type StartScriptOptions } from '../../../src/cli/service/start-script.ts';
import { generateUnitFile } from '../../../src/cli/service/systemd.ts';
import { standIn } from '../../support/system/stand-in.ts';

let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'service-files-'));
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

const oddPath = '/home/me/a "b" 100% $HOME \\ <&>/start.sh';

it('systemd accepts the unit, whatever the path of the state folder', ({ skip }) => {
  if (spawnSync('systemd-analyze', ['--version']).error !== undefined) skip('systemd-analyze is not installed here');
  const file = join(folder, 'issue-mesh.service');
  writeFileSync(file, generateUnitFile(oddPath));
  const env = { ...process.env, XDG_RUNTIME_DIR: folder };
  const { status, stderr } = spawnSync('systemd-analyze', ['--user', 'verify', file], { env, encoding: 'utf8' });
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
});

it('launchd reads the exact paths from the property list, whatever they are', ({ skip }) => {
  const script = 'import json, plistlib, sys; print(json.dumps(plistlib.loads(sys.stdin.buffer.read())))';
  const { error, stdout, stderr } = spawnSync('python3', ['-c', script], {
    input: generatePlist(oddPath, '/log'),
    encoding: 'utf8',
  });
  if (error !== undefined) skip('python3 is not installed here');
  expect(JSON.parse(stdout || stderr)).toMatchObject({
    ProgramArguments: ['/bin/sh', oddPath],
    StandardErrorPath: '/log',
    KeepAlive: { SuccessfulExit: false },
  });
});

describe('the start script', () => {
  const start: StartScriptOptions = {
    peerHome: '/home',
    shell: '/bin/sh',
    nodePath: '/old/node/bin/node',
    cliEntryPath: '/old/node/lib/cli.js',
    isOnPath: true,
    startArgs: ['--command', `echo "it's" $HOME`],
  };

  /** Runs it with a login shell that finds programs in `bin` alone, and a last known PATH that has those in `last`. */
  function run(
    changes: Partial<StartScriptOptions> = {},
    typed = '',
  ): { readonly status: number | null; readonly said: string } {
    for (const name of ['bin', 'last']) {
      mkdirSync(join(folder, name), { recursive: true });
    }
    standIn(folder, 'login-shell', `PATH='${folder}/bin':/usr/bin:/bin\nexec /bin/sh -c "$2"`);
    writeFileSync(join(folder, ServiceFiles.path), `${folder}/last:/usr/bin:/bin`);
    writeFileSync(join(folder, ServiceFiles.environment), mergeEnvironmentFile('', { GITHUB_TOKEN: `a'b $c` }) + typed);
    const script = join(folder, ServiceFiles.script);
    writeFileSync(script, generateStartScript({ ...start, shell: join(folder, 'login-shell'), ...changes }));
    const { status, stdout, stderr } = spawnSync('/bin/sh', [script, '--check'], {
      env: { PATH: '/usr/bin:/bin' },
      encoding: 'utf8',
    });
    return { status, said: stdout + stderr };
  }

  const says = (what: string): string => `echo "${what} $GITHUB_TOKEN"; printf '%s\\n' "$@"`;
  const given = `a'b $c\nstart\n--command\necho "it's" $HOME\n--check\n`;

  it('finds Node and issue-mesh in their new folder after an update', () => {
    standIn(join(folder, 'bin'), 'node', '');
    standIn(join(folder, 'bin'), 'peer', says('new'));
    expect(run()).toEqual({ status: 0, said: `new ${given}` });
    expect(run({ isOnPath: false })).toEqual({ status: 0, said: `new ${given}` });
  });

  it('runs the program that installed it if `peer` is another one', () => {
    standIn(join(folder, 'bin'), 'peer', says('other'));
    standIn(folder, 'node', `shift; ${says('mine')}`);
    const [node, cli] = [join(folder, 'node'), join(folder, 'login-shell')];
    expect(run({ isOnPath: false, nodePath: node, cliEntryPath: cli })).toEqual({ status: 0, said: `mine ${given}` });
    expect(run({ isOnPath: true, nodePath: node, cliEntryPath: cli })).toEqual({ status: 0, said: `other ${given}` });
  });

  it('takes the values of the environment as they were typed', () => {
    standIn(join(folder, 'bin'), 'node', '');
    standIn(join(folder, 'bin'), 'peer', 'printf "%s\\n" "$HTTPS_PROXY" "$NO_PROXY" "$QUOTED" "$LAST"');
    const typed = ['HTTPS_PROXY=http://vera:pa$$word@127.0.0.1:3128', 'NO_PROXY=localhost, 127.0.0.1  ', '', '# X=1'];
    const more = [...typed, 'export QUOTED="a $(b) `c`"\r', "LAST='it'\\''s'"].join('\n');
    expect(run({}, more)).toEqual({
      status: 0,
      said: "http://vera:pa$$word@127.0.0.1:3128\nlocalhost, 127.0.0.1\na $(b) `c`\nit's\n",
    });
  });

  it('uses the last known PATH if the login shell does not report one', () => {
    standIn(join(folder, 'last'), 'node', '');
    standIn(join(folder, 'last'), 'peer', says('last'));
    expect(run({ shell: '/bin/false' })).toEqual({ status: 0, said: `last ${given}` });
  });

  it('says what to do if Node or issue-mesh was removed', () => {
    standIn(join(folder, 'bin'), 'peer', '');
    chmodSync(join(folder, 'bin', 'peer'), 0o644);
    const said = 'peer: Node or issue-mesh is gone from this PC: install them again, then run `peer service install`\n';
    expect(run()).toEqual({ status: 2, said });
  });
});

describe('the environment of the service', () => {
  it('has every variable that a peer reads', () => {
    const ofTheTerminal = [
      'PEER_HOME',
      'VIRTUAL_ENV',
      'CONDA_PREFIX',
      'PEER_MANUAL_START',
      'PEER_WATCHDOG',
      'NO_COLOR',
      'VISUAL',
      'EDITOR',
    ];
    const documented = Object.keys(environmentVariables).flatMap((names) => names.split(', '));
    const saved = parseVariableNames(
      mergeEnvironmentFile('', Object.fromEntries(documented.map((name) => [name, 'set']))),
    );
    expect(documented.filter((name) => !saved.includes(name))).toEqual(
      documented.filter((name) => ofTheTerminal.includes(name)),
    );
  });

  it('has the registries that the terminal names', () => {
    const env = { GOPROXY: 'https://go.test', npm_config_registry: 'https://npm.test', GOFLAGS: '-v' };
    expect(parseVariableNames(mergeEnvironmentFile('', env))).toEqual(['GOPROXY', 'npm_config_registry']);
  });

  it('keeps values that were saved earlier or written by hand, unless they are set again', () => {
    const first = mergeEnvironmentFile('', {
      GITHUB_TOKEN: 'old',
      ANTHROPIC_API_KEY: 'key',
      HOME: '/home',
      LOG_LEVEL: '',
    });
    expect(parseVariableNames(first)).toEqual(['ANTHROPIC_API_KEY', 'GITHUB_TOKEN']);
    const now = { GITHUB_TOKEN: 'new\n', OPENAI_API_KEY: 'passed' };
    const second = mergeEnvironmentFile(`${first}MINE=by-hand\n`, now, ['OPENAI_API_KEY']);
    expect(parseVariableNames(second)).toEqual(['ANTHROPIC_API_KEY', 'GITHUB_TOKEN', 'MINE', 'OPENAI_API_KEY']);
    const shell = ['-c', `${second}echo "$GITHUB_TOKEN $ANTHROPIC_API_KEY $OPENAI_API_KEY $MINE"`];
    expect(execFileSync('/bin/sh', shell, { encoding: 'utf8' })).toBe('new key passed by-hand\n');
  });

  it('refuses a value of several lines', () => {
    expect(() => mergeEnvironmentFile('', { GITHUB_TOKEN: 'a\nb' })).toThrow(
      'GITHUB_TOKEN has several lines: set it to a single line',
    );
  });
});
