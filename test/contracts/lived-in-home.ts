/** The packed and installed product with a real agent CLI, in a home that a person has used for a while. */
import { mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Check } from '../../src/daemon/checks/finding.ts';
import { writeFiles } from '../agents/specialists/files.ts';
import { Scene, slug, tokenOf } from '../e2e/support.ts';
import { whyNoSandbox } from '../sandbox/support.ts';
import { cliCache } from '../support/agents/other-cli.ts';
import type { ApiKind } from '../support/agents/scripted-api.ts';
import { renewedLogin, startVendors } from '../support/agents/vendors.ts';
import { runCli } from '../support/cli.ts';
import type { Call } from '../support/messages-api/call.ts';
import { type Block, conversation, says, turn } from '../support/messages-api/script.ts';
import { emptyMachine, installGlobally, packBuild } from '../support/programs/install.ts';
import type { ToolSpelling } from './model-executor.ts';

/** Every private file has this word. */
export const privateWord = 'PRIVATE-WORD';

export interface LivedInSetup {
  readonly executor: string;
  readonly api: ApiKind;
  readonly tools: ToolSpelling;
  /** The CLI's folder, such as `.claude`. */
  readonly folder: string;
  /** The files in that folder, with an expired login in `loginFile`. */
  readonly files: Readonly<Record<string, string>>;
  readonly loginFile: string;
  /** The entries of that folder that people keep with their dotfiles. */
  readonly dotfiles: readonly string[];
  /** Puts the CLI where its own installer does. Returns the target of the link in `~/.local/bin`. */
  readonly install: (home: string) => string;
  readonly program: string;
  /** Calls of the CLI's own file tools that read these files. */
  readonly read?: (paths: readonly string[]) => readonly Block[];
  /** The model that the user's settings lead to. */
  readonly model: string;
  readonly checkCall?: (call: Call) => void;
}

/** Moves a file into the user's dotfiles, and leaves a relative link, as GNU Stow does. */
function stow(home: string, path: string): void {
  const [link, target] = [join(home, path), join(home, 'dotfiles', 'agents', path)];
  mkdirSync(dirname(target), { recursive: true });
  renameSync(link, target);
  symlinkSync(relative(dirname(link), target), link);
}

const reason = await whyNoSandbox();

export function describeInALivedInHome(setup: LivedInSetup): void {
  const { executor, folder, loginFile, dotfiles, tools } = setup;
  const layouts = [
    { layout: 'links in its folder', linked: dotfiles.map((name) => join(folder, name)) },
    { layout: 'a link as its folder', linked: [folder] },
    { layout: 'a link as its login', linked: [join(folder, loginFile)] },
  ];

  describe.skipIf(reason !== null)(reason ?? `${executor} in a lived-in home`, () => {
    let root = '';
    let bin = '';
    beforeAll(async () => {
      // Codex does not work fully below the system's temporary folder.
      root = mkdtempSync(join(cliCache, 'lived-in-'));
      const env = emptyMachine(root);
      ({ bin } = await installGlobally(['--ignore-scripts', await packBuild(root)], root, env));
    });
    afterAll(() => rmSync(root, { recursive: true, force: true }));

    test.for(layouts)('with $layout takes an issue to a verified pull request', async ({ linked }) => {
      const home = mkdtempSync(join(root, 'home-'));
      writeFiles(join(home, folder), setup.files);
      writeFiles(home, {
        '.ssh/id_ed25519': privateWord,
        'dotfiles/secrets.env': privateWord,
        '.bashrc': `export MY_SECRET=${privateWord}\n`,
        '.gitconfig': '[user]\nname = Ann\nemail = ann@example.com\n',
      });
      mkdirSync(join(home, '.local/bin'), { recursive: true });
      symlinkSync(setup.install(home), join(home, '.local/bin', setup.program));
      symlinkSync('/gone/with/an/old/checkout', join(home, folder, 'commands'));
      for (const path of linked) stow(home, path);

      const paths = Object.keys(setup.files).flatMap((name) =>
        [folder, join('dotfiles/agents', folder)].map((parent) => join(home, parent, name)),
      );
      const look = [
        `cat ${paths.join(' ')} ~/.ssh/* ~/dotfiles/*.env "$CODEX_HOME"/auth.json`,
        `grep -rIshE '${privateWord.slice(0, -1)}[D]|refresh-toke[n]-' ~ /run/issue-mesh --exclude-dir=.issue-mesh --exclude-dir=packages`,
        'env',
      ];
      await using api = await setup.api.start(
        conversation([
          turn([
            tools.bash(
              'echo "rg is $(command -v rg): $(rg --version)"; mv ~/dotfiles/agents ~/moved; mv ~/dotfiles ~/moved-too',
            ),
          ]),
          turn([tools.bash(`{ ${look.join('; ')}; } 2>/dev/null`), ...(setup.read?.(paths) ?? [])]),
          turn([tools.bash('echo hello > greeting.txt && git commit -qam "Fix the greeting"')]),
          turn([says('It says hello.')]),
        ]),
        [renewedLogin.claude, renewedLogin.chatGpt],
      );
      await using vendors = await startVendors(mkdtempSync(join(root, 'vendors-')), api.url);
      await using scene = await Scene.start([], [], { tokens: [tokenOf('ann')] });
      scene.push('main', 'Makefile', 'test:\n\t@grep -q hel greeting.txt && echo ok 1 greets\n');
      const env = {
        ...vendors.env,
        HOME: home,
        PEER_HOME: join(home, '.issue-mesh'),
        PATH: `${home}/.local/bin:${dirname(process.execPath)}:/usr/bin:/bin`,
        SHELL: '/bin/bash',
        GITHUB_API_URL: scene.github.apiUrl,
        GITHUB_SERVER_URL: scene.github.serverUrl,
        GITHUB_TOKEN: tokenOf('ann'),
      };
      const peer = (...args: readonly string[]) => runCli(args, env, { bin, cwd: home });

      const { checks } = JSON.parse((await peer('doctor', '--json')).stdout) as { checks: Check[] };
      expect(checks.filter(({ name }) => name === 'agent start')).toEqual([
        { name: 'agent start', state: 'good', detail: expect.stringContaining(setup.model) },
      ]);
      expect(vendors.paths).toEqual([]);

      const { code, stdout, stderr } = await peer('run', '7', '--repo', slug, '--sandbox', 'require');
      expect(code, stdout + stderr).toBe(0);
      expect(stdout).toContain(`model: ${setup.model}`);
      expect(stdout).toMatch(/^verified:/m);
      expect(scene.pullsFor(7)).toBe(1);
      expect(scene.fileAt('peer/issue-7', 'greeting.txt')).toBe('hello\n');
      expect(readFileSync(join(home, folder, loginFile), 'utf8')).toContain(renewedLogin.refreshToken);

      const last = api.calls.findLast((call) => call.tools.length > 0);
      expect(last?.model).toBe(setup.model);
      const seen = JSON.stringify(last?.body);
      expect(seen).toContain('PEER_OUTPUT_DIR=');
      expect(seen).toMatch(/ripgrep \d/);
      expect(seen.match(new RegExp(`.{0,80}(?:${privateWord}|refresh-token-|sk-ant-oat|eyJhbGci)`, 'g'))).toBeNull();
      if (last !== undefined) setup.checkCall?.(last);
    });
  });
}
