import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { parse } from 'yaml';
import { blocksOf, root } from '../docs/markdown.ts';
import { type FakeGitHub, startFakeGitHub } from '../support/fake-github/server.ts';
import { git, makeBareRepository } from '../support/git/repository.ts';
import type { StatusJson, TaskJson } from '../support/mesh.ts';
import { waitFor } from '../support/wait.ts';

/**
 * Builds the image and runs compose.yaml with podman, against a fake GitHub. It takes minutes, and needs the base image
 * or a registry. Settings of podman and buildah come from the environment.
 */
const run = promisify(execFile);
const reason = await whyNot();
if (reason !== null) console.log(`containers are not tested: ${reason}`);

const token = 'a-token';
/** The first attempt never ends, so its container must be stopped. */
const agent = `grep -Eq '"attempt": ?1,' "$PEER_TASK_FILE" && exec sleep 3600; sed -i s/helo/hello/ greeting.txt`;
const folder = mkdtempSync(join(tmpdir(), 'im-'));
const services = ['backend', 'frontend', 'testing', 'devops', 'general'];
const containers = [...services.map((name) => `${name}_1`), 'backend_2'];
let github: FakeGitHub;
let entrance: Server;
let bare = '';

async function whyNot(): Promise<string | null> {
  const image = 'node:26-bookworm-slim';
  try {
    await run('podman-compose', ['--version']);
    await run('podman', ['image', 'exists', image]).catch(() => run('podman', ['pull', '--quiet', image]));
    return null;
  } catch (error) {
    return `podman, podman-compose and the image ${image} are needed (${(error as Error).message.trim().split('\n').at(-1)})`;
  }
}

const podman = async (...args: readonly string[]): Promise<string> => (await run('podman', args)).stdout.trim();
const compose = (...args: readonly string[]) => run('podman-compose', args, { cwd: folder });
/** podman-compose names a project after its folder. */
const container = (name: string): string => `${basename(folder).toLowerCase()}_${name}`;
const ask = async <T>(name: string, ...args: readonly string[]): Promise<T> =>
  JSON.parse(await podman('exec', container(name), 'peer', ...args, '--json')) as T;

/** With an agent that costs nothing, and as `docker compose up --scale backend=2` starts it. */
function changed(text: string): object {
  const file = parse(text, { merge: true }) as { readonly services: Record<string, { readonly command: string[] }> };
  // Compose replaces variables in a command.
  const more = ['--command', agent.replaceAll('$', '$$$$')];
  const changes = Object.entries(file.services).map(([name, { command, ...service }]) => {
    const deploy = { replicas: name === 'backend' ? 2 : 1 };
    return [name, { ...service, build: undefined, command: [...command, ...more], deploy }];
  });
  return { ...file, services: Object.fromEntries(changes) };
}

/** The containers reach the servers of this process at the address of their host. */
async function openTo(origin: string): Promise<string> {
  const { hostname, port } = new URL(origin);
  entrance = createServer((socket) => {
    const server = connect(Number(port), hostname);
    socket.pipe(server).pipe(socket);
    socket.on('error', () => server.destroy()).on('close', () => server.destroy());
    server.on('error', () => socket.destroy()).on('close', () => socket.destroy());
  });
  await once(entrance.listen(0, '0.0.0.0'), 'listening');
  return `http://host.containers.internal:${(entrance.address() as AddressInfo).port}`;
}

const areLinked = async (count: number): Promise<StatusJson | false> => {
  const status = await ask<StatusJson>('general_1', 'status').catch(() => null);
  return status?.peers.filter(({ lastSeenMs }) => lastSeenMs === 0).length === count && status;
};

const withAttempt = (task: TaskJson): TaskJson | null => (task.attempts.length > 0 ? task : null);

/** Submits an issue from the host, with the commands that docs/guides/containers.md shows. Returns the task's id. */
async function submitOverHttp(issue: number): Promise<string> {
  // Its container may be the one that was ended last.
  const isUp = async () => (await fetch('http://localhost:8001/health').catch(() => null))?.ok;
  await waitFor('the HTTP API answers', isUp);
  const blocks = blocksOf(readFileSync(join(root, 'docs', 'guides', 'containers.md'), 'utf8'));
  const commands = blocks.find(({ text }) => text.includes('/api/tasks'))?.text ?? '';
  const { stdout } = await run('sh', ['-euc', commands.replace('"issue": 7', `"issue": ${issue}`)], { cwd: folder });
  return (JSON.parse(stdout) as { readonly task: string }).task;
}

