import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { clonesOf } from '../e2e/held-agents.ts';
import { beginWork, cloneIn, inClone, openOwnPull } from '../e2e/person.ts';
import { Scene } from '../e2e/support.ts';
import type { ScriptedApi } from '../support/agents/scripted-api.ts';
import { cleanEnv, type Env } from '../support/cli.ts';
import { git } from '../support/git/repository.ts';
import { conversation, says, turn } from '../support/messages-api/script.ts';
import { waitFor } from '../support/wait.ts';
import type { ModelSetup } from './model-mesh.ts';
import { dotPng } from './subscriber.ts';

/** How a person runs the agent's own program, without a terminal. */
export interface OwnAgent {
  readonly program: string;
  /** Prepares their home folder, and returns more variables. */
  logIn(home: string, apiUrl: string): Env;
  /** `resume` is what `peer checkout` has printed, or null for a new conversation. */
  args(prompt: string, resume: readonly string[] | null): readonly string[];
  /** Begins a conversation whose first message has the image at `path`, as after a paste. */
  paste(prompt: string, path: string): { readonly args: readonly string[]; readonly stdin: string };
}

export function testHandover({ executor, api: kind, tools, env, planEnv }: ModelSetup, own: OwnAgent): void {
  const personAt = (name: string, scene: Scene, api: ScriptedApi, loginEnv = env) => {
    const home = join(scene.mesh.folder, `${name}-person`);
    mkdirSync(home);
    const clone = cloneIn(home, scene);
    const variables = { ...loginEnv(api.url, 'sk-of-the-person'), HOME: home, ...own.logIn(home, api.url) };
    const run = async ({ args, stdin }: ReturnType<OwnAgent['paste']>): Promise<void> => {
      const running = promisify(execFile)(own.program, args, { cwd: clone, env: cleanEnv(variables) });
      running.child.stdin?.end(stdin);
      await running;
    };
    const talk = (prompt: string, resume: readonly string[] | null) =>
      run({ args: own.args(prompt, resume), stdin: '' });
    const pasteImage = (prompt: string): Promise<void> => {
      writeFileSync(join(home, 'dot.png'), dotPng, 'base64');
      return run(own.paste(prompt, join(home, 'dot.png')));
    };
    return { clone, talk, pasteImage, peer: inClone(scene.peer(name), clone, { HOME: home }) };
  };

  const logins = [
    { login: 'a key', meshEnv: env },
    ...(planEnv ? [{ login: 'a subscription', meshEnv: planEnv }] : []),
  ];
  test.for(logins)(
    'a conversation with a pasted image moves from a laptop to a PC with $login, and on to a third PC',
    async ({ meshEnv }) => {
      await using api = await kind.start(
        conversation([
          turn([says('I begin on the laptop.'), tools.bash('echo laptop > laptop.txt')]),
          turn([says('The first part is there.')]),
          turn([says('I go on at the desktop.'), tools.bash('cat laptop.txt notes.txt > desktop.txt')]),
          turn([says('This takes long.'), tools.bash('touch waiting; sleep 600')]),
          turn([says('I finish at the third PC.'), tools.bash('cat desktop.txt > third.txt')]),
          turn([says('All parts are there.')]),
        ]),
      );
      const starts = ['laptop', 'desktop', 'third'].map((name) => ({
        name,
        args: ['--checkpoint-every', '1s'],
        env: meshEnv(api.url, `sk-ant-${name}`),
      }));
      await using scene = await Scene.start(starts, ['--executor', executor]);
      const [laptop, desktop, third] = [scene.peer('laptop'), scene.peer('desktop'), scene.peer('third')];
      for (const peer of [laptop, third]) await peer.cli(['pause']);
      const first = personAt('laptop', scene, api, meshEnv);
      await first.pasteImage('Write the parser, which we call Quince.');
      writeFileSync(join(first.clone, 'notes.txt'), 'by hand\n');
      const sent = await first.peer('submit', '--here', '--session', '--prompt', 'Finish the parser');
      expect(sent.stderr).toMatch(
        /2 uncommitted files: laptop.txt, notes.txt\n.* conversation .*\n.*you can switch this PC off/,
      );
      await laptop.end('SIGKILL');
      const id = sent.stdout.trim();

      await waitFor(
        'the desktop goes on',
        () => clonesOf(desktop).some((clone) => existsSync(join(clone, 'waiting'))),
        () => third.task(id),
      );
      const last = personAt('third', scene, api, meshEnv);
      const diff = await waitFor('its work is saved', async () => {
        const { stdout } = await last.peer('diff', id);
        return stdout.includes('b/waiting') && stdout;
      });
      expect(diff).toContain('+++ b/desktop.txt\n@@ -0,0 +1,2 @@\n+laptop\n+by hand');
      const taken = JSON.parse((await last.peer('checkout', id, '--take', '--json')).stdout);
      expect(taken).toMatchObject({ taken: true, switched: true });
      expect(await third.task(id)).toMatchObject({ status: 'continued', resolution: { state: 'taken', by: 'third' } });

      await last.talk('Now finish it here.', taken.resume.split(' ').slice(1));
      expect(readFileSync(join(last.clone, 'third.txt'), 'utf8')).toBe('laptop\nby hand\n');
      expect(git(last.clone, 'ls-files')).toBe('desktop.txt\ngreeting.txt\nlaptop.txt\nnotes.txt\nwaiting');
      const calls = api.calls.filter((call) => call.tools.length > 0);
      expect(calls.map(({ turnsSoFar }) => turnsSoFar)).toEqual([0, 1, 2, 3, 4, 5]);
      expect(JSON.stringify(calls.at(-1)?.messages)).toMatch(
        /Quince.*on the laptop.*Finish the parser.*at the desktop.*takes long.*finish it here/,
      );
      expect(calls.filter(({ body }) => !JSON.stringify(body).includes(dotPng))).toEqual([]);
      // The model's thinking is signed with the setup of one PC. Claude Code drops it when the API objects, and goes on.
      expect(api.objections.filter((text) => !text.includes('`thinking` block'))).toEqual([]);
      expect(scene.github.pulls()).toEqual([]);
    },
  );

  test('one branch, one pull request and one conversation outlast a handover, a kill and one more request', async () => {
    await using api = await kind.start(
      conversation([
        turn([says('I begin on the laptop.')]),
        turn([tools.bash('echo agent > agent.txt; git add agent.txt; git commit -qm "Add the parser"')]),
        turn([says('This takes long.'), tools.bash('while :; do date +%N > clock.txt; sleep 0.2; done')]),
        turn([
          tools.bash('git rm -qf clock.txt; echo rest > rest.txt; git add rest.txt; git commit -qm "Add the rest"'),
        ]),
        turn([says('The parser is there.')]),
        turn([tools.bash('echo docs > docs.txt; git add docs.txt; git commit -qm "Add the docs"')]),
        turn([says('The docs are there.')]),
        turn([says('Welcome back.')]),
      ]),
    );
    const starts = ['laptop', 'desktop', 'third'].map((name) => ({
      name,
      args: ['--checkpoint-every', '1s'],
      env: env(api.url, `sk-ant-${name}`),
    }));
    await using scene = await Scene.start(starts, ['--executor', executor]);
    const laptop = scene.peer('laptop');
    await laptop.cli(['pause']);
    const { clone, talk, peer } = personAt('laptop', scene, api);
    const pull = openOwnPull(clone, scene);
    const ownHead = git(beginWork(clone), 'rev-parse', 'HEAD');
    await talk('Write the parser, which we call Quince.', null);
    const sent = await peer('submit', '--here', '--session', '--prompt', 'Finish the parser');
    expect(sent.stderr).toContain(`this continues pull request #${pull}`);
    const id = sent.stdout.trim();

    const isWaiting = (name: string) =>
      clonesOf(scene.peer(name)).some((folder) => existsSync(join(folder, 'clock.txt')));
    const worker = await waitFor('the long command', () => ['desktop', 'third'].find(isWaiting));
    const begunAtMs = Date.now();
    // The first checkpoint may have been started before the command, so that its session lacks the call.
    await laptop.taskWhere(id, 'a checkpoint from within the command', ({ attempts }) =>
      attempts.some(({ checkpoints }) => checkpoints.filter(({ at }) => Date.parse(at) > begunAtMs).length > 1),
    );
    await scene.peer(worker).end('SIGKILL');
    await laptop.done(id);
    await laptop.done((await peer('answer', `${pull}`, 'One more thing: the docs.')).stdout.trim());

    const back = JSON.parse((await peer('checkout', id, '--json')).stdout);
    await talk('I am back.', back.resume.split(' ').slice(1));
    expect(Object.keys(scene.branches())).toEqual(['lexer', 'main']);
    expect(scene.github.pulls()).toHaveLength(1);
    expect(git(clone, 'status', '--short', '--branch')).toBe('## lexer...origin/lexer');
    expect(git(clone, 'log', '--reverse', '--format=%s', `${ownHead}..${scene.branches().lexer}`).split('\n')).toEqual([
      'Save work in progress',
      'Add the parser',
      'Add the rest',
      'Add the docs',
    ]);
    expect(git(clone, 'rev-parse', 'HEAD~4')).toBe(ownHead);
    const calls = api.calls.filter((call) => call.tools.length > 0);
    expect(calls.map(({ turnsSoFar }) => turnsSoFar)).toEqual([0, 1, 2, 3, 4, 5, 6, 7]);
    expect(JSON.stringify(calls.at(-1)?.messages)).toMatch(
      /Quince.*Finish the parser.*takes long.*One more thing.*I am back/,
    );
  });
}
