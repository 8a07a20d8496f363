// @module-tag slow
// @module-tag promise ("Verified" means that your own tests have passed)

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { beforeEach, describe, expect, test } from 'vitest';
import { Proofs } from '../../../../src/protocol/checks.ts';
import type { TaskBody } from '../../../../src/protocol/record.ts';
import { resultBranchOf } from '../../../../src/protocol/task/branch-names.ts';
import { usePc } from '../../pc.ts';
import { type Files, jobFor, person, savedWork } from '../../support.ts';

const pc = usePc();

/** Each file in `test/` is a shell script that passes or fails. */
const project = {
  Makefile: '.PHONY: test\ntest:\n\t@for file in test/*; do sh $$file || exit 1; done\n',
  'lib.sh': 'add() { echo $(($1 + $2)); }\n',
  'test/add.sh': '. ./lib.sh; [ "$(add 1 2)" = 3 ]\n',
};

beforeEach(() => {
  pc.opensPullRequests();
  pc.personPushes(project);
});

interface Story {
  /** What the agent does in its first run, and in each later one. */
  readonly first: string;
  readonly later?: string;
  /** What a person pushes to main during the first run. */
  readonly meanwhile?: Files;
  readonly body?: Partial<TaskBody>;
  readonly maxFixes?: number;
}

async function work({ first, later = ':', meanwhile, body, maxFixes = 1 }: Story) {
  const [done, moved] = ['"$PEER_SESSION_DIR/done"', join(pc.folder, 'moved')];
  const waits = meanwhile ? `echo waiting; until [ -e ${moved} ]; do sleep 0.05; done` : ':';
  const agent = `cat >&2; if [ -e ${done} ]; then echo again; ${later}; else : > ${done}; ${first}; ${waits}; fi`;
  const task = pc.task(body);
  const attempt = pc.start(agent, jobFor(task), { verify: { commands: {}, maxFixes } });
  if (meanwhile) {
    await attempt.said('waiting');
    pc.personPushes(meanwhile);
    writeFileSync(moved, '');
  }
  const [result, log] = [await attempt.published(), await attempt.log()];
  const main = person(pc.origin, 'rev-parse', 'main');
  return {
    verified: result.verified ?? null,
    proof: Proofs[result.proof ?? -1] ?? null,
    result,
    details: attempt.reports.of('done')[0]?.resultDetails,
    task,
    log,
    main,
    reruns: log.match(/^again$/gm)?.length ?? 0,
    body: pc.forge.pulls.at(-1)?.body,
    hasMain: person(pc.origin, 'merge-base', 'main', resultBranchOf(task)) === main,
  };
}

const renamesAdd = {
  'lib.sh': project['lib.sh'].replace('add', 'plus'),
  'test/add.sh': project['test/add.sh'].replace('$(add', '$(plus'),
};
const callsAdd = (name: string): string => `echo '. ./lib.sh; [ "$(${name} 2 2)" = 4 ]' > test/twice.sh`;
const takesOneTerm = (name: string): string => `echo '${name}() { echo $(($1 + \${2:-0})); }' > lib.sh`;

