// @module-tag slow

import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { openForge } from '../../../src/forge/open.ts';
import { PullRequestForge } from '../../../src/forge/pull-request-forge.ts';
import type { Job } from '../../../src/protocol/agent.ts';
import type { TaskBody } from '../../../src/protocol/record.ts';
import type { FakeRepository, FakeToken } from '../../support/fake-github/given.ts';
import { startFakeGitHub } from '../../support/fake-github/server.ts';
import { waitFor } from '../../support/wait.ts';
import { usePc, validMs, writes } from '../pc.ts';
import { jobFor, person, Reports, savedWork } from '../support.ts';

const pc = usePc();
const name = { owner: 'acme', name: 'widgets' };
const workflow = '.github/workflows/ci.yml';

/** The server refuses pushes of the peer for which the script fails. It gets the pushed commit as `$new`. */
function refuse(script: string): void {
  const hook = `#!/bin/sh\nread old new ref\ncase $ref in refs/heads/peer/*) ;; *) exit 0;; esac\n${script}\n`;
  writeFileSync(join(pc.origin, 'hooks', 'pre-receive'), hook, { mode: 0o755 });
}
const allow = (): void => rmSync(join(pc.origin, 'hooks', 'pre-receive'));

/** What GitHub does for a login without the right to write workflows. */
const needsWorkflowScope = `[ "$(git rev-parse $new:${workflow})" = "$(git rev-parse main:${workflow})" ] && exit 0
echo 'refusing to allow a Personal Access Token to create or update workflow without workflow scope'; exit 1`;

async function onGitHub(repository: Partial<FakeRepository> = {}, token: Partial<FakeToken> = {}) {
  const github = await startFakeGitHub({
    repositories: [{ ...name, gitDir: pc.origin, ...repository }],
    tokens: [{ token: 't', login: 'mesh-bot', rights: 'write', ...token }],
  });
  onTestFinished(() => github.close());
  const env = { GITHUB_API_URL: github.apiUrl, GITHUB_SERVER_URL: github.serverUrl, GITHUB_TOKEN: 't' };
  const api = openForge(env, { retryDelaysMs: [] });
  const prompts = join(pc.folder, 'prompts');
  const jobOf = (body: Partial<TaskBody> = {}): Job =>
    jobFor(pc.task({ repository: { type: 'github', ...name }, ...body }));
  /** One attempt, with every grant. `meanwhile` happens when the work is finished. */
  const attempt = async (agent: string, job = jobOf(), meanwhile = (): unknown => null) => {
    const runner = pc.runner(`cat >> ${prompts}; ${agent}`, {
      forgeFor: () => new PullRequestForge(api.repository(name), pc.folder),
    });
    const reports = new Reports();
    runner.start(job, (report) => {
      reports.take(report);
      if (report.type !== 'ready') return;
      if (reports.of('ready').length === 1) meanwhile();
      runner.publish(job.run, report.step, validMs);
    });
    const isEnd = ({ type }: { readonly type: string }): boolean => ['done', 'failed', 'refused'].includes(type);
    const ending = await waitFor('the end', () => reports.all.find(isEnd));
    const next = { ...jobFor(job.task, job.attempt + 1), saved: savedWork(job.task, reports.lastCheckpoint) };
    return { ending, next };
  };
  return { github, jobOf, attempt, told: () => (existsSync(prompts) ? readFileSync(prompts, 'utf8') : null) };
}

const opened = { type: 'done', result: { pullRequest: { state: 'open' } } };
const forPerson = (fix: string) => ({
  type: 'failed',
  final: true,
  reason: expect.stringMatching(`${fix}.*\`peer retry\``),
});

describe('the long-lived branch of a pull request', () => {
  async function continueStaging() {
    const world = await onGitHub();
    const tip = pc.personPushes({}, 'preview');
    const job = world.jobOf({
      source: { type: 'prompt', continues: { branch: 'preview', pull: null, adopted: true } },
    });
    return { ...world, job, hasMoved: () => person(pc.origin, 'rev-parse', 'preview') !== tip };
  }
  const refused = { type: 'failed', final: true, reason: expect.stringMatching(/^`preview` is a protected branch/) };

  test('starts no agent', async () => {
    const { github, attempt, job, told } = await continueStaging();
    github.protectBranches('preview');
    expect((await attempt(writes, job)).ending).toMatchObject(refused);
    expect(told()).toBeNull();
  });

  test('gets no commit, even if it was protected while the agent worked', async () => {
    const { github, attempt, job, hasMoved } = await continueStaging();
    expect((await attempt(writes, job, () => github.protectBranches('preview'))).ending).toMatchObject(refused);
    expect(hasMoved()).toBe(false);
  });
});

