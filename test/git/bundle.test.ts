// @module-tag slow

import { execFileSync, spawn } from 'node:child_process';
import { randomBytes, randomUUID } from 'node:crypto';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { packCheckpoint, unpackCheckpoint } from '../../src/git/commit/bundle.ts';
import { commitFolder } from '../../src/git/commit/commit-folder.ts';
import { Mirrors } from '../../src/git/remote/mirror.ts';
import type { Workspace } from '../../src/git/workspace/workspace.ts';
import type { PackedWork } from '../../src/git/workspace/workspace-context.ts';
import { Limits } from '../../src/protocol/values/limits.ts';
import { ProcessTree } from '../../src/sandbox/processes/process-tree.ts';
import { ProcessTagVariable } from '../../src/sandbox/processes/processes.ts';
import { whileSuspended } from '../../src/sandbox/processes/suspend.ts';
import { makeRepository, person, personPushes, useFolder } from '../agents/support.ts';
import { waitFor } from '../support/wait.ts';
import { agent as agentIn, committed, requestFor, show, signal, workspacesIn } from './support.ts';

const folder = useFolder();
let origin = '';
let workspace: Workspace;
let sessionDir = '';

/** Another PC's mirror of the repository. */
const elsewhere = async (): Promise<string> => {
  const mirrors = new Mirrors(join(folder.path, 'elsewhere'));
  return (await mirrors.refresh({ url: origin, authorization: null }, null, signal)).dir;
};
type WhileStill = <T>(read: () => Promise<T>) => Promise<T>;
const pack = async (whileSuspended: WhileStill = (read) => read()): Promise<PackedWork> => {
  const progress = await workspace.packWork(
    { hasSession: true, commit: null, isFinished: false, whileSuspended },
    signal,
  );
  if (progress === null) throw new Error('nothing was packed');
  return progress;
};
const unpack = async (progress: Pick<PackedWork, 'file' | 'commit'>, to = 'restored') => {
  const scratch = join(folder.path, `${to}-scratch`);
  mkdirSync(scratch);
  const gitDir = join(folder.path, `${to}.git`);
  const session = join(folder.path, `${to}-session`);
  const { file, commit } = progress;
  const mirrorDir = await elsewhere();
  const base = workspace.base.commit;
  await unpackCheckpoint({ file, gitDir, mirrorDir, base, commit, sessionDir: session, scratch, signal });
  return { gitDir, session };
};
const agent = (script: string): string => agentIn(workspace, script);

beforeEach(async () => {
  origin = makeRepository(folder.path);
  workspace = await workspacesIn(join(folder.path, 'home')).open(requestFor(origin));
  sessionDir = workspace.sessionDir;
});

