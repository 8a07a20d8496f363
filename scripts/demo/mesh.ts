import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { cliPath } from '../../test/support/cli.ts';
import { type FakeGitHub, startFakeGitHub } from '../../test/support/fake-github/server.ts';
import { makeBareRepository } from '../../test/support/git/repository.ts';
import { Mesh } from '../../test/support/mesh.ts';
import { sampleFiles, sampleIssues } from './sample.ts';

const [owner, repository, token] = ['acme', 'widgets', 'demo-token'];
const specialties = ['backend', 'frontend', 'testing', 'devops', 'general'];
const agentPath = fileURLToPath(new URL('agent.ts', import.meta.url));

/** What the demo runs: five peers, which are not started yet, and a fake GitHub with the sample repository. */
export interface DemoMesh extends AsyncDisposable {
  readonly mesh: Mesh;
  readonly github: FakeGitHub;
  /** What a peer needs in its environment to use that GitHub. */
  readonly gitHubEnv: Readonly<Record<'GITHUB_API_URL' | 'GITHUB_SERVER_URL' | 'GITHUB_TOKEN', string>>;
  /** The name of the repository on GitHub, and its folder. */
  readonly slug: string;
  readonly bare: string;
}

/** `stepMs`: how long the agent takes for each of its two steps. */
export async function openDemoMesh(stepMs: number): Promise<DemoMesh> {
  const opened = new AsyncDisposableStack();
  try {
    return await openInto(opened, stepMs);
  } catch (error) {
    await opened[Symbol.asyncDispose]();
    throw error;
  }
}

/** A mesh without peers, and a fake GitHub with the sample repository. `opened` closes both. */
export async function openSampleForge(
  opened: AsyncDisposableStack,
): Promise<Omit<DemoMesh, typeof Symbol.asyncDispose>> {
  const mesh = opened.use(Mesh.empty());
  mkdirSync(join(mesh.folder, 'server', owner), { recursive: true });
  const bare = makeBareRepository(join(mesh.folder, 'server', owner, `${repository}.git`), sampleFiles);
  const github = opened.adopt(
    await startFakeGitHub({
      repositories: [{ owner, name: repository, gitDir: bare, issues: sampleIssues }],
      tokens: [token],
    }),
    // `close` would fail after an invalid request, and people try requests by hand.
    (started) => started.stop(),
  );
  const gitHubEnv = { GITHUB_API_URL: github.apiUrl, GITHUB_SERVER_URL: github.serverUrl, GITHUB_TOKEN: token };
  return { mesh, github, gitHubEnv, slug: `${owner}/${repository}`, bare };
}

async function openInto(opened: AsyncDisposableStack, stepMs: number): Promise<DemoMesh> {
  const forge = await openSampleForge(opened);
  const { mesh, gitHubEnv } = forge;
  const command = ['--executor', 'command', '--command', `"${process.execPath}" "${agentPath}" ${stepMs}`];
  for (const specialty of specialties) {
    mesh.add({ name: `${specialty}-pc`, args: ['--specialties', specialty, ...command] }, gitHubEnv);
  }
  return {
    ...forge,
    [Symbol.asyncDispose]: async () => {
      // Otherwise, closing the mesh would fail if a person has typed the token in a command of their own.
      await mesh.end().finally(() => opened[Symbol.asyncDispose]());
    },
  };
}

/** A folder with a `peer` command like the one that `npm install -g` makes. */
export function peerCommand({ mesh }: DemoMesh): string {
  const folder = join(mesh.folder, 'bin');
  mkdirSync(folder);
  writeFileSync(join(folder, 'peer'), `#!/bin/sh\nexec "${process.execPath}" "${cliPath}" "$@"\n`, { mode: 0o755 });
  return folder;
}
