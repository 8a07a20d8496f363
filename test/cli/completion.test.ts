// @module-tag slow

import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type ShellName, Shells } from '../../src/cli/completion/scripts.ts';
import { cancel, initialState } from '../../src/protocol/state.ts';
import { type TaskKey, wallMs } from '../../src/protocol/values/ids.ts';
import { draft, FakeService, makeView } from '../peer/control/fake-service.ts';
import { cliPath } from '../support/cli.ts';
import { TerminalRun } from '../support/system/terminal.ts';
import { CliWorld } from './world.ts';

const repository = { type: 'github', owner: 'acme', name: 'shop' } as const;
const issue = (number: number, title: string, more = {}) =>
  makeView(title, more, { repository, key: `github:acme/shop#${number}` as TaskKey });
const ended = { state: cancel(initialState, 'enough', null, wallMs(1)) };
const greeting = issue(7, 'Fix the: "greeting"');
const prompt = makeView('Tidy up', {}, draft);
const world = new CliWorld();

beforeAll(async () => {
  const service = new FakeService(greeting, issue(71, 'Greet in German'), issue(8, 'Old', ended), prompt);
  await world.serve(service);
});
afterAll(() => world[Symbol.asyncDispose]());

/** The completions for a line. Its last word is the one at the cursor. */
async function offered(line: string, given: CliWorld = world): Promise<readonly string[]> {
  given.stdout.length = 0;
  expect(await given.run(['__complete', ...line.split(' ')]), given.stderr.join('\n')).toBe(0);
  const [paths = '', ...candidates] = given.stdout.join('\n').split('\n');
  return [...(paths === 'none' ? [] : [`(${paths})`]), ...candidates.map((one) => one.split('\t')[0] ?? '')];
}

describe('completion', () => {
  it.each<readonly [string, readonly string[]]>([
    ['can', ['cancel']],
    ['sta', ['start', 'status']],
    ['service un', ['uninstall']],
    ['help sto', ['stop']],
    ['--v', ['--version']],
    ['submit --pri', ['--priority']],
    ['submit --priority ', ['low', 'normal', 'high']],
    ['submit --priority=h', ['--priority=high']],
    ['submit --priority = h', ['high']],
    ['submit --json --priority n', ['normal']],
    ['service install --sandbox r', ['require']],
    ['start --capacity ', []],
    ['submit --file ', ['(files)']],
    ['submit --path ', ['(folders)']],
    ['submit --repo ', ['(folders)', 'acme/shop']],
    ['submit --requires backend,t', ['backend,testing']],
    ['start --specialties gen', ['general']],
    ['task ', ['7', '71', '8', prompt.task.id.slice(0, 8)]],
    ['logs 7', ['7', '71']],
    ['logs --attempt 1 acme/', ['acme/shop#7', 'acme/shop#71', 'acme/shop#8']],
    [`task ${greeting.task.id.slice(0, 5)}`, [greeting.task.id.slice(0, 8)]],
    ['cancel 7', ['7', '71']],
    ['cancel 8', []],
    ['cancel 71 7', ['7', '71']],
    ['retry ', ['8']],
    ['task 7 ', ['--repo', '--verbose', '--json', '--help']],
    ['nonsense ', []],
    ['submit -- --p', []],
  ])('offers what fits after: peer %s', async (line, candidates) => {
    expect(await offered(line)).toEqual(candidates);
  });

  it('offers options and fixed values if no peer is running', async () => {
    using alone = new CliWorld();
    expect(await offered('task ', alone)).toEqual([]);
    expect(await offered('task --j', alone)).toEqual(['--json']);
    expect(await offered('submit --requires b', alone)).toEqual(['backend']);
    expect(alone.stderr).toEqual([]);
  });

  it('offers all commands that `peer --help` lists', async () => {
    using asked = new CliWorld();
    await asked.run(['--help']);
    const [text = ''] = asked.stdout.join('\n').split('\nExit codes:');
    const commands = [...text.matchAll(/^ {2}([a-z]+)/gm)].map(([, name]) => name);
    expect(await offered('')).toEqual(commands);
  });
});

describe('`peer completion`', () => {
  it.each([
    [{ SHELL: '/usr/bin/zsh' }, /\n {2}echo 'eval "\$\(peer completion zsh\)"' >> ~\/\.zshrc$/],
    [{ SHELL: '/bin/tcsh' }, /completion bash.*completion zsh.*completion fish/s],
    [{}, /completion bash.*completion zsh.*completion fish/s],
  ])('says how to install it for %j', async (env, text) => {
    using asked = new CliWorld();
    expect(await asked.run(['completion'], env)).toBe(0);
    expect(asked.stdout.join('\n')).toMatch(text);
  });

  it('rejects an unsupported shell', async () => {
    using asked = new CliWorld();
    expect(await asked.run(['completion', 'tcsh'])).toBe(2);
    expect(asked.stderr).toEqual(["peer: shell 'tcsh' is not valid: expected one of bash, zsh, fish"]);
  });
});

/** Starts an interactive shell without the user's settings. */
const interactive: Readonly<Record<ShellName, string>> = {
  bash: `bash --norc --noprofile -i`,
  zsh: `zsh -f -i`,
  fish: `fish --no-config -i`,
};
const load: Readonly<Record<ShellName, string>> = {
  bash: 'eval "$(peer completion bash)"',
  zsh: 'eval "$(peer completion zsh)"',
  fish: 'peer completion fish | source',
};

function isInstalled(shell: ShellName): boolean {
  try {
    return execFileSync(shell, ['-c', 'echo yes'], { encoding: 'utf8' }) === 'yes\n';
  } catch {
    console.warn(`skipped: ${shell} is not installed, so its completion is not tested`);
    return false;
  }
}

describe.each(Shells.map((shell) => ({ shell })))('in a real $shell', ({ shell }) => {
  it.skipIf(!isInstalled(shell))('Tab completes commands, options and tasks', async () => {
    const bin = join(world.folder, 'bin');
    mkdirSync(bin, { recursive: true });
    writeFileSync(join(bin, 'peer'), `#!/bin/sh\nexec "${process.execPath}" "${cliPath}" "$@"\n`);
    chmodSync(join(bin, 'peer'), 0o755);
    writeFileSync(join(world.folder, 'my prompt.md'), '');
    const env = { PEER_HOME: world.home, HOME: world.folder, PATH: `${bin}:${process.env.PATH}`, PS1: '$ ' };
    await using terminal = new TerminalRun('--version', env, `cd "$HOME"; exec ${interactive[shell]}`);
    const type = async (keys: string, shown: RegExp): Promise<void> => {
      terminal.press(keys);
      await terminal.shows(shown);
      terminal.press('\x15');
    };
    await terminal.shows(/[$%>#] *$/m);
    await type(`${load[shell]}; echo load""ed\r`, /^loaded/m);
    await type('peer canc\t', /peer cancel/);
    await type('peer submit --priority=h\t', /--priority=high/);
    await type('peer submit --requires backend,te\t', /backend,testing/);
    await type('peer submit --file my\t', /my\\ prompt\.md|'my prompt\.md'/);
    await type('peer logs acme/shop#71\t--at\t', /acme\/shop\\?#71 --attempt/);
    await type('peer task 7\t\t', shell === 'bash' ? /7 +71/ : /7 .*Fix the: "greeting" \(open\)/);
  });
});
