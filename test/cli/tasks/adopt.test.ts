import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { assign, cancel, initialState } from '../../../src/protocol/state.ts';
import { type TaskKey, wallMs } from '../../../src/protocol/values/ids.ts';
import { alpha, beta, FakeService, makeView } from '../../peer/control/fake-service.ts';
import { CliWorld } from '../world.ts';

const stranded = makeView('Fix the greeting', { state: assign(initialState, beta, wallMs(1_000)) });
const [id, short] = [stranded.task.id, stranded.task.id.slice(0, 8)];
const named = `${short} (Fix the greeting)`;

let world: CliWorld;
let service: FakeService;

beforeEach(async () => {
  world = new CliWorld();
  service = new FakeService(stranded);
  service.reply = () => ({ type: 'adopted', task: id, givenUp: [beta] });
  await world.serve(service);
});
afterEach(() => world[Symbol.asyncDispose]());

describe('peer adopt', () => {
  it('lists the electors that will be removed, and changes nothing without a yes', async () => {
    world.answer = '';
    expect(await world.run(['adopt', short])).toBe(1);
    expect(world.stderr[0]).toContain(
      '1 of the 2 PCs that store it is unreachable. The task will continue without beta',
    );
    expect(world.stderr.at(-1)).toBe('peer: nothing was changed');
    expect(service.commands).toEqual([]);
  });

  it('adopts the task after a yes', async () => {
    world.answer = 'y';
    expect(await world.run(['adopt', short])).toBe(0);
    expect(service.commands).toEqual([{ type: 'adopt', task: id }]);
    expect(world.stdout).toEqual([`adopted ${named}: see \`peer task ${short}\``]);
  });

  it('says that it withdraws a pending cancel', async () => {
    service.views.set(id, { ...stranded, cancelPending: true });
    expect(await world.run(['adopt', short])).toBe(2);
    expect(world.stderr.at(-1)).toContain('The pending cancellation of this task will be withdrawn.');
    expect(await world.run(['adopt', short, '--yes'])).toBe(0);
    expect(world.stdout).toEqual([
      `adopted ${named} and withdrew its pending cancellation: see \`peer task ${short}\``,
    ]);
  });

  it('without a terminal, ends with 2 and names --yes as the fix', async () => {
    expect(await world.run(['adopt', short])).toBe(2);
    expect(world.stderr).toHaveLength(1);
    expect(world.stderr[0]).toContain('--yes');
    expect(await world.run(['adopt', short, '--yes', '--json'])).toBe(0);
    expect(JSON.parse(world.stdout[0] ?? '')).toEqual({
      id,
      title: 'Fix the greeting',
      result: 'adopted',
      givenUp: [beta],
    });
  });

  it('refuses a task that can continue by itself or has ended', async () => {
    service.views.set(id, { ...stranded, electors: [{ peer: alpha, name: 'alpha', reachable: true }] });
    expect(await world.run(['adopt', short, '--yes'])).toBe(1);
    expect(world.stderr.at(-1)).toContain('does not need to be adopted');
    service.views.set(id, { ...stranded, state: cancel(initialState, 'enough', null, wallMs(2)) });
    expect(await world.run(['adopt', short, '--yes'])).toBe(1);
    expect(world.stderr.at(-1)).toContain('has already ended');
    expect(service.commands).toEqual([]);
  });
});

