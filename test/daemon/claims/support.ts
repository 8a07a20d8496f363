import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { ClaimClient, type ClaimClientOptions } from '../../../src/daemon/claims/claim-client.ts';
import { createForgeResolver } from '../../../src/forge/open.ts';
import type { Claim } from '../../../src/protocol/coordination/claim.ts';
import { signTask } from '../../../src/protocol/record.ts';
import { cancel, initialState } from '../../../src/protocol/state.ts';
import type { Repository } from '../../../src/protocol/task/repository.ts';
import { type CommitId, wallMs } from '../../../src/protocol/values/ids.ts';
import { body, messages } from '../../protocol/samples.ts';
import { startFakeGitHub } from '../../support/fake-github/server.ts';
import { git, makeBareRepository } from '../../support/git/repository.ts';

export const { name, holder } = messages.claim;
export const task = signTask(body, () => new Uint8Array(64));
export const summary = {
  ...messages.summary.summary,
  task: task.id,
  state: cancel(initialState, 'stopped', null, wallMs(1)),
};
const claim: Claim = { holder, ends: [{ record: task.signed, summary }] };
export const openTask = {
  record: task.signed,
  summary: { ...summary, state: initialState },
  notes: [{ key: 'one', by: null, at: wallMs(1), text: 'Use cents.' }],
};
export const claimWithOpenTask: Claim = { ...claim, open: [openTask] };
const meshKey = randomBytes(32);

export async function startServer() {
  const folder = mkdtempSync(join(tmpdir(), 'claims-'));
  const bare = makeBareRepository(join(folder, 'widgets.git'), { 'a.txt': 'a\n' });
  const github = await startFakeGitHub({
    repositories: [{ owner: 'acme', name: 'widgets', gitDir: bare, issues: [] }],
    tokens: ['token'],
  });
  onTestFinished(async () => {
    await github[Symbol.asyncDispose]();
    rmSync(folder, { recursive: true, force: true });
  });
  const env = { GITHUB_API_URL: github.apiUrl, GITHUB_SERVER_URL: github.serverUrl, GITHUB_TOKEN: 'token' };
  const forgeFor = await createForgeResolver(env, folder);
  const connect = (
    options: Partial<ClaimClientOptions> = {},
    repository: Repository = { type: 'github', owner: 'acme', name: 'widgets' },
    Client = ClaimClient,
  ) => {
    const client = new Client({
      forgeFor,
      meshSecret: 'ours',
      meshKey: () => meshKey,
      verify: () => true,
      scratchDir: folder,
      log: () => {},
      ...options,
    });
    return {
      write: (expected: CommitId | null, next: Claim | null = claim) =>
        client.send(repository, { type: 'write', name, expected, claim: next }),
      read: async (knownCommits: readonly CommitId[] = []) => {
        const response = await client.send(repository, { type: 'read', knownCommits });
        return response.type === 'read' ? response.refs : expect.unreachable(response.type);
      },
    };
  };
  const stored = () =>
    git(bare, 'for-each-ref', '--format=%(objectname) %(refname)', 'refs/issue-mesh').split(' ') as [CommitId, string];
  return { folder, bare, github, connect, stored };
}
