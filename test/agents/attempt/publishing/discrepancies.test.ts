// @module-tag slow

/** What happens if an agent's last message and its workspace disagree. `progress/` has the decisions. */
import { beforeEach, describe, expect, test } from 'vitest';
import { CommandExecutor } from '../../../../src/agents/executors/command.ts';
import type { Executor, TurnReport } from '../../../../src/agents/executors/executor.ts';
import type { TaskBody } from '../../../../src/protocol/record.ts';
import type { TaskSource } from '../../../../src/protocol/task/source.ts';
import { Limits } from '../../../../src/protocol/values/limits.ts';
import { asModel, usePc } from '../../pc.ts';
import { jobFor, person, savedWork } from '../../support.ts';

const pc = usePc();
beforeEach(() => pc.opensPullRequests());

const source = { type: 'issue', number: 7, url: 'u', author: 'ann', labels: [] } satisfies TaskSource;
const commits = (file: string): string => `echo ${file} > ${file}; git add ${file}; git commit -qm Add`;
const stashes = `echo lost > c.txt; git stash -qu; ${commits('b.txt')}`;

/** What the agent does in one run, and its last message. */
type Run = readonly [script: string, message: string, report?: Omit<TurnReport, 'summary'>];

/** Starts an agent that repeats its last run. `prompts` gets one entry for each run. */
function start(runs: readonly Run[], body: Partial<TaskBody> = {}, isProgram = false) {
  const prompts: string[] = [];
  const run: Executor['run'] = async (context, onEvent) => {
    const [script = '', summary = '', report] = runs[prompts.length] ?? runs.at(-1) ?? [];
    prompts.push(context.followUp ?? context.prompt);
    if (isProgram) return new CommandExecutor(`${script}; cat <<'END'\n${summary}\nEND`).run(context, onEvent);
    const outcome = await new CommandExecutor(script).run(context, onEvent);
    return outcome.type === 'finished' ? { type: 'finished', summary, ...report } : outcome;
  };
  const executor = { ...asModel(''), ...(isProgram && { name: 'command' }), run };
  return { ...pc.start(executor, jobFor(pc.task({ source, ...body })), { mayHaveParts: () => true }), prompts };
}