describe('a checkpoint', () => {
  test('has the work and the session of the same moment', async () => {
    const [work, session] = [join(workspace.clone, 'n'), join(sessionDir, 'n')];
    // Like an agent: it writes the file first, and then notes that in its session.
    const loop = `i=0; while :; do i=$((i+1)); echo $i > ${work}.next; mv ${work}.next ${work}; echo $i > ${session}; done`;
    const mark = `bundle.${randomUUID()}`;
    const tree = new ProcessTree(mark);
    spawn('/bin/sh', ['-c', loop], { stdio: 'ignore', env: { PATH: process.env.PATH, [ProcessTagVariable]: mark } });
    try {
      await waitFor('it works', () => existsSync(session));
      for (const to of ['first', 'second', 'third']) {
        const { gitDir, session: restored } = await unpack(await pack((read) => whileSuspended(tree, read)), to);
        const done = Number(person(gitDir, 'show', 'refs/mesh/work:n'));
        const told = Number(readFileSync(join(restored, 'n'), 'utf8') || done);
        // The next file may be written already, and not yet noted.
        expect([done, done - 1]).toContain(told);
      }
    } finally {
      await tree.kill();
    }
  });

  test('brings the work and the session to another PC', async () => {
    agent('echo b > b.txt; git commit -qam early --allow-empty; echo c > c.txt');
    mkdirSync(join(sessionDir, 'projects/x'), { recursive: true });
    writeFileSync(join(sessionDir, 'projects/x/1.jsonl'), '{"turn":1}\n');
    writeFileSync(join(sessionDir, '.gitignore'), '*\n');
    const progress = await pack();
    const { gitDir, session } = await unpack(progress);
    expect(person(gitDir, 'show', `${progress.commit}:c.txt`)).toBe('c');
    expect(person(gitDir, 'log', '-1', '--format=%(trailers:key=Mesh-Attempt,valueonly)', progress.commit)).toBe('1');
    expect(readFileSync(join(session, 'projects/x/1.jsonl'), 'utf8')).toBe('{"turn":1}\n');
    expect(existsSync(join(session, '.gitignore'))).toBe(true);
  });

  test('saves a session before any file has changed', async () => {
    writeFileSync(join(sessionDir, 'history.json'), '[]');
    const progress = await pack();
    expect(progress).toMatchObject({ commit: workspace.base.commit, hasSession: true });
    const { session } = await unpack(progress);
    expect(readFileSync(join(session, 'history.json'), 'utf8')).toBe('[]');
  });

  test('is not made if there is nothing to save', async () => {
    expect(
      await workspace.packWork(
        { hasSession: true, commit: null, isFinished: false, whileSuspended: (read) => read() },
        signal,
      ),
    ).toBeNull();
  });

  test('has the same content until something changes', async () => {
    agent('echo b > b.txt');
    const [first, same] = [await pack(), await pack()];
    expect(same.content).toBe(first.content);
    writeFileSync(join(sessionDir, 'history.json'), '[1]');
    expect((await pack()).content).not.toBe(first.content);
  });

  test('has the exact bytes of the session’s files, and neither its links nor its repositories', async () => {
    writeFileSync(join(sessionDir, '.gitattributes'), '* text eol=crlf\n');
    writeFileSync(join(sessionDir, 'mixed.txt'), 'one\r\ntwo\n');
    symlinkSync('/etc', join(sessionDir, 'projects'));
    execFileSync('git', ['init', '--quiet', join(sessionDir, 'repository')]);
    person(join(sessionDir, 'repository'), 'commit', '--quiet', '--allow-empty', '-m', 'inner');
    const { session } = await unpack(await pack());
    expect(readFileSync(join(session, 'mixed.txt'), 'utf8')).toBe('one\r\ntwo\n');
    expect(readdirSync(session).sort()).toEqual(['.gitattributes', 'mixed.txt']);
  });

  test('keeps odd names, modes and large files of the session, and leaves out names that git would refuse', async () => {
    const kept = ['"quoted\\', 'empty', 'large', 'line\nbreak', 'run.sh', 'ü ü'];
    for (const name of [...kept, '.GIT', 'git~1', '.g\u200cit']) writeFileSync(join(sessionDir, name), '');
    const large = randomBytes(2_500_000);
    writeFileSync(join(sessionDir, 'large'), large);
    chmodSync(join(sessionDir, 'run.sh'), 0o700);
    const { session } = await unpack(await pack());
    expect(readdirSync(session).sort()).toEqual(kept);
    expect(readFileSync(join(session, 'large')).equals(large)).toBe(true);
    expect(['run.sh', 'empty'].map((name) => statSync(join(session, name)).mode & 0o100)).toEqual([0o100, 0]);
  });

  test('leaves the session out if it would be too large', async () => {
    agent('echo b > b.txt');
    writeFileSync(join(sessionDir, 'noise'), randomBytes(200_000));
    const commit = await committed(workspace);
    const scratch = join(folder.path, 'scratch');
    mkdirSync(scratch);
    const file = join(scratch, 'bundle');
    const [{ gitDir }, { base }] = [workspace.commits.find({ commit }), workspace];
    const session = await commitFolder({ gitDir, base: base.commit, folder: sessionDir, scratch, signal });
    const request = { gitDir, base: base.commit, commit, sessionCommit: session, file, signal };
    const whole = await packCheckpoint({ ...request, maxBytes: 1_000_000 });
    expect(whole).toMatchObject({ hasSession: true, sizeWithSessionBytes: null });
    const packed = await packCheckpoint({ ...request, maxBytes: 100_000 });
    expect(packed).toMatchObject({ hasSession: false, content: whole?.content });
    expect(packed?.sizeWithSessionBytes).toBeGreaterThan(200_000);
    const { gitDir: restored, session: restoredSession } = await unpack({ file, commit });
    expect(person(restored, 'show', `${commit}:b.txt`)).toBe('b');
    expect(existsSync(join(restoredSession, 'noise'))).toBe(false);
  });

  test('leaves out an output folder that no checkpoint could hold, without copying it', async () => {
    using _ = vi.spyOn(Limits, 'finishedCheckpoint', 'get').mockReturnValue(1024 ** 2);
    const scratch = mkdtempSync(join(folder.path, 'scratch-'));
    const request = { gitDir: join(folder.path, 'saved.git'), base: workspace.base.commit, scratch, signal };
    const commitOutput = (bytes: number) => {
      writeFileSync(join(workspace.outputDir, 'server.log'), Buffer.alloc(bytes));
      return commitFolder({ ...request, folder: workspace.outputDir });
    };
    expect([await commitOutput(1024 ** 2 + 1), await commitOutput(10)]).toEqual([null, expect.any(String)]);
    expect(readdirSync(scratch)).toEqual([]);
  });

  test('is not made if the work alone is too large, unless it is finished', async () => {
    // The real limit is so high that git would need ten seconds to reach it.
    using _ = vi.spyOn(Limits, 'checkpoint', 'get').mockReturnValue(1024 ** 2);
    const large = 1.5 * 1024 ** 2;
    writeFileSync(join(workspace.clone, 'large.bin'), randomBytes(large));
    const saving = {
      hasSession: false,
      commit: null,
      whileSuspended: <T>(read: () => Promise<T>): Promise<T> => read(),
    };
    const error = { code: 'too-large', message: 'the work has 2 MiB, and at most 1 MiB can be saved' };
    await expect(workspace.packWork({ ...saving, isFinished: false }, signal)).rejects.toMatchObject(error);
    const packed = await workspace.packWork({ ...saving, isFinished: true }, signal);
    expect(statSync(packed?.file ?? '').size).toBeGreaterThan(large);
  });

  test('leaves nothing behind once it is discarded', async () => {
    agent('echo b > b.txt');
    const progress = await pack();
    await progress.discard();
    expect(existsSync(progress.file)).toBe(false);
  });
});