describe('a refusal that passes by itself is tried again:', () => {
  test.each([
    'Internal Server Error',
    'fatal error in commit_refs',
    'Unable to determine if workflow can be created or updated due to timeout; workflows scope may be required.',
  ])('%s', async (words) => {
    const { attempt } = await onGitHub();
    refuse(`rm "$0"; echo '${words}'; exit 1`);
    expect((await attempt(writes)).ending).toMatchObject(opened);
  });

  test('a branch that the API does not know yet, by a later request', async () => {
    const { github, attempt } = await onGitHub();
    const message = 'Validation Failed: {"resource":"PullRequest","field":"head","code":"invalid"}';
    github.plan('pulls/create', { type: 'answer', status: 422, message });
    expect((await attempt(writes)).ending).toMatchObject({ type: 'done', result: { pullRequest: { number: 1 } } });
  });

  test('a rate limit that lasts long, by a later attempt without an agent', async () => {
    const { github, attempt } = await onGitHub();
    github.plan('pulls/create', { type: 'answer', status: 403, headers: { 'retry-after': '600' } });
    const { ending, next } = await attempt(writes);
    expect(ending).toEqual({ type: 'refused', why: { code: 'rate-limit' } });
    const asked = github.requests.length;
    expect((await attempt('exit 1', next)).ending).toEqual({ ...ending, isBeforeAgent: true });
    expect(github.requests).toHaveLength(asked);
    const later = await onGitHub();
    expect((await later.attempt('exit 1', next)).ending).toMatchObject(opened);
  });
});

describe('the peer gets around', () => {
  const changesWorkflow =
    (files = {}) =>
    () =>
      pc.personPushes({ [workflow]: 'on: pull_request\n', ...files });

  test.each([
    ['one commit', writes, 1],
    ['several commits', 'for f in b c; do echo $f > $f.txt; git add .; git commit -qm $f; done', 3],
  ])('a workflow that has changed on the base meanwhile, with %s', async (_, agent, commits) => {
    pc.personPushes({ [workflow]: 'on: push\n' });
    const { github, attempt } = await onGitHub();
    refuse(needsWorkflowScope);
    const { ending, next } = await attempt(agent, undefined, changesWorkflow());
    expect(ending).toMatchObject(opened);
    expect(pc.filesOf(next.task)).toContain('b.txt');
    expect(pc.onBranch(next.task, 'rev-list', '--count', '^main')).toBe(`${commits}`);
    expect(pc.trailerOf(next.task, 'Mesh-Task')).toBe(next.task.id);
    expect(github.pulls()[0]?.body).toContain('merged into this change, and the result was not tested again');
  });

  test('it with an agent, if the work conflicts with that base', async () => {
    pc.personPushes({ [workflow]: 'on: push\n' });
    const { attempt, told } = await onGitHub();
    refuse(needsWorkflowScope);
    const first = await attempt(writes, undefined, changesWorkflow({ 'b.txt': 'other\n' }));
    expect(first.ending).toMatchObject({ type: 'failed', final: false });
    const second = await attempt('git merge origin/main; echo both > b.txt; git commit -qam Merge', first.next);
    expect(second.ending).toMatchObject(opened);
    expect(told()).toContain('Run `git merge origin/main`');
  });

  test.each([
    ['renamed', { base: 'next', draft: false }],
    ['deleted', { base: 'main', draft: true, body: expect.stringContaining('`develop` was deleted') }],
  ])('a base that was %s meanwhile', async (how, pull) => {
    person(pc.origin, 'branch', 'develop', 'main');
    const { github, attempt, jobOf } = await onGitHub();
    const change = () => (how === 'renamed' ? github.renameBranch('develop', 'next') : github.removeBranch('develop'));
    expect((await attempt(writes, jobOf({ base: 'develop' }), change)).ending).toMatchObject(opened);
    expect(github.pulls()).toMatchObject([pull]);
  });
});

