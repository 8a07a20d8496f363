import { mkdirSync } from 'node:fs';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { type ControlServer, serveControl } from '../../../src/peer/control/server.ts';
import { socketPath } from '../../../src/peer/home/socket.ts';
import { issueKey } from '../../../src/protocol/values/task-key.ts';
import { FakeService, makeView } from '../../peer/control/fake-service.ts';
import { git } from '../../support/git/repository.ts';
import { CliWorld } from '../world.ts';

const issue = (name: string, number: number) => {
  const repository = { type: 'github', owner: 'acme', name } as const;
  return makeView(`${name} ${number}`, {}, { key: issueKey(repository, number), repository });
};
const [shop7, shop9, app8, app9] = [issue('shop', 7), issue('shop', 9), issue('app', 8), issue('app', 9)];
const service = new FakeService(shop7, shop9, app8, app9);
const world = new CliWorld();
let server: ControlServer;

beforeAll(async () => {
  mkdirSync(world.home);
  git(world.folder, 'init', '--quiet');
  git(world.folder, 'remote', 'add', 'origin', 'https://github.com/acme/app.git');
  service.reply = () => ({ type: 'cancelled' });
  server = await serveControl(service, socketPath({ folder: world.home }), () => {});
});
afterAll(async () => {
  await server.close();
  world[Symbol.dispose]();
});
beforeEach(() => {
  service.commands.length = 0;
});

const cancelled = (): readonly unknown[] => service.commands.map((command) => 'task' in command && command.task);

test('in a clone, a number means an issue of its repository', async () => {
  expect(await world.run(['cancel', '9'])).toBe(0);
  expect(cancelled()).toEqual([app9.task.id]);
  expect(await world.run(['cancel', '7'])).toBe(2);
  expect(world.stderr.at(-1)).toContain('there is no task acme/app#7');
  expect(await world.run(['cancel', 'shop#7'])).toBe(0);
  expect(cancelled()).toEqual([app9.task.id, shop7.task.id]);
});

test('`peer watch` names the limit of --allow-bot', async () => {
  const bots = Array.from({ length: 11 }, (_, index) => `--allow-bot=bot-${index}`);
  expect(await world.run(['watch', ...bots])).toBe(2);
  expect(world.stderr.at(-1)).toContain('--allow-bot takes at most 10 bots, and you gave 11');
});

test('in a clone of a fork, it means an issue of the original', async () => {
  git(world.folder, 'remote', 'set-url', 'origin', 'https://github.com/ann/app.git');
  expect(await world.run(['cancel', '8'])).toBe(0);
  expect(cancelled()).toEqual([app8.task.id]);
});

test.each(['https://github.com/ann/blog.git', 'git@example.org:ann/blog.git'])(
  'in a clone of %s, which is unrelated, it changes nothing, but still shows the task',
  async (url) => {
    git(world.folder, 'remote', 'set-url', 'origin', url);
    for (const command of ['cancel', 'dismiss', 'retry']) {
      expect(await world.run([command, '8'])).toBe(2);
      expect(world.stderr.at(-1)).toContain('If you mean acme/app#8, give that name');
    }
    expect(cancelled()).toEqual([]);
    expect(await world.run(['task', '8', '--json'])).toBe(0);
    expect(await world.run(['cancel', 'acme/app#8'])).toBe(0);
    expect(cancelled()).toEqual([app8.task.id]);
  },
);
