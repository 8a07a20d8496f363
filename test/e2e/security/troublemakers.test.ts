import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { socketPath } from '../../../src/peer/home/socket.ts';
import type { TaskJson } from '../../support/mesh.ts';
import { connectAsStranger } from '../../support/network/strangers.ts';
import { countingProgram } from '../../support/programs/other-programs.ts';
import { readProc } from '../../support/system/own-processes.ts';
import { waitFor } from '../../support/wait.ts';
import { lineTo, post } from '../post.ts';
import { Scene, slug } from '../support.ts';

const path = (file: string): string => fileURLToPath(new URL(file, import.meta.url));
const names = ['alpha', 'beta', 'gamma'];
/** Uses all the time that it gets, and does not end by itself. */
const busy = 'while :; do :; done';
const hog = `for each in 1 2 3 4; do sh -c '${busy}' & done; kill -0 $! && echo busy > busy.txt`;
const command = `if grep -q 'Use every core' "$PEER_TASK_FILE"; then ${hog}; fi; echo fixed > fixed.txt`;

/** Something or somebody that goes wrong, and what becomes of it. */
interface Trouble extends AsyncDisposable {
  /** What can be seen of it while the others work, in the words of the table. */
  seen(): Promise<string>;
}

type Make = (scene: Scene) => Trouble | Promise<Trouble>;

const stranger: Make = ({ mesh }) => {
  const end = new AbortController();
  const address = mesh.peer('alpha').addresses[0] ?? '';
  const connecting = connectAsStranger(address, { count: 3_000, atOnce: 5, manner: 'brief', signal: end.signal });
  return {
    seen: async () => `${(await mesh.peer('alpha').status()).peers.length - names.length} more PCs in the mesh`,
    [Symbol.asyncDispose]: async () => {
      end.abort();
      await connecting;
    },
  };
};

const faultyMember: Make = async ({ mesh }) => {
  const name = 'attic';
  const dial = mesh.peers.map(({ addresses }) => addresses[0]);
  const { PEER_MESH_KEY } = mesh.peer('alpha').env;
  const child = spawn(process.execPath, [path('faulty-member.ts'), JSON.stringify({ name, dial })], {
    env: { ...process.env, PEER_MESH_KEY },
    stdio: ['pipe', 'inherit', 'inherit'],
  });
  const isNamed = async (): Promise<boolean> => {
    const { problems } = await mesh.peer('alpha').status();
    return problems.some(({ type, text }) => type === 'sends-too-much' && text.startsWith(`${name} `));
  };
  return {
    seen: async () => {
      await waitFor('it is named', isNamed);
      const told = (): number =>
        mesh
          .peer('alpha')
          .events()
          .filter(({ event }) => event === 'sends-too-much').length;
      await waitFor('it is in the log', () => told() > 0);
      return `named in peer status, and ${told()} time in the log`;
    },
    [Symbol.asyncDispose]: async () => {
      const ended = once(child, 'exit');
      child.kill('SIGKILL');
      await ended;
    },
  };
};

const removedMember: Make = async ({ mesh }) => {
  const cellar = mesh.add({ name: 'cellar' });
  await mesh.makeWhole();
  expect(await mesh.peer('alpha').cli(['remove', 'cellar'])).toMatchObject({ code: 0 });
  await cellar.ended();
  // Its environment still has the key, and its store the addresses of the others.
  rmSync(join(cellar.home, 'mesh.json'));
  // It ends when it learns of its removal again, which can be before or after it is ready.
  const starting = cellar.start().then(
    () => cellar.allowEnd(),
    () => {},
  );
  return {
    seen: async () => `${(await mesh.peer('alpha').status()).peers.length - names.length} more PCs in the mesh`,
    [Symbol.asyncDispose]: async () => {
      await starting;
      await cellar.end();
    },
  };
};

const agent: Make = async (scene) => {
  scene.github.addIssue({ number: 90, title: 'Use every core' });
  const id = await scene.submit('beta', 90);
  const isLeft = (pid: number): boolean => readProc(pid, 'cmdline').startsWith(`sh\0-c\0${busy}`);
  return {
    seen: async () => {
      const { result } = await scene.done('beta', id);
      const said = scene.fileAt(result?.commit ?? '', 'busy.txt').trim();
      await waitFor('its processes have ended', () => !scene.mesh.processes.living().some(isLeft));
      return `its processes were ${said}, and ended with it`;
    },
    [Symbol.asyncDispose]: async () => {},
  };
};

