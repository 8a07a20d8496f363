import { mkdir, mkdtemp, realpath } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { cleanUp } from '../../base/files/remove.ts';
import { openTmpDir } from '../../sandbox/processes/environment.ts';
import type { AttemptPaths, Sandbox, SandboxFactory } from '../../sandbox/sandbox.ts';

/** The folders and the sandbox that a task would get, for a check of `peer doctor`. */
export interface ProbeAttempt extends AsyncDisposable {
  readonly sandbox: Sandbox;
  readonly paths: AttemptPaths;
  readonly isConfined: boolean;
  readonly agentDir: string;
  readonly sessionDir: string;
  readonly tmpDir: string;
}

export async function openProbeAttempt(sandboxes: SandboxFactory): Promise<ProbeAttempt> {
  const root = await realpath(await mkdtemp(join(tmpdir(), 'peer-doctor-')));
  const [clone, agentDir, sessionDir] = [join(root, 'attempt', 'clone'), join(root, 'agent'), join(root, 'session')];
  for (const path of [clone, agentDir, sessionDir]) await mkdir(path, { recursive: true });
  const paths: AttemptPaths = {
    clone,
    repositoryName: 'doctor',
    writableDirs: [agentDir, sessionDir],
    readableDirs: [],
    stateDir: join(root, 'sandbox'),
  };
  // What the sandbox cannot hide is in its own row.
  const sandbox = sandboxes.open(() => {});
  const isConfined = sandboxes.name !== null;
  const tmpDir = await openTmpDir(join(agentDir, 'tmp'), isConfined);
  return {
    sandbox,
    paths,
    isConfined,
    agentDir,
    sessionDir,
    tmpDir: tmpDir.path,
    [Symbol.asyncDispose]: async () => {
      await sandbox.close();
      await tmpDir.close();
      await cleanUp(root);
    },
  };
}