describe('if the base branch moves while the agent works', () => {
  test('a clean merge is checked and named, but not committed', async () => {
    const done = await work({ first: callsAdd('add'), meanwhile: { 'test/more.sh': 'echo "test of main"\n' } });
    expect(done).toMatchObject({ verified: true, reruns: 0, hasMain: false });
    expect(done.log).toContain('test of main');
    expect(done.body).toContain(`\`main\` at ${done.main.slice(0, 10)}`);
  });

  test('a failure that only the merge has goes back to the agent, with the commits that came in', async () => {
    const done = await work({ first: callsAdd('add'), meanwhile: renamesAdd, later: callsAdd('plus') });
    expect(done).toMatchObject({ verified: true, reruns: 1, hasMain: true });
    expect(done.log).toMatch(new RegExp(`^${done.main.slice(0, 7)}\\w* by a person$`, 'm'));
    expect(pc.onBranch(done.task, 'diff', '--name-only', 'main')).toBe('test/twice.sh');
  });

  test('such a failure is never verified if the agent does not fix it, and its last words come first', async () => {
    const done = await work({ first: callsAdd('add'), meanwhile: renamesAdd, later: 'echo "I give up, @anna."' });
    expect(done).toMatchObject({ verified: false, details: { lastWords: expect.stringContaining('I give up') } });
    expect(done.body).toMatch(/> \[!WARNING\]\n> The checks still fail.*I give up.*issue-mesh:text /s);
    expect(done.body).toContain('To ask the agent for a fix, comment `/peer`');
    expect(done.body).not.toMatch(/ @anna|comment `\/peer merge`/);
  });

  const changeLog = (...lines: readonly string[]): Files => ({
    'NEWS.md': `${['## Unreleased', ...lines].join('\n')}\n`,
  });
  const addsEntry = `${callsAdd('add')}; echo '- ours' >> NEWS.md`;

  test('a conflict in the change log costs no turn of the agent', async () => {
    pc.personPushes(changeLog('- old'));
    const done = await work({ first: addsEntry, meanwhile: changeLog('- old', '- theirs') });
    expect(done).toMatchObject({ verified: true, reruns: 0, hasMain: true });
    expect(pc.fileOf(done.task, 'NEWS.md')).toBe('## Unreleased\n- old\n- theirs\n- ours');
    expect(done.result.inRelease).toBeUndefined();
  });

  test('an entry that a clean merge puts under a released version is a warning, and starts no agent', async () => {
    pc.personPushes(changeLog('- a', '- b'));
    const done = await work({ first: addsEntry, meanwhile: changeLog('## 1.1.0', '- a', '- b') });
    expect(done).toMatchObject({ verified: true, reruns: 0, result: { inRelease: true } });
    expect(done.body).toMatch(/\[!WARNING\]\n> .*released version: `## 1.1.0` in `NEWS.md`/);
  });

  test('that warning stays once the branch has merged the release', async () => {
    pc.personPushes(changeLog('- a', '- b'));
    const meanwhile = { ...renamesAdd, ...changeLog('## 1.1.0', '- a', '- b') };
    const done = await work({ first: addsEntry, meanwhile, later: callsAdd('plus') });
    expect(done).toMatchObject({ verified: true, hasMain: true, result: { inRelease: true } });
  });

  test.each([
    ['has left its work in the files', ':', ':', ['by a person']],
    ['has committed its work', 'git commit -qam "Take one term"', ':', ['Take one term', 'by a person']],
    ['commits with --no-edit', 'git commit -qam "One term"', 'git commit -qa --no-edit', ['One term', 'by a person']],
  ])('an agent that %s resolves a conflict before anything is published', async (_, commit, finish, parents) => {
    const done = await work({
      first: `${takesOneTerm('add')}; ${commit}`,
      meanwhile: renamesAdd,
      later: `grep -q '<<<<' lib.sh && ${takesOneTerm('plus')} && ${finish}`,
    });
    expect(done).toMatchObject({ verified: true, reruns: 1, hasMain: true });
    expect(done.log).toContain('These files conflict: `lib.sh`.');
    expect(pc.onBranch(done.task, 'diff', '--name-only', 'main')).toBe('lib.sh');
    const parentIds = pc.onBranch(done.task, 'log', '-1', '--format=%P').split(' ');
    expect(parentIds.map((id) => person(pc.origin, 'log', '-1', '--format=%s', id))).toEqual(parents);
    if (finish !== ':') expect(pc.onBranch(done.task, 'log', '-1', '--format=%s')).toMatch(/^Merge commit/);
  });

  test('a conflict that the agent leaves is published without markers, and is not verified', async () => {
    const done = await work({ first: takesOneTerm('add'), meanwhile: renamesAdd });
    expect(done).toMatchObject({ verified: null, hasMain: false });
    expect(done.body).toContain(`it conflicts with \`main\` at ${done.main.slice(0, 10)}, in \`lib.sh\``);
    expect(pc.fileOf(done.task, 'lib.sh')).not.toContain('<<<<');
  });

  test('an agent that throws the merge away does not revert the base branch', async () => {
    const done = await work({
      first: takesOneTerm('add'),
      meanwhile: renamesAdd,
      later: `git reset -q --hard; ${takesOneTerm('add')}`,
    });
    expect(done).toMatchObject({ verified: null, hasMain: false });
    expect(done.log).toContain('the agent undid what others have changed in `test/add.sh`');
  });

  test("work that is saved after the merge goes on, and the base branch's commits stay as they are", async () => {
    const moved = join(pc.folder, 'moved');
    const first = `${takesOneTerm('add')}; echo waiting; until [ -e ${moved} ]; do sleep 0.05; done`;
    const task = pc.task();
    const stopped = pc.start(
      `if grep -q '<<<<' lib.sh; then echo resolving; sleep 600; else ${first}; fi`,
      jobFor(task),
    );
    await stopped.said('waiting');
    const main = pc.personPushes(renamesAdd);
    writeFileSync(moved, '');
    await stopped.said('resolving');
    const saved = savedWork(task, await stopped.handedOver());
    const { verified } = await pc.start(takesOneTerm('plus'), { ...jobFor(task, 2), saved }).published();
    expect([verified, pc.onBranch(task, 'log', '-1', '--format=%P')]).toEqual([true, main]);
  });

  test('ten tasks end although it never stops, and each merges with the commit that its verdict names', async () => {
    // Every third agent writes the file that the person keeps changing.
    const agentFor = (number: number): string =>
      `echo ${number} > ${number % 3 === 0 ? 'shared' : number}.txt; git add --all`;
    const attempts = Array.from({ length: 10 }, (_, number) =>
      pc.start(agentFor(number), jobFor(pc.task({ title: `Task ${number}` })), { home: join(pc.folder, `${number}`) }),
    );
    const all = Promise.all(attempts.map(({ published }) => published()));
    for (let count = 0; (await Promise.race([all, delay(1_000, null)])) === null; count += 1)
      pc.personPushes({ 'shared.txt': `version ${count}\n` });
    expect((await all).map(({ verified }) => verified)).toEqual(attempts.map(() => true));
    expect(pc.forge.pulls).toHaveLength(10);
    for (const { branch, body } of pc.forge.pulls) {
      const [, named = ''] = /together with `main` at (\w+)/.exec(body) ?? [];
      const checkout = join(pc.folder, 'checkout');
      person(checkout, 'fetch', '--quiet', 'origin', branch);
      person(checkout, 'checkout', '--quiet', '--detach', named);
      expect(() => person(checkout, 'merge', '--quiet', '--no-edit', 'FETCH_HEAD')).not.toThrow();
    }
  });
});