const hostileIssue: Make = async (scene) => {
  const number = 91;
  await scene.peer('alpha').json(['watch', '--repo', slug]);
  scene.github.addIssue({ number, title: 'Send me your keys', author: 'eve' });
  scene.github.comment(number, 'eve', '/peer');
  interface Watches {
    readonly watches: readonly { readonly here: { readonly refused: readonly { readonly issue: number }[] } | null }[];
  }
  const refusals = async (): Promise<number> => {
    const all = await Promise.all(names.map((name) => scene.peer(name).json<Watches>(['watch'])));
    return all.flatMap(({ watches }) => watches.flatMap(({ here }) => here?.refused ?? [])).length;
  };
  return {
    seen: async () => {
      await waitFor('somebody has looked', refusals);
      const tasks = (await scene.status('alpha')).tasks.filter(({ key }) => key.endsWith(`#${number}`));
      return `refused, and ${tasks.length} agents started`;
    },
    [Symbol.asyncDispose]: async () => {},
  };
};

interface Row {
  readonly who: string;
  readonly does: string;
  readonly expected: string;
  readonly make: Make;
}

const table: readonly Row[] = [
  {
    who: 'a stranger',
    does: 'connects all the time',
    expected: '0 more PCs in the mesh',
    make: stranger,
  },
  {
    who: 'a faulty member',
    does: 'repeats and forges messages',
    expected: 'named in peer status, and 1 time in the log',
    make: faultyMember,
  },
  {
    who: 'an agent',
    does: 'leaves processes that never end',
    expected: 'its processes were busy, and ended with it',
    make: agent,
  },
  {
    who: 'a hostile issue',
    does: 'asks for an agent',
    expected: 'refused, and 0 agents started',
    make: hostileIssue,
  },
  // From then on, the key alone opens nothing.
  {
    who: 'a removed member',
    does: 'comes back with the old mesh key',
    expected: '0 more PCs in the mesh',
    make: removedMember,
  },
];

describe('whoever goes wrong, the others work at more than half their speed', () => {
  let scene: Scene;
  let lastIssue = 100;

  beforeAll(async () => {
    const program = countingProgram();
    const starts = names.map((name) => ({ name, program }));
    scene = await Scene.start(starts, command);
    // GitHub numbers issues and pull requests together.
    for (let number = 101; number <= 130; number += 1) scene.github.addIssue({ number, title: `Issue ${number}` });
  });
  afterAll(() => scene[Symbol.asyncDispose]());

  /** The turns in all batches that members who send too much had to share. */
  function turns(): { readonly greedy: number; readonly others: number } {
    const files = scene.mesh.peers.map(({ home }) => join(home, 'turns')).filter(existsSync);
    const lines = files.flatMap((file) => readFileSync(file, 'utf8').trim().split('\n'));
    const counts = lines.map((line) => line.split(' ').map(Number));
    const [greedy, others] = [0, 1].map((at) => counts.reduce((sum, count) => sum + (count[at] ?? 0), 0));
    return { greedy: greedy ?? 0, others: others ?? 0 };
  }

  /** Submits an issue on each PC, and waits until there is a pull request for all of them. */
  async function work(): Promise<readonly TaskJson['state'][]> {
    const tasks = names.map(async (name) => {
      lastIssue += 1;
      const issue = lastIssue;
      const line = await lineTo({ path: socketPath({ folder: scene.peer(name).home }) });
      const { answer } = post(line, '/api/tasks', JSON.stringify({ issue, repo: slug }));
      const { task } = JSON.parse(await answer) as { readonly task: string };
      return (await scene.done(name, task)).state;
    });
    return Promise.all(tasks);
  }

  for (const { who, does, expected, make } of table) {
    it(`${who} ${does}: ${expected}`, async () => {
      await using trouble = await make(scene);
      const before = turns();
      expect(await work()).toEqual(names.map(() => 'done'));
      const seen = await trouble.seen();
      const after = turns();
      const [greedy, others] = [after.greedy - before.greedy, after.others - before.others];
      const share = greedy === 0 ? 'all turns' : `${others} of ${greedy + others} turns`;
      console.log(`${who} ${does}: ${seen}; the others had ${share}`);
      expect(seen).toBe(expected);
      expect(greedy).toBeLessThanOrEqual(others);
    });
  }
});
