// @module-tag slow

import { describe } from 'vitest';
import type { CommitId } from '../../../src/protocol/values/ids.ts';
import { GiteaRepository } from '../../support/gitea/repository.ts';
import { lacksGitea, onGitea, useGitea } from '../../support/gitea/server.ts';
import { forgeContract } from '../contract/forge.ts';
import { pollingForge } from '../polling.ts';

describe.skipIf(lacksGitea)(onGitea('the real Gitea'), () => {
  const gitea = useGitea();

  forgeContract(async () => {
    const repository = await GiteaRepository.create(gitea, { 'docs/a.txt': 'a\n' });
    const { owner, name } = repository;
    const users = { writer: gitea.bob, stranger: gitea.mallory };
    const events = { approved: 'APPROVED', 'changes-requested': 'REQUEST_CHANGES' } as const;
    return {
      forge: pollingForge(gitea.envOf()).repository({ owner, name }),
      logins: { mesh: gitea.bot.login, writer: gitea.bob.login, stranger: gitea.mallory.login },
      openIssue: (title, body, by) => repository.openIssue(title, body, users[by]),
      editIssue: (issue, body, by) => repository.edit(issue, { body }, users[by]),
      label: (issue, label) => repository.label(issue, label),
      unlabel: (issue, label) => repository.unlabel(issue, label),
      close: (issue) => repository.edit(issue, { state: 'closed' }),
      block: (issue, blocker) => repository.block(issue, blocker),
      comment: (issue, body, by) => repository.comment(issue, body, users[by]),
      async reactions(issue) {
        const targets = [issue, ...(await repository.comments(issue)).map(({ id }) => `comments/${id}`)];
        return (await Promise.all(targets.map((target) => repository.reactions(`issues/${target}`)))).flat();
      },
      commit: async (branch) => (await repository.commit(branch, 'docs/a.txt', `${branch}\n`, 'main')) as CommitId,
      review: (pull, verdict, body) => repository.review(pull, { event: events[verdict], body }),
      commentOnLine: (pull, body) =>
        repository.review(pull, { event: 'COMMENT', comments: [{ path: 'docs/a.txt', new_position: 1, body }] }),
      setStatus: (commit, context, state) => repository.setStatus(commit, context, state),
      requireCheck: (check) =>
        repository.protect('main', { enable_status_check: true, status_check_contexts: [check] }),
      protect: (pattern) => repository.protect(pattern, {}),
      enableAutoMerge: (pull) =>
        gitea.bot.post(`${repository.path}/pulls/${pull}/merge`, { Do: 'merge', merge_when_checks_succeed: true }),
      merge: (pull) => repository.merge(pull),
      async [Symbol.asyncDispose]() {},
    };
  });
});