describe('the agent of the next attempt fixes', () => {
  test.each([
    ['GH013: Repository rule violations found. Commit message must match a given regex pattern: ^fix', /--amend/],
    ['GH013: GITHUB PUSH PROTECTION - Push cannot contain secrets', /Remove the secret/],
    ['GH013: Repository rule violations found. File path is restricted', /Remove these files/],
  ])('%s', async (words, advice) => {
    const { attempt, told } = await onGitHub();
    refuse(`git log -1 --format=%s $new | grep -q ^fix && exit 0; echo '${words}'; exit 1`);
    const first = await attempt(writes);
    expect(first.ending).toMatchObject({ type: 'failed', final: false, reason: expect.stringContaining(words) });
    expect((await attempt('git commit -q --amend -m "fix: add b"', first.next)).ending).toMatchObject(opened);
    expect(told()).toContain(words);
    expect(told()).toMatch(advice);
  });
});

describe('a person is told what to do, and the work is then published without an agent:', () => {
  test.each([
    ['GH013: Commits must have verified signatures. Commit message must match ^fix', 'commit.gpgsign'],
    ['GH007: Your push would publish a private email address.', 'user.email'],
    ['refusing to allow a GitHub App to create or update workflow without workflows permission', 'give the App the'],
    ['refusing to allow an OAuth App to create or update workflow without workflow scope', 'gh auth refresh --scopes'],
    ['GH013: Cannot create ref due to creations being restricted.', 'fix the cause of this error'],
  ])('%s', async (words, fix) => {
    const { attempt } = await onGitHub();
    refuse(`echo '${words}'; exit 1`);
    const { ending, next } = await attempt(writes);
    expect(ending).toMatchObject(forPerson(fix));
    allow();
    expect((await attempt('exit 1', next)).ending).toMatchObject(opened);
  });

  test.each([
    [403, 'Repository was archived so is read-only.', 'unarchive'],
    [422, 'Validation Failed', 'fix the cause of this error'],
  ])('%i %s', async (status, message, fix) => {
    const { github, attempt } = await onGitHub();
    if (status === 403) github.refuse('pulls/create', status, { message });
    else github.plan('pulls/create', { type: 'answer', status, message });
    const { ending, next } = await attempt(writes);
    expect(ending).toMatchObject(forPerson(fix));
    expect((await attempt('exit 1', next)).ending).toMatchObject(opened);
  });
});

describe('before an agent starts', () => {
  const signatures = { type: 'required_signatures' };
  const address = { type: 'committer_email_pattern', parameters: { operator: 'ends_with', pattern: '@acme.test' } };

  test('a token that may only read contents is refused', async () => {
    const { attempt, told } = await onGitHub({}, { contents: 'read' });
    expect([(await attempt(writes)).ending, told()]).toEqual([
      { type: 'refused', why: { code: 'token-rights' }, isBeforeAgent: true },
      null,
    ]);
  });

  test.each([
    ['takes no pull requests', { settings: { has_pull_requests: false } }, 'turn on pull requests'],
    ['takes only signed commits', { rules: [signatures] }, 'commit.gpgsign'],
    ['takes only other addresses', { rules: [address] }, 'must end with `@acme.test`.*user.email'],
  ])('the task fails if the repository %s', async (_, repository, fix) => {
    const { attempt, told } = await onGitHub(repository);
    expect([(await attempt(writes)).ending, told()]).toMatchObject([forPerson(fix), null]);
  });

  test('rules that the login may bypass stop nothing, and the pull request says that its base wants signatures', async () => {
    const { github, attempt } = await onGitHub({ rules: [signatures, address], mayBypass: true });
    expect((await attempt(writes)).ending).toMatchObject(opened);
    expect(github.pulls()[0]?.body).toContain('**Not signed**');
  });

  test('it is told the rules for commits, and a message that it leaves to the peer keeps them', async () => {
    const message = { type: 'commit_message_pattern', parameters: { operator: 'regex', pattern: '^(fix|feat): ' } };
    const paths = { type: 'file_path_restriction', parameters: { restricted_file_paths: ['infra/**'] } };
    const { github, attempt, told } = await onGitHub({ rules: [{ ...message, only: 'main' }, paths] });
    await attempt(writes);
    expect(told()).toContain('each commit message must match the regular expression `^(fix|feat): `');
    expect(told()).toContain('no commit may change ["infra/**"]');
    expect(github.pulls()[0]?.title).toBe('feat: add a file');
  });
});