describe('an attempt that continues from a checkpoint', () => {
  const goOn = async (progress: PackedWork): Promise<Workspace> => {
    const saved = { file: progress.file, base: workspace.base.commit, commit: progress.commit, hasSession: true };
    return workspacesIn(join(folder.path, 'other-home')).open(requestFor(origin, { attempt: 2, savedWork: saved }));
  };

  test('finds the work and the session, and what it adds is published with what was there', async () => {
    agent('echo b > b.txt');
    writeFileSync(join(sessionDir, 'history.json'), '[1]');
    const progress = await pack();
    const next = await goOn(progress);
    expect(next.atStart.restoredWork?.content).toBe(progress.content);
    expect(readFileSync(join(next.cwd, 'b.txt'), 'utf8')).toBe('b\n');
    expect(readFileSync(join(next.sessionDir, 'history.json'), 'utf8')).toBe('[1]');
    writeFileSync(join(next.cwd, 'c.txt'), 'c\n');
    const commit = await committed(next);
    expect(show(next, 'diff', '--name-only', workspace.base.commit, commit).split('\n')).toEqual(['b.txt', 'c.txt']);
    expect(show(next, 'log', '-1', '--format=%(trailers:key=Mesh-Attempt,valueonly)', commit)).toBe('2');
  });

  test('starts from the same base, even if the branch has moved since', async () => {
    agent('echo b > b.txt');
    const progress = await pack();
    personPushes(folder.path);
    const next = await goOn(progress);
    expect(next.base.commit).toBe(workspace.base.commit);
    expect(await next.commits.takeSnapshot(signal)).toMatchObject({ type: 'commit' });
  });
});

describe('a damaged checkpoint', () => {
  test('that lacks the commit it names is refused', async () => {
    agent('echo b > b.txt');
    const progress = await pack();
    const other = 'f'.repeat(40) as PackedWork['commit'];
    await expect(unpack({ ...progress, commit: other })).rejects.toMatchObject({ code: 'bad-checkpoint' });
  });

  test('that is truncated is refused', async () => {
    agent('echo b > b.txt');
    const progress = await pack();
    writeFileSync(progress.file, readFileSync(progress.file).subarray(0, -20));
    await expect(unpack(progress)).rejects.toMatchObject({ code: 'bad-checkpoint' });
  });

  test('whose base this PC does not have is refused', async () => {
    agent('echo b > b.txt');
    const progress = await pack();
    const gitDir = join(folder.path, 'strange.git');
    const other = makeRepository(join(folder.path, 'home'), { 'z.txt': 'z\n' });
    const mirrorDir = other;
    const scratch = join(folder.path, 's');
    mkdirSync(scratch);
    const base = workspace.base.commit;
    const request = { ...progress, gitDir, mirrorDir, base, sessionDir: scratch, scratch, signal };
    await expect(unpackCheckpoint(request)).rejects.toMatchObject({ code: 'bad-checkpoint' });
  });
});

test('a checkpoint can be made although the clone’s index is damaged', async () => {
  agent('echo b > b.txt; echo rubbish > .git/index');
  expect((await pack()).commit).not.toBe(workspace.base.commit);
});
