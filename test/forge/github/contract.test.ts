// @module-tag slow

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openForge } from '../../../src/forge/open.ts';
import type { CommitId } from '../../../src/protocol/values/ids.ts';
import { startFakeGitHub } from '../../support/fake-github/server.ts';
import { git, makeBareRepository } from '../../support/git/repository.ts';
import { forgeContract } from '../contract/forge.ts';

const name = { owner: 'acme', name: 'widgets' };
const logins = { mesh: 'mesh-bot', writer: 'anna', stranger: 'eve' };

forgeContract(async () => {
  const folder = mkdtempSync(join(tmpdir(), 'contract-'));
  const gitDir = makeBareRepository(join(folder, 'widgets.git'), { 'docs/a.txt': 'a\n' });
  const repositories = [{ ...name, gitDir, people: { anna: 'write' }, requiredChecks: [] } as const];
  // No two events share a second, so that a rule about their order cannot pass by luck.
  let nowMs = Date.now();
  const now = (): number => {
    nowMs += 1_000;
    return nowMs;
  };
  const github = await startFakeGitHub({ repositories, tokens: ['writer'], now });
  const env = { GITHUB_API_URL: github.apiUrl, GITHUB_SERVER_URL: github.serverUrl, GITHUB_TOKEN: 'writer' };
  const discussion = github.discussion();
  let issueCount = 0;
  return {
    forge: openForge(env).repository(name),
    logins,
    async openIssue(title, body, by) {
      issueCount += 1;
      github.addIssue({ number: issueCount, title, body, author: logins[by] });
      return issueCount;
    },
    editIssue: async (issue, body, by) => github.editIssue(issue, body, logins[by]),
    label: async (issue, label) => github.label(issue, label, logins.writer),
    unlabel: async (issue, label) => github.label(issue, label, logins.writer, 'unlabeled'),
    close: async (issue) => github.change('closed', issue, logins.writer),
    block: async (issue, blocker) => github.block(issue, [blocker]),
    comment: async (issue, body, by) => github.comment(issue, logins[by], body),
    reactions: async () => github.reactions().map((text) => text.split(' ')[0] ?? ''),
    async commit(branch) {
      const clone = mkdtempSync(join(folder, 'clone-'));
      git(clone, 'clone', '--quiet', gitDir, '.');
      writeFileSync(join(clone, 'docs/a.txt'), `${branch}\n`);
      git(clone, 'commit', '--all', '--message', 'Change it');
      git(clone, 'push', '--quiet', 'origin', `HEAD:refs/heads/${branch}`);
      return git(clone, 'rev-parse', 'HEAD') as CommitId;
    },
    async review(pull, verdict, body) {
      discussion.review({
        pull,
        author: logins.writer,
        body,
        state: verdict === 'approved' ? 'APPROVED' : 'CHANGES_REQUESTED',
      });
    },
    async commentOnLine(pull, body) {
      discussion.comment({ pull, author: logins.writer, body, path: 'docs/a.txt', replyTo: null });
    },
    setStatus: async (commit, context, state) => discussion.status(commit, { context, state, description: '' }),
    requireCheck: async (check) => github.requireCheck(check),
    protect: async (pattern) => github.protectBranches(pattern),
    enableAutoMerge: async (pull) => github.enableAutoMerge(pull, logins.mesh),
    merge: async (pull) => github.mergePull(pull),
    async [Symbol.asyncDispose]() {
      await github.close();
      rmSync(folder, { recursive: true });
    },
  };
});
