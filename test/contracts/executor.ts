import { randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type {
  Executor,
  ExecutorContext,
  ExecutorEvent,
  ExecutorOutcome,
  NoteChannel,
  RunLimits,
} from '../../src/agents/executors/executor.ts';
import { defaultSpecialist, type Specialist } from '../../src/agents/specialists/specialist.ts';
import { withToolchain } from '../../src/project/run/tools/toolchain.ts';
import { withTestShell } from '../../src/project/run/variables.ts';
import type { Draft } from '../../src/protocol/task/draft.ts';
import type { TaskSource } from '../../src/protocol/task/source.ts';
import { openTmpDir } from '../../src/sandbox/processes/environment.ts';
import type { OutputTransport } from '../../src/sandbox/processes/output/transport.ts';
import { sendSignal } from '../../src/sandbox/processes/processes.ts';
import { findProcessTree } from '../../src/sandbox/processes/supervised.ts';
import { noSandbox } from '../../src/sandbox/sandbox.ts';
import { alive, taskFor, useFolder } from '../agents/support.ts';
import { bytesIn } from '../support/system/folder-size.ts';
import { inVirtualTime } from '../support/virtual-time.ts';
import { waitFor } from '../support/wait.ts';

/** What the agent of a test does. */
export type Behaviour =
  /** Writes `b.txt`, says `all done`, and ends. */
  | 'finishes'
  /** Ends without having done the work. */
  | 'fails'
  /** Prints something now and then, forever. */
  | 'goesOnForEver'
  /** Writes `b.txt`, and then prints nothing more. */
  | 'fallsSilent'
  /** Writes `up.txt` from a process that has started its own session and keeps running. */
  | 'startsAnother'
  /** Runs the command `usesTestShell`, and ends. */
  | 'usesTools'
  /** Writes `first.txt`, then `begun.txt`, and keeps running. When it is resumed, it writes `second.txt` and ends. */
  | 'isInterrupted';

/** An executor under test, with everything that it needs. */
export interface ExecutorWorld {
  /** An executor whose agent behaves like this. */
  executor(behaviour: Behaviour): Executor;
  close(): Promise<void>;
}

export interface Bench {
  /** The agent's working folder. */
  readonly cwd: string;
  readonly sessionDir: string;
  readonly mark: string;
  /** The tasks of this test have it, once a person has handed a conversation over. */
  handoverModel: Draft['handoverModel'];
  readonly events: readonly ExecutorEvent[];
  readonly abort: AbortController;
  run(executor: Executor, changes?: Changes): Promise<ExecutorOutcome>;
  /** The content of a file in the working folder, or null if there is none. */
  read(name: string): string | null;
  progress(): readonly string[];
  last<T extends ExecutorEvent['type']>(type: T): Extract<ExecutorEvent, { type: T }> | undefined;
}

export interface Changes {
  readonly prompt?: string;
  readonly standingRules?: string;
  readonly followUp?: string | null;
  readonly limits?: Partial<RunLimits>;
  readonly specialist?: Partial<Specialist>;
  readonly confine?: ExecutorContext['confine'];
  readonly toSandboxPath?: ExecutorContext['toSandboxPath'];
  readonly outputTransport?: OutputTransport;
  readonly isInPlace?: boolean;
  readonly cwd?: string;
  readonly source?: TaskSource;
  /** The model that the task itself asks for. */
  readonly model?: string;
  readonly words?: NoteChannel;
  readonly personal?: ExecutorContext['personal'];
}

/** Creates the folders of an attempt for each test, and records the events of its executor. */
export function useBench(): Bench {
  const folder = useFolder();
  let events: ExecutorEvent[] = [];
  let mark = '';
  let abort = new AbortController();
  const path = (name: string): string => join(folder.path, name);
  let shortTmpDir = '';
  beforeEach(async () => {
    for (const name of ['clone', 'agent', 'session']) mkdirSync(path(name));
    const tmpDir = await openTmpDir(path('tmp'), false);
    shortTmpDir = tmpDir.path;
    events = [];
    mark = `contract.${randomUUID()}`;
    abort = new AbortController();
    return tmpDir.close;
  });
  // No process may outlive its test.
  afterEach(() => killAll(mark));
  const contextFor = ({
    prompt,
    followUp,
    limits,
    specialist,
    confine,
    toSandboxPath = (hostPath) => hostPath,
    outputTransport,
    isInPlace = false,
    cwd,
    source,
    model,
    words,
    personal,
    standingRules,
  }: Changes): ExecutorContext => ({
    ...(standingRules && { standingRules }),
    ...(words && { noteChannel: words }),
    ...(personal && { personal }),
    task: taskFor('/r', {
      ...(source && { source }),
      ...(model && { model }),
      ...(bench.handoverModel && { handoverModel: bench.handoverModel }),
    }),
    attempt: 1,
    specialist: { ...defaultSpecialist, ...specialist },
    prompt: prompt ?? 'Please add b.txt.',
    followUp: followUp ?? null,
    limits: { wallMs: 3_600_000, idleMs: 600_000, turns: 50, costUsd: null, billedUsd: 5, ...limits },
    confine: confine ?? (async (command) => ({ ...command, ...(outputTransport && { outputTransport }) })),
    isConfined: confine !== undefined,
    isInPlace,
    clone: cwd === undefined || cwd.startsWith(`${path('clone')}/`) ? path('clone') : cwd,
    cwd: cwd ?? path('clone'),
    sandboxCwd: toSandboxPath(cwd ?? path('clone')),
    toSandboxPath,
    folder: path('agent'),
    privateFolder: join(path('agent'), '../private'),
    tmpDir: confine === undefined ? shortTmpDir : path('agent'),
    sessionDir: path('session'),
    processTag: mark,
    signal: abort.signal,
  });
  beforeEach(() => {
    bench.handoverModel = undefined;
  });
  const bench: Bench = {
    handoverModel: undefined,
    get cwd() {
      return path('clone');
    },
    get sessionDir() {
      return path('session');
    },
    get mark() {
      return mark;
    },
    get events() {
      return events;
    },
    get abort() {
      return abort;
    },
    run: (executor, changes = {}) => executor.run(contextFor(changes), (event) => events.push(event)),
    read: (name) => (existsSync(join(path('clone'), name)) ? readFileSync(join(path('clone'), name), 'utf8') : null),
    progress: () => events.flatMap((event) => (event.type === 'progress' ? [event.text] : [])),
    last: <T extends ExecutorEvent['type']>(type: T) =>
      events.findLast((event): event is Extract<ExecutorEvent, { type: T }> => event.type === type),
  };
  return bench;
}

/** Like `kill -9` for every process that carries the mark. */
export function killAll(mark: string): void {
  for (const pid of findProcessTree(mark).scan()) sendSignal(pid, 'SIGKILL');
}

export const usesTestShell = 'echo "$(ruby) $(python3) $VIRTUAL_ENV" > used.txt';

/** Runs an agent that `usesTestShell`, with a tool from the peer and a virtualenv, and checks what it has found. */
export async function runInTestShell(bench: Bench, executor: Executor): Promise<void> {
  const [tools, venv] = [join(bench.cwd, '../tools'), join(bench.cwd, '.venv')];
  for (const [folder, name] of [
    [tools, 'ruby'],
    [join(venv, 'bin'), 'python3'],
  ] as const) {
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, name), `#!/bin/sh\necho our-${name}`, { mode: 0o755 });
  }
  const shell = { variables: { VIRTUAL_ENV: venv }, serviceNames: [], pathDirs: [join(venv, 'bin')] };
  const sandbox = withToolchain(await withTestShell(noSandbox, shell, join(tools, 'env.sh')), {
    binFolders: [tools],
    variables: {},
    readablePaths: [],
  });
  const paths = { clone: bench.cwd, repositoryName: 'clone', writableDirs: [], readableDirs: [], stateDir: tools };
  const outcome = await bench.run(executor, {
    confine: (command, needs) => sandbox.confine(command, needs, paths),
    isInPlace: true,
  });
  expect(outcome).toMatchObject({ type: 'finished' });
  expect(bench.read('used.txt')).toBe(`our-ruby our-python3 ${venv}\n`);
}

