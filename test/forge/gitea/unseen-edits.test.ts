// @module-tag slow

import { describe, expect, test } from 'vitest';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import { Writers } from '../../../src/watch/commands/access/writers.ts';
import { passagesOfIssue } from '../../../src/watch/conversation/posts.ts';
import { findTrustedEditor } from '../../../src/watch/conversation/read/approval.ts';
import { readConversation } from '../../../src/watch/conversation/read/read.ts';
import { GiteaRepository } from '../../support/gitea/repository.ts';
import { lacksGitea, onGitea, useGitea } from '../../support/gitea/server.ts';
import { clientOf } from './support.ts';

describe.skipIf(lacksGitea)(onGitea('edits on Gitea, which does not show the editor'), () => {
  const gitea = useGitea();

  test('count as the author’s, until a team may write issues but not push', async () => {
    const repository = await GiteaRepository.create(gitea, {});
    const forge = clientOf(gitea, repository, gitea.ann);
    const writers = new Writers(forge);
    const linked = await repository.openIssue('Oil', 'first link');
    const number = await repository.openIssue('Door', `See #${linked}.`);
    const comment = await repository.comment(number, 'first comment');
    const issue = await forge.tracker.fetchIssue(number);
    const { passages: known } = await readConversation(forge, writers, {
      issue,
      pulls: [],
      known: passagesOfIssue(issue),
    });
    const rereadAfterEdit = async (by: typeof gitea.ann, word: string) => {
      await repository.edit(linked, { body: `${word} link` }, by);
      await by.send('PATCH', `${repository.path}/issues/comments/${comment}`, { body: `${word} comment` });
      const { passages } = await readConversation(forge, writers, { issue, pulls: [], known });
      const texts = passages.flatMap(({ text }) => text.match(/^\w+ (?:link|comment)$/m) ?? []);
      return [...texts, await findTrustedEditor(forge, issue, wallMs(0), writers)];
    };

    const units_map = { 'repo.code': 'read', 'repo.issues': 'write' };
    const team = await gitea.ann.post<{ id: number }>('/orgs/acme/teams', { name: 'triage', units_map });
    await gitea.ann.send('PUT', `/teams/${team.id}/repos/${repository.slug}`);
    await gitea.ann.send('PUT', `/teams/${team.id}/members/bob`);
    expect(await rereadAfterEdit(gitea.bob, 'second')).toEqual(['second comment', 'second link', 'bob']);

    const tina = await gitea.addUser('tina');
    await gitea.ann.send('PUT', `/teams/${team.id}/members/tina`);
    expect(await rereadAfterEdit(tina, 'third')).toEqual(['first comment', 'first link', null]);
    // This account may not list the team's members.
    expect(await clientOf(gitea, repository).tracker.hasUnseenEditors?.()).toBe(true);
  });
});
