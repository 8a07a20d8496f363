import { randomBytes } from 'node:crypto';
import { createTempFolder } from '../../../src/base/files/temp-folder.ts';
import { ClaimClient } from '../../../src/daemon/claims/claim-client.ts';
import { createForgeResolver } from '../../../src/forge/open.ts';
import { type Claim, claimNameOf } from '../../../src/protocol/coordination/claim.ts';
import type { CommitId } from '../../../src/protocol/values/ids.ts';
import type { RepositoryContext } from '../context.ts';
import { type Step, StepFailure } from '../step-runner.ts';

const emptyClaim: Claim = { holder: null, ends: [] };

export const raceForClaim: Step<RepositoryContext, null> = {
  name: 'claim',
  goal: 'the git server stores a hidden ref, lets one of two competing pushes replace it, and deletes it',
  async run({ env, forge, runId }) {
    await using folder = await createTempFolder('issue-mesh-live-');
    const meshKey = randomBytes(32);
    let lastError = '';
    const client = new ClaimClient({
      forgeFor: await createForgeResolver(env, folder.path),
      meshSecret: runId,
      meshKey: () => meshKey,
      verify: () => false,
      scratchDir: folder.path,
      log: (_level, _event, { reason }) => {
        lastError = `: ${reason}`;
      },
    });
    const { id: server } = forge.server;
    const repository = { type: 'github', ...forge.name, ...(server !== undefined && { server }) } as const;
    const name = claimNameOf('live test', runId);
    const fail = (seen: string) => new StepFailure(this.goal, `${seen}${lastError}`);
    const write = async (expected: CommitId | null, claim: Claim | null): Promise<string> =>
      (await client.send(repository, { type: 'write', name, expected, claim })).type;
    const read = async (): Promise<CommitId | null> => {
      const response = await client.send(repository, { type: 'read', knownCommits: [] });
      if (response.type !== 'read') throw fail('the claims cannot be read');
      return response.refs.find(({ content }) => typeof content?.claim === 'object')?.commit ?? null;
    };

    await write(null, emptyClaim);
    const first = await read();
    if (first === null) throw fail('the server has not stored the claim');
    const race = (await Promise.all([write(first, emptyClaim), write(first, emptyClaim)])).sort().join(' and ');
    await write(await read(), null);
    if (race !== 'conflict and written') throw fail(`the two pushes have ended as ${race}`);
    if ((await read()) !== null) throw fail('the claim is still there after its deletion');
    return { seen: 'wrote a claim, one of two pushes replaced it, and deleted it', output: null };
  },
};
