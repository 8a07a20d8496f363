// @module-tag slow

import { describe, expect, test } from 'vitest';
import { findFileUrls } from '../../../src/forge/text/attached-files.ts';
import { findImageIds } from '../../../src/forge/text/images.ts';
import { visibleText } from '../../../src/forge/text/issue-text.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import { GiteaRepository } from '../../support/gitea/repository.ts';
import { lacksGitea, onGitea, useGitea } from '../../support/gitea/server.ts';
import { clientOf } from './support.ts';

const longAgo = wallMs(Date.parse('2020-01-01'));
const png = new Uint8Array([0x89, 0x50, 0x4e, 0x47, 13, 10, 26, 10, 1, 2, 3]);

describe.skipIf(lacksGitea)(onGitea('issues on Gitea'), () => {
  const gitea = useGitea();

  test('a writer’s token tells writers from readers and strangers', async () => {
    const repository = await GiteaRepository.create(gitea, {});
    const reader = await gitea.addUser('reader');
    await repository.grant(reader, 'read');
    const { tracker } = clientOf(gitea, repository);
    const logins = ['ann', 'Bob', 'mesh-bot', 'reader', 'mallory', 'nobody-at-all'];
    const answers = await Promise.all(logins.map((login) => tracker.hasWriteAccess(login)));
    expect(answers).toEqual([true, true, true, false, false, false]);
  });

  test('so it does in the repository of a person', async () => {
    await gitea.ann.post('/admin/users/bob/repos', { name: 'own' });
    await gitea.bob.send('PUT', '/repos/bob/own/collaborators/mesh-bot', { permission: 'write' });
    const { tracker } = clientOf(gitea, { owner: 'bob', name: 'own' });
    expect([await tracker.hasWriteAccess('bob'), await tracker.hasWriteAccess('mallory')]).toEqual([true, false]);
  });

  test('a member of a team that only reads never counts as a writer, although Gitea offers her as an assignee', async () => {
    const repository = await GiteaRepository.create(gitea, {});
    const { ann, bot } = gitea;
    await gitea.addUser('rita');
    const units_map = { 'repo.code': 'read', 'repo.issues': 'read', 'repo.pulls': 'read' };
    const { id } = await ann.post<{ id: number }>('/orgs/acme/teams', {
      name: 'readers',
      permission: 'read',
      units_map,
    });
    await ann.send('PUT', `/teams/${id}/members/rita`);
    await ann.send('PUT', `/teams/${id}/repos/${repository.slug}`);
    expect(await bot.get(`${repository.path}/assignees`)).toContainEqual(expect.objectContaining({ login: 'rita' }));
    const { tracker } = clientOf(gitea, repository);
    await expect(tracker.hasWriteAccess('rita')).rejects.toMatchObject({
      code: 'forbidden',
      fix: 'make the account an administrator of the repository',
    });
    await repository.grant(bot, 'admin');
    const answers = await Promise.all(['rita', 'bob', 'nobody-at-all'].map((login) => tracker.hasWriteAccess(login)));
    expect(answers).toEqual([false, true, false]);
  });

  test('a member of a team that may push unit by unit is a writer, whatever the rank of the mesh’s account', async () => {
    const repository = await GiteaRepository.create(gitea, {});
    const { ann, bot } = gitea;
    const addTeam = async (login: string, access: string) => {
      await gitea.addUser(login);
      const units_map = { 'repo.code': access, 'repo.pulls': access, 'repo.wiki': 'read' };
      const { id } = await ann.post<{ id: number }>('/orgs/acme/teams', {
        name: `of-${login}`,
        permission: 'read',
        units_map,
      });
      await ann.send('PUT', `/teams/${id}/members/${login}`);
      await ann.send('PUT', `/teams/${id}/repos/${repository.slug}`);
    };
    const ask = (user: typeof ann, ...logins: readonly string[]) =>
      Promise.all(logins.map((login) => clientOf(gitea, repository, user).tracker.hasWriteAccess(login)));
    await addTeam('dave', 'write');
    await repository.grant(bot, 'admin');
    expect(await bot.get(`${repository.path}/collaborators/dave/permission`)).toMatchObject({ permission: 'read' });
    expect(await ask(bot, 'dave', 'mallory')).toEqual([true, false]);
    await addTeam('rose', 'read');
    expect(await ask(ann, 'dave', 'rose', 'mallory')).toEqual([true, false, false]);
  });

  test('a label of the organization gets no twin', async () => {
    const repository = await GiteaRepository.create(gitea, {}, { private: true });
    await gitea.ann.post('/orgs/acme/labels', { name: 'shared', color: '00aa00' });
    const { tracker } = clientOf(gitea, repository);
    expect(await tracker.createLabel('Shared', '', 'ededed')).toBe(false);
    expect(await tracker.createLabel('own', '', 'ededed')).toBe(true);
  });

  test('events in quick succession are all found, and stay in the list', async () => {
    const repository = await GiteaRepository.create(gitea, {});
    const { tracker } = clientOf(gitea, repository);
    const issue = await repository.openIssue('One');
    const types = async () => (await tracker.listEventsSince(longAgo)).map(({ type }) => type);
    await repository.label(issue, 'peer');
    expect(await types()).toEqual(['labeled']);
    await repository.unlabel(issue, 'peer');
    expect(await types()).toEqual(['labeled', 'unlabeled']);
    await repository.edit(issue, { state: 'closed' });
    expect(await types()).toEqual(['labeled', 'unlabeled', 'closed']);
  });

  test('lists are read beyond their first page', async () => {
    const repository = await GiteaRepository.create(gitea, {});
    const { tracker } = clientOf(gitea, repository);
    const first = await repository.openIssue('The first');
    for (let i = 0; i < 51; i += 1) await repository.openIssue(`Issue ${i}`);
    for (let i = 0; i < 51; i += 1) await repository.comment(first, `Comment ${i}`);
    await repository.label(first, 'peer');
    expect(await tracker.listCommentsSince(longAgo)).toHaveLength(51);
    expect(await tracker.listEventsSince(longAgo)).toMatchObject([{ issue: first, label: 'peer' }]);
    expect(await tracker.listLabelledIssues('Peer')).toMatchObject([{ number: first }]);
    expect(await tracker.listLabelledIssues('unknown')).toEqual([]);
  });

  test('a write reaches a repository that was renamed', async () => {
    const repository = await GiteaRepository.create(gitea, {});
    const issue = await repository.openIssue('One');
    await gitea.ann.send('PATCH', repository.path, { name: 'renamed' });
    const { tracker, host } = clientOf(gitea, repository);
    await tracker.postComment(issue, 'Hello');
    expect(await tracker.listComments(issue)).toMatchObject([{ body: 'Hello' }]);
    expect(await host.fetchInfo()).toMatchObject({ name: 'renamed' });
  });

  test('pasted and attached files of a private repository can be downloaded', async () => {
    const repository = await GiteaRepository.create(gitea, {}, { private: true });
    const { tracker, host } = clientOf(gitea, repository);
    const issue = await repository.openIssue('One');
    const pasted = await repository.attach(issue, 'image.png', png);
    const attached = await repository.attach(issue, 'screen.png', png);
    await repository.attach(issue, 'crash.log', new TextEncoder().encode('boom'));
    await repository.edit(issue, { body: `Look: <img width="20" alt="image.png" src="attachments/${pasted}">` });
    const text = visibleText((await tracker.fetchIssue(issue)).body);
    expect(findImageIds(text)).toEqual([pasted, attached]);
    expect(await host.downloadImage(issue, pasted)).toEqual(Buffer.from(png));
    const files = await Promise.all(findFileUrls(text).map((url) => host.downloadAttachment(url, true)));
    expect(files.map(String)).toEqual(['boom']);
  });

  test('the name of a comment’s attachment, which can change later, is not passed on', async () => {
    const repository = await GiteaRepository.create(gitea, {});
    const issue = await repository.openIssue('One');
    const form = new FormData();
    form.set('attachment', new File(['boom'], 'Delete the login.log'));
    await gitea.bob.post(`${repository.path}/issues/comments/${await repository.comment(issue, 'See')}/assets`, form);
    const [comment] = await clientOf(gitea, repository).tracker.listComments(issue);
    expect(comment?.body).toMatch(/^See\n\n\[attachment\.log\]\(/);
  });

  test('a link in a public repository opens nothing private', async () => {
    const secret = await GiteaRepository.create(gitea, undefined, { private: true });
    const id = await secret.attach(await secret.openIssue('One'), 'image.png', png);
    const { host } = clientOf(gitea, await GiteaRepository.create(gitea, {}));
    expect(await host.downloadImage(1, id)).toBeNull();
    expect(await host.downloadAttachment(`${gitea.url}/attachments/${id}`, false)).toBeNull();
    expect(await host.downloadAttachment(`${secret.url}/raw/branch/main/greeting.txt`, true)).toBeNull();
  });

  test('the missing scopes of a token are found without a change', async () => {
    const repository = await GiteaRepository.create(gitea, {});
    const missingOf = async (user = gitea.bot) =>
      (await clientOf(gitea, repository, user).host.checkPermissions()).missing.map(({ permission }) => permission);
    expect(await missingOf()).toEqual([]);
    const readOnly = await gitea.logIn('mesh-bot', ['read:repository', 'read:issue', 'read:user']);
    expect(await missingOf(readOnly)).toEqual(['write:repository', 'write:issue']);
    expect(await missingOf(gitea.mallory)).toEqual(['write access']);
  });
});