describe('peer cancel', () => {
  it('names the task that it has cancelled by its title', async () => {
    service.reply = () => ({ type: 'cancelled' });
    expect(await world.run(['cancel', short])).toBe(0);
    expect(await world.run(['cancel', short, '--json'])).toBe(0);
    const [text, json = ''] = world.stdout;
    expect(text).toBe(
      `cancelled ${named}\nIf the agent has changed files, \`peer checkout ${short}\` gets them, and \`peer retry ${short}\` continues the work.`,
    );
    expect(JSON.parse(json)).toEqual({ id, title: 'Fix the greeting', result: 'cancelled' });
  });

  it('names the issue of the task, which is what people know it by', async () => {
    service.reply = () => ({ type: 'cancelled' });
    const view = makeView('Add a footer', {}, { key: 'github:acme/widgets#7' as TaskKey });
    service.views.set(view.task.id, view);
    expect(await world.run(['cancel', '7'])).toBe(0);
    expect(world.stdout).toEqual([`cancelled ${view.task.id.slice(0, 8)} (acme/widgets#7: Add a footer)`]);
  });

  it('cancels nothing if there is no issue or pull request with that number', async () => {
    const views = Array.from({ length: 30 }, (_, index) => makeView(`task ${index}`));
    for (const view of views) service.views.set(view.task.id, view);
    const digits = views.map(({ task }) => /^\d+/.exec(task.id)?.[0]).find((text) => text !== undefined) ?? '';
    for (const typed of [digits, `#${digits}`]) expect(await world.run(['cancel', typed])).toBe(2);
    expect(world.stderr.at(-1)).toContain(`there is no task for an issue or pull request ${digits}: `);
    expect(service.commands).toEqual([]);
  });

  it('without a majority of the electors, leaves the cancel pending and names the next steps', async () => {
    service.reply = () => ({ type: 'cancel-pending' });
    expect(await world.run(['cancel', short])).toBe(1);
    expect(world.stderr.at(-1)).toMatch(/ is not cancelled yet.* across a restart.*`peer adopt .*`peer cancel /);
  });

  it('needs no next step if this PC can take the task over', async () => {
    const stalled = { type: 'unreachable', unreachable: 2, electors: 3, takeover: 'free-slot' } as const;
    service.views.set(id, { ...stranded, stalled });
    service.reply = () => ({ type: 'cancel-pending' });
    expect(await world.run(['cancel', short])).toBe(1);
    expect(world.stderr.at(-1)).toMatch(/cancels the task by itself .* its result would replace the cancellation/);
    expect(world.stderr.at(-1)).not.toContain('peer adopt');
  });

  it('says if the git server does not have the cancel yet', async () => {
    service.reply = () => ({ type: 'cancelled' });
    expect([await world.run(['cancel', short]), world.stderr]).toEqual([0, []]);
    service.views.set(id, { ...stranded, isCancelUnclaimed: true });
    expect(await world.run(['cancel', short])).toBe(0);
    expect(world.stderr).toEqual([expect.stringMatching(/^note: the git server does not have the cancellation yet/)]);
  });

  describe('of several tasks', () => {
    const others = ['Add a footer', 'Sort the list'].map((title) => makeView(title));
    const ids = [stranded, ...others].map(({ task }) => task.id);
    const [, published = '', last = ''] = ids.map((one) => one.slice(0, 8));

    beforeEach(() => {
      for (const view of others) service.views.set(view.task.id, view);
      service.reply = (command) =>
        'task' in command && command.task === ids[1] ? { type: 'publishing' } : { type: 'cancelled' };
    });

    it('tells about each, and continues after one that is refused', async () => {
      expect(await world.run(['cancel', short, published, '999', last])).toBe(1);
      expect(world.stdout.map((text) => text.split('\n')[0])).toEqual([
        `cancelled ${named}`,
        `cancelled ${last} (Sort the list)`,
      ]);
      expect(world.stderr).toEqual([
        `peer: ${published} (Add a footer) was not cancelled: its result is already being published`,
        expect.stringMatching(/^peer: there is no task for an issue or pull request 999: /),
      ]);
      expect(await world.run(['cancel', short, last])).toBe(0);
    });

    it('prints one line of JSON for each', async () => {
      expect(await world.run(['cancel', short, published, last, '--json'])).toBe(1);
      const results = ['cancelled', 'publishing', 'cancelled'];
      expect(world.stdout.map((line) => JSON.parse(line))).toMatchObject(
        ids.map((one, index) => ({ id: one, result: results[index] })),
      );
    });

    it('cancels none if one of the arguments cannot be a task', async () => {
      expect(await world.run(['cancel', short, 'the greeting'])).toBe(2);
      expect(world.stderr).toEqual([expect.stringMatching(/^peer: .*'the greeting' is not valid: expected an issue/)]);
      expect(service.commands).toEqual([]);
    });

    it('stops if the peer is gone', async () => {
      service.reply = () => {
        void world.stopPeer();
        return { type: 'cancelled' };
      };
      expect(await world.run(['cancel', short, published, last])).toBe(4);
      expect(world.stderr).toHaveLength(1);
    });
  });
});
