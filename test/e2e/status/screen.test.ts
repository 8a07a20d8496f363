import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { cleanEnv, type Env } from '../../support/cli.ts';
import { TerminalRun } from '../../support/system/terminal.ts';
import { waitFor } from '../../support/wait.ts';
import { untilLetGo } from '../held-agents.ts';
import { names, Scene, slug } from '../support.ts';

/** The live screen of `peer status` on alpha. Five real peers have tasks in every state. */

const isAbout = (word: string): string => `grep -q '"title": ".*${word}' "$PEER_TASK_FILE"`;
const agent = [
  `if ${isAbout('again')}; then echo hello > greeting.txt; exit; fi`,
  `if ${isAbout('door')}; then echo 'Which green?'; exit 10; fi`,
  untilLetGo('true'),
].join('; ');

const specialties: Readonly<Record<string, string>> = { beta: 'backend', gamma: 'drawing', delta: 'drawing' };

let scene: Scene;
/** The task of issue 21. Gamma or delta works on it, and the other one could. */
let map = '';

const titles = ['Paint the door', 'Draw the map', 'Index the library', 'Count the books'];

async function submit(issue: number, requires: string): Promise<string> {
  const args = ['submit', `${issue}`, '--repo', slug, '--requires', requires];
  return (await scene.peer('alpha').json<{ id: string }>(args)).id;
}

const atWork = (id: string) => scene.task('alpha', id, 'a PC works on it', ({ state }) => state === 'assigned');

beforeAll(async () => {
  const starts = names.map((name) => ({ name, args: ['--specialties', specialties[name] ?? 'general'] }));
  scene = await Scene.start(starts, agent);
  titles.forEach((title, index) => {
    scene.github.addIssue({ number: 20 + index, title, body: 'Please.', labels: [] });
  });
  map = await submit(21, 'drawing');
  await atWork(map);
  await submit(20, 'drawing');
  await atWork(await submit(22, 'backend'));
  await submit(23, 'backend');
  await scene.submit('alpha', 8);
});
afterAll(() => scene[Symbol.asyncDispose]());

const screenOf = (more: Env = {}, after?: string): TerminalRun =>
  new TerminalRun('status', { ...scene.peer('alpha').env, ...more }, after);

it('has every PC and every task at 60, 80 and 160 columns', async () => {
  await using run = screenOf();
  await run.shows(/^ Needs you 1/m);
  run.press('g');
  for (const [columns, rows] of [
    [80, 24],
    [60, 25],
    [160, 26],
  ] as const) {
    run.resize(columns, rows);
    await run.shows(/\n \? help {2}q quit {2}Esc auto-select {2}Enter details .*$/);
    for (const line of [
      / mesh-\w+ · 5 PCs · 2 tasks running$/m,
      /^ {3}alpha \(here\) +0\/1 +general .*idle/m,
      /^ {3}beta +1\/1 .*#22 Index the library/m,
      /^ Needs you 1\b.*\n {3}#20 Paint the door +asks: Which green\?/m,
      /^ Working 2\b.*\n {3}#21 Draw the map +(?:gamma|delta) · \d+ (?:s|min)\b.*\n {3}#22 Index the library +beta · \d+/m,
      /^ Waiting 1\b.*\n {3}#23 Count the books +beta is busy; 4 PCs do not offer/m,
      columns === 60 ? /do not offer…$/m : /do not offer backend/,
      /^ To review 1\b.*\n {3}#8 Fix it again +PR #\d+/m,
      /^.* asks +Which green\?$/m,
      columns < 130 ? /^── #20 Paint the door ─+$/m : / │ #20 Paint the door$/m,
    ])
      await run.shows(line);
    expect(run.selected).toEqual([expect.stringContaining('#20 Paint the door')]);
  }
});

it('shows a PC that is killed as lost, and its task on another one', async () => {
  await using run = screenOf();
  await run.shows(/help/);
  const { worker } = await scene.task('alpha', map, 'a worker', (task) => task.worker !== null);
  const lost = scene.peer(worker ?? '');
  const next = lost.name === 'gamma' ? 'delta' : 'gamma';
  await lost.end('SIGKILL');
  await run.shows(new RegExp(`^ {3}${lost.name} +disconnected \\d+ (?:s|min) ago$`, 'm'));
  await run.shows(new RegExp(`^ {3}#21 Draw the map +${next} · \\d+ (?:s|min) · attempt \\d+$`, 'm'));
});