test('an ordinary task runs its agent once', async () => {
  const checksOldCode = `echo new > a.txt; git stash -q; git stash pop -q; git commit -qam Change`;
  const { published, prompts } = start([[checksOldCode, '## Summary\n\n```\nQUESTION: in code\n```']]);
  expect(await published()).not.toHaveProperty('incomplete');
  expect(prompts).toHaveLength(1);
  expect(pc.forge.pulls[0]?.body).toMatch(/^Closes #7/);
});

test('a file that was left out is still named if another attempt publishes the work', async () => {
  const first = start([
    [`${commits('b.txt')}; echo x > scratch.txt`, 'Adds b.'],
    [':', 'Adds b.'],
  ]);
  await first.reports.wait('ready');
  const saved = savedWork(first.job.task, await first.handedOver());
  await pc.start('exit 1', { ...first.job, attempt: 2, saved }).published();
  expect(pc.forge.pulls[0]?.body).toMatch(/Not included.*scratch\.txt/s);
});

test("a program's NOTHING TO DO counts on any line", async () => {
  const { answered } = start([[commits('b.txt'), 'Adds b.\n\nNOTHING TO DO: The README is fine.']], {}, true);
  expect(await answered()).toMatchObject({ commit: null, nothingToDo: true });
});

describe('a new folder of many files', () => {
  const fills = (folder: string, count: number): string =>
    `mkdir -p ${folder}; for n in $(seq ${count}); do echo $n > ${folder}/$n.js; done`;
  const commitsAll = 'git add -A; git commit -qm Add';
  const note = 'This change adds a folder of more than 100 files: `lib/`.';
  const listPublished = ({ branch }: { readonly branch: string }): readonly string[] =>
    person(pc.origin, 'log', '--name-only', '--format=', `main..${branch}`).split('\n');

  test('that `git add -A` has swept in is in no commit once the agent has deleted it', async () => {
    const { published, prompts } = start([
      [`${fills('coverage/html', 101)}; echo b > b.txt; ${commitsAll}`, 'Adds b.'],
      [`rm -r coverage; ${commitsAll}`, 'Deleted the report.'],
    ]);
    expect(listPublished(await published())).toEqual(['b.txt']);
    expect(prompts[1]).toMatch(/more than 100 files.*`coverage\/`/);
    expect(pc.forge.pulls[0]?.body).not.toMatch(/100 files|Deleted the report/);
  });

  test.each([
    ['at once', commitsAll, ':'],
    ['never', ':', ':'],
    ['after a question about it', commits('b.txt'), commitsAll],
  ])('is published whole after one question, and named, if the agent commits it %s', async (_, first, second) => {
    const { published, prompts } = start([
      [`${fills('lib/icons', 150)}; ${first}`, 'Adds the icons.'],
      [second, 'They belong to the change.'],
    ]);
    const result = await published();
    expect(listPublished(result).filter((path) => path.startsWith('lib/'))).toHaveLength(150);
    expect(result).not.toHaveProperty('incomplete');
    expect(prompts).toHaveLength(2);
    expect(pc.forge.pulls[0]?.body).toContain(note);
  });

  test('is not asked about again after a repair', async () => {
    const runs: Run[] = [
      [`${fills('lib', 150)}; ${commitsAll}`, 'Adds the icons.'],
      [':', 'They belong to the change.'],
      [commits('b.txt'), 'Adds b.'],
    ];
    const { published, prompts } = start(runs, { verify: 'test -e b.txt' });
    await published();
    expect(prompts).toHaveLength(3);
  });

  test('is only named if the agent is a program', async () => {
    const { published, prompts } = start([[fills('lib', 150), 'Adds the icons.']], {}, true);
    await published();
    expect(prompts).toHaveLength(1);
    expect(pc.forge.pulls[0]?.body).toContain(note);
  });
});

test('all points are in one question', async () => {
  const { published, prompts, reports } = start([
    [`${stashes}; touch scratch`, 'Adds b.\nNOTHING TO DO: docs'],
    [':', 'Fine.'],
  ]);
  await published();
  expect(prompts).toHaveLength(2);
  expect(reports.of('details').at(-1)?.details.runs).toBe(2);
  await expect(prompts[1]).toMatchFileSnapshot('../prompts/discrepancies.txt');
});

test.each([
  [':', [{ details: { unchanged: true } }]],
  [commits('b.txt'), []],
])('a question says whether the agent has changed a file: %s', async (script, details) => {
  const { reports } = start([[script, 'I have fixed it.\n\nQUESTION: Anything else?']]);
  await reports.wait('failed');
  expect(reports.of('details')).toMatchObject(details);
});

test('an ignored source file is asked about once and then named, and the work stays complete', async () => {
  pc.personPushes({ '.gitignore': 'logs\n.env*\ndist\ntmp\n' });
  const createdPaths = ['app/logs/[id].js', '.env.local', 'dist/a.js', 'tmp/try.js', 'node_modules/a/a.js'];
  const writes = createdPaths.map((path) => `mkdir -p $(dirname '${path}'); echo private > '${path}'`).join('; ');
  const { published, prompts, log } = start([
    [
      `${writes}; ${commits('b.txt')}`,
      'Adds a page.',
      { createdPaths: [...createdPaths, 'b.txt', 'logs/removed.js', '/elsewhere/a.js'] },
    ],
    [':', 'It stays.'],
  ]);
  expect(await published()).not.toHaveProperty('incomplete');
  expect(prompts.slice(1)).toEqual([expect.stringContaining('would not be published: `app/logs/[id].js`. If')]);
  expect(pc.forge.pulls[0]?.body).toMatch(/^Closes #7.*git ignores\.\n\n```text\napp\/logs\/\[id\]\.js\n```/s);
  expect(await log()).not.toContain('private');
});

test('a command that stays open beside uncommitted changes leaves the issue open', async () => {
  const { published, prompts } = start([['echo half > a.txt', 'It runs.', { runningCommands: ['make rewrite'] }]]);
  expect(await published()).toMatchObject({ incomplete: true });
  expect(pc.forge.pulls[0]?.body).toMatch(/^Part of #7.*Not finished.*command: make rewrite/s);
  expect(prompts).toHaveLength(2);
});

describe('a stash', () => {
  test.each([false, true])('is published after one question (program: %s)', async (isProgram) => {
    const runs: Run[] = [
      [stashes, 'Adds b and c.'],
      ['git stash pop -q; git add .; git commit -qm More', 'Now it does.'],
    ];
    const { job, published } = start(runs, {}, isProgram);
    expect(await published()).not.toHaveProperty('incomplete');
    expect(pc.filesOf(job.task)).toEqual(['a.txt', 'b.txt', 'c.txt']);
    expect(pc.forge.pulls[0]?.body).toMatch(/^Closes #7/);
  });

  const keepsStash: Run[] = [
    [stashes, 'Adds b.'],
    [':', 'NOTHING TO DO: c is not ready.'],
  ];

  test('that stays is named in the pull request, which leaves the issue open, and is kept in the log', async () => {
    const { published, prompts, reports, log } = start(keepsStash);
    expect(await published()).toMatchObject({ incomplete: true, pullRequest: { isPartial: true } });
    expect(pc.forge.pulls[0]?.body).toMatch(/^Part of #7\..*c is not ready\..*Not included.*the stash: c\.txt/s);
    expect((await reports.wait('done')).resultDetails?.omissions?.strandedWork?.names).toEqual(['the stash: c.txt']);
    expect(await log()).toContain('+++ b/c.txt\n@@ -0,0 +1 @@\n+lost\n');
    expect(prompts).toHaveLength(2);
  });

  test('that stays is also named if another attempt publishes the work', async () => {
    const first = start(keepsStash);
    await first.reports.wait('ready');
    const saved = savedWork(first.job.task, await first.handedOver());
    const next = pc.start('exit 1', { ...first.job, attempt: 2, saved });
    expect(await next.published()).toMatchObject({ incomplete: true });
    expect(pc.forge.pulls[0]?.body).toMatch(/^Part of #7\..*the stash: c\.txt/s);
  });

  test('that a follow-up leaves is named in a comment, and the issue stays open', async () => {
    const { branch, pullRequest: pull } = await start([[commits('first.txt'), 'Done.']]).published();
    const more = { round: 2, source: { ...source, continues: { branch, pull } } };
    expect(await start(keepsStash, more).answered()).toMatchObject({ incomplete: true });
    expect(pc.forge.pulls[0]?.body).toMatch(/^Part of #7\./);
    expect(pc.forge.replies.at(-1)?.body).toContain('the stash: c.txt');
  });
});

describe('a plan', () => {
  const wanted = { source: { ...source, plan: 'wanted' } } as const;
  const inFile: Run = ['echo Use cents. > plan.md; echo x > run.log', 'See `plan.md`.'];
  const shownFile = '# Files that the agent has written\n\n`plan.md`:\n\n```\nUse cents.\n```';

  test.each<[string, Run, string]>([
    ['writes it out', [':', '## PLAN\nUse cents.'], 'Use cents.'],
    ['fails', ['exit 1', ''], `See \`plan.md\`.\n\n${shownFile}`],
  ])('in a file reaches the person if the agent %s', async (_, answer, plan) => {
    const { reports, prompts } = start([inFile, answer], wanted);
    expect((await reports.wait('failed')).plan).toBe(plan);
    expect(prompts).toHaveLength(2);
  });

  test('of a program shows the files that it names', async () => {
    const { reports } = start([[`${inFile[0]}; echo early > b.txt`, inFile[1]]], wanted, true);
    expect((await reports.wait('failed')).plan).toBe(`See \`plan.md\`.\n\n${shownFile}`);
  });

  test('says so if a file is too long for it', async () => {
    const { plan = '' } = await start([['seq 20000 > plan.md', 'See the file.']], wanted).reports.wait('failed');
    expect(plan).toMatch(/`plan.md` \(truncated.*\n```\n1\n2\n.*```$/s);
    expect(plan.length).toBeLessThanOrEqual(Limits.plan);
  });
});

describe('on a pull request', () => {
  async function review(run: Run, isAdopted = false) {
    const { branch, pullRequest } = await start([[commits('first.txt'), 'Done.']]).published();
    const about = { number: 1, url: pullRequest?.url ?? '', branch, ...(isAdopted && { adopted: true as const }) };
    const attempt = start([run], { source: { type: 'pull', ...about, why: 'reviews', threads: [5] } });
    await attempt.answered();
    return { prompt: attempt.prompts[0], replies: pc.forge.replies.map(({ body }) => body) };
  }

  test.each([
    ['the text before the replies', 'It locks the table.\n\n**REPLY 5** Renamed.'],
    ['a reply with a wrong number', 'REPLY 5\nRenamed.\nREPLY 6\nIt locks the table.'],
  ])('%s is posted too', async (_, message) => {
    const { replies } = await review([commits('b.txt'), message]);
    expect(replies).toEqual([expect.stringMatching(/^Renamed\.\n\n<!--/), expect.stringContaining('locks the table')]);
  });

  test('a reply without a commit says so', async () => {
    const { replies } = await review([':', 'REPLY 5\nDone, and pushed.']);
    expect(replies).toEqual([
      expect.stringContaining('Done, and pushed.\n\n**The agent pushed no commit with this reply.**'),
    ]);
  });

  test.each([
    ["the mesh's own", false],
    ["not on a person's", true],
  ])('the agent is told to write general rules down: %s', async (_, isAdopted) => {
    const { prompt } = await review([':', 'REPLY 5\nNo.'], isAdopted);
    expect(prompt?.includes('`AGENTS.md` or `CLAUDE.md`')).toBe(!isAdopted);
  });
});

test("a marker in a program's long code block is not a question", async () => {
  const quiz = `\`\`\`\n${'line\n'.repeat(20)}QUESTION: What is 2 + 2?\n\`\`\`\nAdds a quiz.`;
  expect((await start([[commits('b.txt'), quiz]], {}, true).published()).commit).not.toBeNull();
});
