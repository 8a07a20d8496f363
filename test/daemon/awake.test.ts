// @module-tag slow
// @module-tag ci

import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { cleanEnv } from '../support/cli.ts';
import { makeBareRepository } from '../support/git/repository.ts';
import { Mesh } from '../support/mesh.ts';
import { standIn } from '../support/system/stand-in.ts';
import { waitFor } from '../support/wait.ts';

/** The text of a file that another process writes, once its last line is whole. */
const textIn = (file: string): Promise<string> =>
  waitFor(`a whole line in ${file}`, () => {
    const text = existsSync(file) ? readFileSync(file, 'utf8') : '';
    return text.endsWith('\n') && text;
  });

it('a peer keeps its PC awake only while an agent runs, and then notifies the user', async () => {
  await using mesh = Mesh.empty();
  const [tools, held] = [join(mesh.folder, 'tools'), join(mesh.folder, 'held')];
  const [shown, told] = [join(mesh.folder, 'shown'), join(mesh.folder, 'told')];
  standIn(tools, 'systemd-inhibit', `touch '${held}'; cat; rm '${held}'`);
  for (const tool of ['notify-send', 'osascript']) standIn(tools, tool, `echo "$@" >> '${shown}'`);
  const agent = `until test -e '${held}'; do sleep 0.05; done; echo hello > greeting.txt`;
  const args = ['--no-mdns', '--sandbox', 'off', '--command', agent];
  const peer = mesh.add({ name: 'solo', args }, { PATH: `${tools}:${cleanEnv().PATH}` });
  mkdirSync(peer.home, { recursive: true });
  writeFileSync(join(peer.home, 'config.json'), JSON.stringify({ notify: `cat >> '${told}'` }));
  await peer.start();
  expect(existsSync(held)).toBe(false);
  const bare = makeBareRepository(join(mesh.folder, 'r.git'), { 'README.md': 'A sample.\n' });
  const submitted = await peer.cli(['submit', '--prompt', 'Say hello', '--repo', bare, '--follow']);
  expect(submitted, submitted.stderr).toMatchObject({ code: 0 });
  await waitFor('the PC to be let go', () => !existsSync(held));
  expect(await textIn(shown)).toContain('A branch is ready "Say hello" (');
  expect(JSON.parse(await textIn(told))).toMatchObject({ event: 'finished', title: 'A branch is ready', url: null });
});