it('says that it is stale while the peer of this PC is away, and stays on its row', async () => {
  await using run = screenOf();
  await run.shows(/#21 Draw the map/);
  // Before the first key, the screen may show the same task by itself.
  run.press('g');
  await run.shows(/^── #20 Paint the door ─/m);
  run.press('jj');
  await run.shows(/^── #21 Draw the map ─/m);
  const onMap = [expect.stringContaining('#21 Draw the map')];
  await scene.peer('alpha').end('SIGKILL');
  await run.shows(/^ the peer on this PC stopped; reconnecting · as of \d\d:\d\d$/m);
  expect(run.selected.slice(1)).toEqual(onMap);
  // Then it shows what the others know.
  await run.shows(/^ mesh-\w+ · 3 PCs · 2 tasks running\n No peer is running on this PC\./m);
  await scene.peer('alpha').start();
  await run.shows(/^ mesh-\w+ · 4 PCs · 2 tasks running$/m);
  await run.shows(/^── #21 Draw the map ─/m);
  expect(run.selected).toEqual(onMap);
});

it('shows the peer of this PC as soon as it has started', async () => {
  await scene.peer('alpha').end('SIGTERM');
  await using run = screenOf();
  await run.shows(/^ No peer is running on this PC\. To start one, run `peer start`/m);
  await scene.peer('alpha').start();
  await run.shows(/^ {3}alpha \(here\) +0\/1 +general .*idle/m);
});

it('every key of the help does what the help says', async () => {
  const [bin, opened] = [join(scene.mesh.folder, 'bin'), join(scene.mesh.folder, 'opened')];
  mkdirSync(bin);
  writeFileSync(join(bin, 'xdg-open'), `#!/bin/sh\necho "$1" > ${opened}\n`, { mode: 0o755 });
  const after = 'echo "code $?"; stty -a | grep -o ".icanon"';
  await using run = screenOf({ PATH: `${bin}:${cleanEnv().PATH}`, DISPLAY: ':0' }, after);
  const select = async (keys: string, row: string): Promise<void> => {
    run.press(keys);
    await run.shows(new RegExp(`^── ${row} ─`, 'm'));
    expect(run.selected).toEqual([expect.stringContaining(row)]);
  };
  const show = async (keys: string, pattern: RegExp): Promise<void> => {
    run.press(keys);
    await run.shows(pattern);
  };
  const keys: Readonly<Record<string, () => Promise<void>>> = {
    '↑ ↓  j k': async () => {
      // Until now, the screen has followed the work.
      await select('\x1b[B', '#22 Index the library');
      await select('j', '#23 Count the books');
      await select('\x1b[A', '#22 Index the library');
      await select('k', '#21 Draw the map');
    },
    'PgUp PgDn': async () => {
      await select('\x1b[6~', '#23 Count the books');
      await select('\x1b[5~', '#20 Paint the door');
    },
    'g G': async () => {
      await select('G', '#23 Count the books');
      await select('g', '#20 Paint the door');
    },
    Tab: async () => {
      await select('\t', 'alpha');
      await select('j', 'beta');
      await select('\t', '#20 Paint the door');
    },
    Enter: async () => {
      await show('\r', /^ #20 Paint the door\n[\s\S]*^ History, newest first$/m);
      await select('\x1b', '#20 Paint the door');
    },
    l: async () => {
      await select('jj', '#21 Draw the map');
      // On a busy machine, a PC may refuse an attempt or lose it, so there may be more than two.
      const { attempt } = await scene.peer('alpha').task(map);
      const last = new RegExp(`^ attempt ${attempt} on (?:gamma|delta) · #21 Draw the map\n[\\s\\S]*^ working$`, 'm');
      await show('l', last);
      await show('\x1b[D', new RegExp(`^ attempt ${attempt - 1} on (?:gamma|delta) · #21 Draw the map$`, 'm'));
      await show('\x1b[C', last);
      await select('\x1b', '#21 Draw the map');
    },
    d: async () => {
      await show('d', /^ #21 Draw the map\n[\s\S]*(?:has saved nothing yet|no file has changed|diff --git)/m);
      await select('\x1b', '#21 Draw the map');
    },
    o: async () => {
      const url = `${scene.github.serverUrl}/${slug}/issues/21`;
      run.press('o');
      await waitFor('the browser', () => existsSync(opened) && readFileSync(opened, 'utf8') === `${url}\n`);
      await run.shows(new RegExp(`^ opening ${url}$`, 'm'));
    },
    n: async () => {
      await show('n', /^ Notices$/m);
      await show('n', /^ Needs you 1/m);
    },
    '/': async () => {
      await show('/the books\r', /^ Waiting 1\n {3}#23 Count the books [\s\S]*\n \/the books {2}Esc to clear$/m);
      expect(run.lines.join('\n')).not.toContain('Needs you');
    },
    Esc: async () => show('\x1b', /^ Needs you 1/m),
    q: async () => {
      run.press('q');
      await run.ended();
      // The shell's lines are back, and its cursor.
      expect(run.lines.join('\n')).toMatch(/tty=[\s\S]*code 0\n icanon/);
      expect(run.output.lastIndexOf('\x1b[?25h')).toBeGreaterThan(run.output.lastIndexOf('\x1b[?25l'));
    },
  };
  await run.shows(/help/);
  await show('?', /^ Keys$/m);
  const named = run.lines.slice(1, run.lines.indexOf('')).map((line) => line.slice(2, 12).trim());
  expect(Object.keys(keys)).toEqual(named);
  await show('?', /^ Needs you 1/m);
  for (const press of Object.values(keys)) await press();
});

it('is left by Ctrl-Z, and is back with `fg`', async () => {
  await using run = screenOf({}, 'echo "stopped: $?"; read line; fg; echo "code $?"');
  await run.shows(/help/);
  run.press('\x1a');
  await run.shows(/stopped: \d+$/m);
  run.press('\r');
  await run.shows(/^ mesh-\w+ · [\s\S]* \? help/);
  run.press('\x03');
  await run.ended();
  expect(run.lines.join('\n')).toMatch(/^code 0$/m);
  // A key would be lost if it took the terminal over twice.
  expect(run.output.split('\x1b[?1049h')).toHaveLength(3);
});