/** What every executor must do, whatever its agent is. */
export function executorContract(name: string, make: () => Promise<ExecutorWorld>): void {
  describe(`the executor contract: ${name}`, () => {
    const bench = useBench();
    let world: ExecutorWorld;
    beforeEach(async () => {
      world = await make();
    });
    afterEach(() => world.close());

    test('does the work, reports a summary, and leaves no process running', async () => {
      const outcome = await bench.run(world.executor('finishes'));
      expect(outcome).toMatchObject({ type: 'finished', summary: expect.stringContaining('all done') });
      expect(bench.read('b.txt')).toBe('b\n');
      expect(bench.progress().length).toBeGreaterThan(0);
      expect(bench.events.filter(({ type }) => type === 'output').length).toBeGreaterThan(0);
      expect(alive(bench.mark)).toBe(0);
    });

    test('gives its commands the tools and the virtualenv of the tests', () =>
      runInTestShell(bench, world.executor('usesTools')));

    test('reports the reason if the agent fails', async () => {
      const outcome = await bench.run(world.executor('fails'));
      expect(outcome).toMatchObject({ type: 'failed', reason: expect.stringMatching(/\S+ \S+/) });
      expect(alive(bench.mark)).toBe(0);
    });

    test('stops the agent at the time limit', async () => {
      const outcome = await inVirtualTime(async (pass) => {
        const run = bench.run(world.executor('goesOnForEver'), { limits: { wallMs: 60_000, turns: 10_000 } });
        await waitFor('it works', () => bench.last('output') !== undefined);
        pass(60_000);
        return run;
      });
      expect(outcome).toMatchObject({ type: 'failed', reason: expect.stringMatching(/after 60 s.*time limit/) });
      expect(alive(bench.mark)).toBe(0);
    });

    test('stops an agent that prints nothing for too long, and keeps its work', async () => {
      const outcome = await inVirtualTime(async (pass) => {
        const run = bench.run(world.executor('fallsSilent'), { limits: { idleMs: 60_000 } });
        await waitFor('its work', () => bench.read('b.txt') === 'b\n', bench.progress);
        // Each write to the session resets the idle timer, up to a second later.
        let sessionBytes: number;
        do {
          sessionBytes = bytesIn(bench.sessionDir);
          pass(62_000);
        } while (bytesIn(bench.sessionDir) !== sessionBytes);
        return run;
      });
      expect(outcome).toMatchObject({ type: 'failed', reason: expect.stringContaining('after 60 s without output') });
      expect(bench.read('b.txt')).toBe('b\n');
      expect(alive(bench.mark)).toBe(0);
    });

    test('ends all processes of the agent when it is aborted', async () => {
      const outcome = bench.run(world.executor('startsAnother'));
      await waitFor('the other process', () => bench.read('up.txt') !== null, bench.progress);
      await waitFor('the peer to know of it', () => alive(bench.mark) > 0);
      bench.abort.abort();
      expect(await outcome).toEqual({ type: 'interrupted' });
      expect(alive(bench.mark)).toBe(0);
    });

    test('starts nothing if it was aborted before', async () => {
      bench.abort.abort();
      expect(await bench.run(world.executor('finishes'))).toEqual({ type: 'interrupted' });
      expect(readdirSync(bench.cwd)).toEqual([]);
      expect(alive(bench.mark)).toBe(0);
    });

    test('resumes the session after all its processes were killed', async () => {
      const executor = world.executor('isInterrupted');
      const first = bench.run(executor);
      await waitFor('its second step', () => bench.read('begun.txt') !== null, bench.progress);
      killAll(bench.mark);
      expect((await first).type).toBe('failed');
      expect(bench.read('second.txt')).toBeNull();
      const second = await bench.run(executor, { followUp: 'You were interrupted. Go on.' });
      expect(second).toMatchObject({ type: 'finished' });
      expect(bench.read('first.txt')).toBe('1\n');
      expect(bench.read('second.txt')).toBe('2\n');
      expect(readdirSync(bench.sessionDir).length).toBeGreaterThan(0);
    });
  });
}