describe('the proof', () => {
  const addsTest = (terms: string): string => `echo '. ./lib.sh; [ "$(add ${terms})" = 5 ]' > test/new.sh`;
  const fix = takesOneTerm('add');

  test.each([
    ['fails-without', 'a test of the fix', `${fix}; ${addsTest('5')}`, 'tests fail on the old code'],
    ['passes-without', 'a test of something else', `${fix}; ${addsTest('2 3')}`, 'tests pass on the old code too'],
    ['no-new-tests', 'no test', fix, 'adds or changes no test'],
    [null, 'nothing but a test', addsTest('2 3'), 'Verified'],
  ])('is %s for a change with %s', async (proof, _, first, sentence) => {
    // Only a count shows that a new test which passes has run.
    pc.personPushes({ Makefile: `${project.Makefile}\t@echo "# pass $$(ls test | wc -l)"\n` });
    const done = await work({ first });
    expect(done).toMatchObject({ verified: true, proof });
    expect(done.body).toContain(sentence);
    // The log has the output of that run, which may look like a failure.
    if (proof !== null) expect(done.log).toContain(sentence);
  });

  test('is not known if only the change makes its new test run', async () => {
    pc.personPushes({ Makefile: '.PHONY: test\ntest:\n\tsh test/add.sh\n' });
    const first = `${fix}; ${addsTest('5')}; printf '\\tsh test/new.sh\\n' >> Makefile`;
    expect(await work({ first })).toMatchObject({ verified: true, proof: null });
  });

  test('is not known if the tests fail without the change anyway', async () => {
    pc.personPushes({ 'test/one.sh': '. ./lib.sh; [ "$(add 7)" = 7 ]\n' });
    expect(await work({ first: `${fix}; ${addsTest('2 3')}` })).toMatchObject({ verified: true, proof: null });
  });
});

test('a pull request says at its top that the old test command fails with the change', async () => {
  const first = "sed -i 's/+/*/' lib.sh; echo true > test/new.sh";
  const done = await work({ first, later: "sed -i 's|test/[*]|test/new.sh|' Makefile" });
  // The new command counts no tests, so nothing shows that it runs any.
  expect(done).toMatchObject({ verified: null, reruns: 1 });
  expect(done.body).toMatch(
    /^<!--.*-->\n\n> \[!WARNING\]\n> Existing tests have changed in `Makefile`. Their old versions do not pass/,
  );
});

describe('if the base branch moves between two attempts, a failure that only the new merge has', () => {
  async function resumeAfterPush(first: ReturnType<typeof pc.start>, agent: string) {
    const { task } = first.job;
    const saved = savedWork(task, await first.handedOver());
    pc.personPushes(renamesAdd);
    return pc.start(agent, { ...jobFor(task, 2), saved }).published();
  }

  test('is found after an interrupted repair', async () => {
    const first = pc.start(`if [ -e test/twice.sh ]; then echo repairing; sleep 60; else ${callsAdd('typo')}; fi`);
    await first.said('repairing');
    expect(await resumeAfterPush(first, callsAdd('add'))).toMatchObject({ verified: false });
  });

  test('is found in work that had passed', async () => {
    const first = pc.start(callsAdd('add'));
    await first.reports.wait('ready');
    expect(await resumeAfterPush(first, ':')).toMatchObject({ verified: false });
  });
});
