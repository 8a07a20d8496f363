// @module-tag slow
// @module-tag promise (PCs with different versions share their work)

import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, it } from 'vitest';
import { claimWithOpenTask, holder, name, openTask, startServer, summary, task } from '../daemon/claims/support.ts';
import { releasedFolder, whyNotReleased } from '../support/programs/other-programs.ts';
import { isBefore, latestRelease, releases } from '../support/programs/releases.ts';

it.skipIf(whyNotReleased !== null).each(releases.filter((release) => !isBefore(release, '0.5.0')))(
  whyNotReleased ?? 'this version reads, respects and replaces the claims of release %s',
  async (release) => {
    const { connect, stored } = await startServer();
    const { href } = pathToFileURL(join(releasedFolder(release), 'src/daemon/claims/claim-client.ts'));
    const [released, current] = [connect({}, undefined, (await import(href)).ClaimClient), connect()];
    const refs = [{ name, content: { claim: { holder, ends: [{ task, summary }] } } }];

    await released.write(null);
    expect(await current.read()).toMatchObject(refs);
    expect(await current.write(null)).toEqual({ type: 'conflict' });
    expect(await current.write(stored()[0], claimWithOpenTask)).toMatchObject({ type: 'written' });
    if (release !== latestRelease) return;
    const read = await released.read();
    expect(read).toMatchObject(refs);
    expect(read[0]?.content?.claim).toHaveProperty('open', [
      { task, summary: openTask.summary, notes: openTask.notes },
    ]);
    // That flag would keep the release from taking the task over.
    expect(read[0]?.content?.claim).not.toHaveProperty('hasUnreadableEnds');
  },
);
