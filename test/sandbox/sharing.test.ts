import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { SupervisedCommand } from '../../src/sandbox/processes/supervised.ts';
import type { SandboxFactory, SandboxNeeds } from '../../src/sandbox/sandbox.ts';
import { noSandbox } from '../../src/sandbox/sandbox.ts';
import { explainHiddenSiblings, explainUnsharedHomePath, withSharedAccess } from '../../src/sandbox/sharing.ts';

let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'sharing-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

it('agents get the variables, paths and limits that the user sets, and the certificates of this PC', async () => {
  const seen: { command: SupervisedCommand; needs: SandboxNeeds }[] = [];
  const sandboxes: SandboxFactory = {
    name: 'test',
    open: () => ({
      ...noSandbox,
      name: 'test',
      confine: async (command, needs) => {
        seen.push({ command, needs });
        return command;
      },
      close: async () => {},
    }),
  };
  const [tools, certificate] = [join(folder, 'tools'), join(folder, 'ca.pem')];
  mkdirSync(tools);
  writeFileSync(certificate, '');
  const limits = { tasks: 100, memoryBytes: null };
  const shared = { passEnv: ['OPENAI_API_KEY', 'UNSET', 'HOME'], allowPaths: [tools, '/not/there'], limits };
  const env = { OPENAI_API_KEY: 'k', GITHUB_TOKEN: 't', SSL_CERT_FILE: certificate, HOME: '/root' };
  const sandbox = (await withSharedAccess(sandboxes, shared, env)).open(() => {});
  const command = {
    file: 'agent',
    args: [],
    cwd: folder,
    env: { HOME: '/own' },
    processTag: 'm',
    stdin: '/dev/null',
  };
  await sandbox.confine(
    command,
    { readablePaths: ['/a'], writablePaths: [], hosts: [] },
    { clone: folder, repositoryName: 'a', writableDirs: [], readableDirs: [], stateDir: folder },
  );
  expect(seen).toMatchObject([
    {
      command: { env: { OPENAI_API_KEY: 'k', HOME: '/own' }, limits },
      needs: { readablePaths: ['/a', tools, certificate] },
    },
  ]);
  expect(seen[0]?.command.env).not.toHaveProperty('GITHUB_TOKEN');
});

it("the task's log names a script that is hidden because of its token, once, unless allowPaths has it", async () => {
  const script = join(realpathSync(folder), 'bin', 'deploy');
  mkdirSync(join(folder, 'bin'));
  writeFileSync(script, `TOKEN=${['ghp', 'a1B2'.repeat(9)].join('_')}\n`, { mode: 0o755 });
  const logOf = async (allowPaths: readonly string[]) => {
    const log: string[] = [];
    const settings = { passEnv: [], allowPaths, limits: { tasks: 100, memoryBytes: null } };
    const shared = await withSharedAccess({ name: 'test', open: () => noSandbox }, settings, {});
    const sandbox = shared.open((line) => log.push(line));
    const env = { PATH: join(folder, 'bin') };
    const command = { file: 'agent', args: [], cwd: folder, env, processTag: 'm', stdin: '/dev/null' };
    const paths = { clone: folder, repositoryName: 'a', writableDirs: [], readableDirs: [], stateDir: folder };
    for (const isAgent of [true, true])
      await sandbox.confine(command, { readablePaths: [], writablePaths: [], hosts: [], isAgent }, paths);
    return log;
  };
  expect([await logOf([]), await logOf([script])]).toEqual([[expect.stringContaining(`hides ${script}`)], []]);
});

it('files beside the agent’s program that the sandbox hides are reported, until their folder is shared', async () => {
  const [main, helper] = [join(folder, 'main.py'), join(folder, 'helper.py')];
  writeFileSync(main, '');
  expect(await explainHiddenSiblings([main], [])).toBeNull();
  writeFileSync(helper, '');
  const hidden = await explainHiddenSiblings([main], [main]);
  expect(hidden).toContain(
    `(helper.py): if the agent needs it, run \`peer config set allowPaths ${folder} --add\` and \`peer restart\``,
  );
  expect(await explainHiddenSiblings([main], [folder])).toBeNull();
});

it('a file at home that the agent could not open is named, unless the agent sees it or a part of it', async () => {
  vi.stubEnv('HOME', folder);
  for (const name of ['.agent', '.config/agent', '.ssh']) mkdirSync(join(folder, name), { recursive: true });
  for (const name of ['.agentrc', '.config/agent/rc', '.ssh/config', '.npmrc']) writeFileSync(join(folder, name), '');
  const [rc, work] = [join(folder, '.agentrc'), join(folder, '.mesh/work/1')];
  const advice = (path: string): string =>
    `the sandbox hides ${path}: if the agent needs it, run \`peer config set allowPaths ${path} --add\` and \`peer restart\``;
  const output = [`${work}/run.sh: 2: cannot open ${rc}: No such file`];
  const binds = [work];
  expect(await explainUnsharedHomePath(output, binds)).toBe(advice(rc));
  expect(await explainUnsharedHomePath(output, [...binds, rc])).toBeNull();
  // As little as possible, and never the keys of the person.
  const own = join(folder, '.config/agent/rc');
  expect(await explainUnsharedHomePath([`no "${own}".`], binds)).toBe(advice(own));
  expect(
    await explainUnsharedHomePath(
      [`cannot read ${folder}/.npmrc, ${folder}/.ssh/config, ${folder}/.ssh or ${folder}/.config`],
      binds,
    ),
  ).toBeNull();
  vi.unstubAllEnvs();
});