/** Ends the container in which an agent works on the issue, and waits until another one has finished the work. */
async function outcomesAfter(how: 'kill' | 'stop', issue: number): Promise<readonly (string | null)[]> {
  const id = await submitOverHttp(issue);
  const task = (): Promise<TaskJson> => ask('general_1', 'task', id);
  const { worker } = await waitFor('an agent runs', async () => withAttempt(await task()), task);
  const peerOf = async (one: string): Promise<string | null> => (await ask<StatusJson>(one, 'status')).peer;
  const ids = await Promise.all(containers.map(peerOf));
  const ending = containers[ids.indexOf(worker)] ?? '';
  const observer = containers.find((one) => one !== ending) ?? '';
  await podman(how, container(ending));
  // The issue has a task already, which is followed to its end.
  const submit = ['submit', String(issue), '--repo', 'acme/widgets', '--follow', '--json'];
  const followed = await podman('exec', container(observer), 'peer', ...submit);
  await podman('start', container(ending));
  const { attempts } = JSON.parse(followed.split('\n').at(-1) ?? '') as TaskJson;
  return attempts.map(({ outcome }) => outcome);
}

beforeAll(async () => {
  if (reason !== null) return;
  // Without this format, podman ignores HEALTHCHECK.
  await run('podman', ['build', '--format', 'docker', '--tag', 'issue-mesh', root], { maxBuffer: 2 ** 26 });
  mkdirSync(join(folder, 'server', 'acme'), { recursive: true });
  bare = makeBareRepository(join(folder, 'server', 'acme', 'widgets.git'), { 'greeting.txt': 'helo\n' });
  const issues = [7, 8].map((number) => ({ number, title: 'Fix the greeting', body: 'It says helo.', labels: [] }));
  github = await startFakeGitHub({
    repositories: [{ owner: 'acme', name: 'widgets', gitDir: bare, issues }],
    tokens: [token],
  });
  const server = await openTo(github.serverUrl);
  const settings = {
    PEER_MESH_KEY: randomBytes(32).toString('hex'),
    PEER_API_TOKEN: randomBytes(32).toString('hex'),
    GITHUB_TOKEN: token,
    GITHUB_SERVER_URL: server,
    GITHUB_API_URL: server + new URL(github.apiUrl).pathname,
  };
  writeFileSync(
    join(folder, '.env'),
    Object.entries(settings)
      .map((pair) => `${pair.join('=')}\n`)
      .join(''),
  );
  writeFileSync(
    join(folder, 'compose.yaml'),
    JSON.stringify(changed(readFileSync(join(root, 'compose.yaml'), 'utf8'))),
  );
});

afterAll(async () => {
  if (reason === null) {
    await compose('down', '--volumes');
    entrance.close();
    await github[Symbol.asyncDispose]();
  }
  rmSync(folder, { recursive: true, force: true });
});

it.skipIf(reason !== null)(
  'five peers and a scaled one meet, survive the loss of a container, and keep their state',
  async () => {
    await compose('up', '--detach');
    const { peers } = await waitFor('all have met', () => areLinked(6));
    expect(peers.map(({ name }) => name).toSorted()).toEqual([...services, 'backend-2'].toSorted());
    expect(peers).toEqual(peers.map(() => expect.objectContaining({ sandbox: 'bubblewrap' })));
    await podman('healthcheck', 'run', container('general_1'));

    expect(await outcomesAfter('kill', 7)).toEqual(['lapsed', 'done']);
    // Within 10 s, after which a container is killed.
    expect(await outcomesAfter('stop', 8)).toEqual(['drained', 'done']);
    expect(github.pulls()).toHaveLength(2);
    expect(git(bare, 'show', 'peer/issue-8:greeting.txt')).toBe('hello');

    await compose('down');
    await compose('up', '--detach');
    const after = await waitFor('all have met again', () => areLinked(6));
    expect(after.peers.map(({ peer }) => peer).toSorted()).toEqual(peers.map(({ peer }) => peer).toSorted());
    expect(after.tasks.map(({ state }) => state)).toEqual(['done', 'done']);
  },
);
