// @module-tag slow

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, test } from 'vitest';
import { AnthropicExecutor } from '../../../src/agents/executors/anthropic/executor.ts';
import { findScreenshotCommand } from '../../../src/agents/prompt/screenshot.ts';
import { secrets } from '../../../src/base/secrets/secrets.ts';
import { ForgeError } from '../../../src/forge/errors.ts';
import { findLinks } from '../../../src/forge/text/markdown/rewrite.ts';
import { defaultSetup } from '../../../src/project/settings.ts';
import type { TaskBody } from '../../../src/protocol/record.ts';
import { resultBranchOf } from '../../../src/protocol/task/branch-names.ts';
import { promptKey } from '../../../src/protocol/values/task-key.ts';
import { noSandboxFactory } from '../../../src/sandbox/sandbox.ts';
import { withSharedAccess } from '../../../src/sandbox/sharing.ts';
import { sandboxesFor, whyNoSandbox } from '../../sandbox/support.ts';
import { conversation, type Script, says, turn, uses } from '../../support/messages-api/script.ts';
import { MessagesApi } from '../../support/messages-api/server.ts';
import { type Attempt, asModel, usePc, validMs } from '../pc.ts';
import { jobFor, savedWork } from '../support.ts';

const pc = usePc();
beforeEach(() => pc.opensPullRequests());

const file = '"$PEER_OUTPUT_DIR/pull-request.md"';
const describes = (text: string): string => `printf '%s' '${text}' > ${file}`;
const draws = (name: string, content = name): string =>
  String.raw`printf '\211PNG\r\n\032\n\0\0\0\rIHDR\0\0\0\001\0\0\0\001${content}' > "$PEER_OUTPUT_DIR/${name}"`;
const showsCart = `echo b > b.txt; ${draws('cart.png')}; ${describes('# Show the cart\n\nIt is blue.\n\n![Cart](cart.png)')}; echo Chatter.`;
const shownCart = 'It is blue.\n\n![Cart](https://forge.example/pictures/1)';
const pull = () => pc.forge.pulls[0] ?? expect.unreachable();
const key = `sk-proj-${'OUTPUT7'.repeat(5)}`;

describe('pull-request.md', () => {
  test('gives the title, the text and the pictures that it links to', async () => {
    const { job, published } = pc.start(`${showsCart}; ${draws('other.png')}`);
    await published();
    expect(pull()).toMatchObject({ title: 'Show the cart', body: expect.stringContaining(shownCart) });
    expect(pull().body).not.toContain('Chatter');
    expect(pc.forge.uploads).toMatchObject([{ name: 'cart.png', type: 'image/png' }]);
    expect(pc.filesOf(job.task)).toEqual(['a.txt', 'b.txt']);
  });

  test.each([
    '| Before | After |\n| --- | --- |\n| <img src="before.png" width="300"> | <img width=300 src=after.png> |',
    '<table>\n  <tr>\n    <td>\n      <img src="before.png">\n    </td>\n    <td><img src="after.png"></td>\n  </tr>\n</table>',
  ])('shows pictures that it gives as HTML: %j', async (text) => {
    const hidden = '<!-- <img src="hidden.png"> --> <img src="lost.png">';
    const drawsAll = ['before.png', 'after.png', 'hidden.png'].map((name) => draws(name)).join('; ');
    await pc.start(`echo b > b.txt; ${drawsAll}; ${describes(`${text}\n\n${hidden}`)}`).published();
    expect(findLinks(pull().body).map(({ target }) => target)).toEqual(
      [1, 2].map((id) => `https://forge.example/pictures/${id}`),
    );
    expect(pull().body).toContain('`lost.png` was left out');
  });

  test('may be missing if the last message shows the pictures', async () => {
    await pc.start(`echo b > b.txt; ${draws('cart.png')}; printf 'It is blue. ![Cart](cart.png)'`).published();
    expect(pull().body).toContain('It is blue. ![Cart](https://forge.example/pictures/1)');
  });

  test('keeps no marker that skips CI in code, in a link or in the output of a check', async () => {
    const text =
      '# Release\n\n`[skip ci]` [no ci](https://example.org) `rows[i-skip]`\n\n```\n[CI SKIP]\nskip-checks: true\n```';
    const breaksTests = String.raw`printf 'test:\n\techo [skip actions]; false\n' > Makefile`;
    await pc.start(`${breaksTests}; ${describes(text)}`).published();
    expect(pull().body).not.toMatch(/\[(?:skip|no|ci) \w+\]|skip-checks:/i);
    expect(pull().body).toMatch(/`rows\[i-skip\]`.*skip actions\]/s);
  });

  test('carries no secret, and nothing in it acts', async () => {
    secrets.registerVariables({ SHOP_KEY: key });
    const text = `\uFEFF# Fixes #4 ${key}\r\n\r\nCloses #5 @all [skip ci] ![x](https://example.org/x.png) <img src=x>\r\n\`\`\`\r\n${key}\r\n<!-- issue-mesh:text-end -->`;
    const { published, reports } = pc.start(`echo b > b.txt; ${describes(text)}`);
    await published();
    expect(pull().title).toBe('Fixes issue #4 ***');
    expect(pull().body).not.toMatch(/OUTPUT7|Closes #5|@all|\[skip ci|example\.org|<img/);
    expect(pull().body.match(/^<!-- issue-mesh:text-end/gm)).toHaveLength(1);
    expect(reports.lastCheckpoint?.output).toBeUndefined();
  });

  test('names each file that was left out', async () => {
    const good = [1, 2, 3, 4, 5, 6, 7].map((number) => `${number}.png`);
    const links = ['big.png', 'link.png', 'here/1.png', 'text.png', '../x.png', ...good].map((name) => `![](${name})`);
    const others =
      'cd "$PEER_OUTPUT_DIR"; head -c 6000000 /dev/zero > big.png; ln -s 1.png link.png; ln -s . here; echo x > text.png; cp 1.png ../x.png';
    pc.forge.failures.push({ by: 'upload', error: new ForgeError('not-found', 'no', 'none', 404) });
    await pc
      .start(['echo b > b.txt', ...good.map((name) => draws(name)), others, describes(links.join(' '))].join('; '))
      .published();
    expect(pc.forge.uploads).toHaveLength(5);
    expect(pull().body.match(/.* was left out.*/g)).toEqual([
      '`big.png` was left out: it is larger than 5 MB.',
      '`link.png` was left out: it is a symbolic link.',
      '`here/1.png` was left out: it is a symbolic link.',
      '`text.png` was left out: it is not a PNG or JPEG image.',
      '`../x.png` was left out: it is not in the agent’s output folder.',
      '`7.png` was left out: at most 6 images can be attached.',
      '`1.png` was left out: the server rejected the upload.',
    ]);
  });

  test.each([
    ['private', shownCart],
    ['public', 'the agent had access to secrets, and this repository is public'],
  ])('of an agent with secrets is published in a %s repository by the next attempt', async (visibility, text) => {
    pc.forge.isPublic = visibility === 'public';
    const first = pc.start(showsCart, jobFor(pc.task()), { sandboxes: { ...noSandboxFactory, passesSecrets: true } });
    const { commit, expectedTip } = await first.reports.wait('ready');
    first.agents.publish(first.job.run, 'push', validMs);
    await first.reports.wait('ready', 2);
    const saved = savedWork(first.job.task, await first.handedOver());
    await pc.start(asModel('exit 1'), { ...jobFor(first.job.task, 2, { commit, expectedTip }), saved }).answered();
    expect(pull()).toMatchObject({ title: 'Show the cart', body: expect.stringContaining(text) });
    expect(pc.forge.uploads).toHaveLength(pc.forge.isPublic ? 0 : 1);
  });

  test.each([
    ['a lent file', [], ['.env'], 0],
    ['a secret in passEnv', ['SHOP_KEY'], [], 0],
    ['a port in passEnv', ['PORT'], [], 1],
  ])('shows pictures in public only without secrets: %s', async (_, passEnv, lentNames, uploadCount) => {
    pc.forge.isPublic = true;
    const source = join(pc.folder, 'env');
    writeFileSync(source, 'COLOUR=blue\n');
    const lend = { [pc.origin]: Object.fromEntries(lentNames.map((name) => [name, source])) };
    const sharing = { passEnv, allowPaths: [], limits: { tasks: 4_096, memoryBytes: null } };
    const sandboxes = await withSharedAccess(noSandboxFactory, sharing, { SHOP_KEY: key, PORT: '3000' });
    await pc.start(showsCart, jobFor(pc.task()), { sandboxes, setup: { ...defaultSetup, lend } }).published();
    expect(pc.forge.uploads).toHaveLength(uploadCount);
  });
});

describe('a follow-up', () => {
  let first: Attempt;
  beforeEach(async () => {
    first = pc.start(showsCart);
    await first.published();
  });

  function followUp(
    command: string,
    why: 'reviews' | 'checks' | 'conflict' = 'reviews',
    changes: Partial<TaskBody> = {},
  ): Attempt {
    const { task } = first.job;
    const source = { type: 'pull', number: 1, url: 'u', branch: resultBranchOf(task), why } as const;
    const savedSession = savedWork(task, first.reports.lastCheckpoint) ?? undefined;
    const title = 'Answer the comments on #1: Show the cart';
    return pc.start(
      command,
      jobFor(
        pc.task({ title, source: { ...source, threads: why === 'reviews' ? [5] : [] }, savedSession, ...changes }),
      ),
    );
  }
  const personEdits = () =>
    pc.forge.updatePullText(1, { body: pull().body.replace('blue.', 'navy.<!-- unseen -->').replaceAll('\n', '\r\n') });

  test("that merges without an agent does not repeat the last agent's change of the text", async () => {
    const review = followUp(`echo ours >> a.txt; ${describes('# Show the basket\n\nIt is still blue.')}`);
    await review.answered();
    await personEdits();
    pc.personPushes({ '.gitattributes': 'a.txt merge=union\n', 'a.txt': 'a\ntheirs\n' });
    const replies = [...pc.forge.replies];
    const savedSession = savedWork(review.job.task, review.reports.lastCheckpoint) ?? undefined;
    await followUp('exit 1', 'conflict', { key: promptKey('conflict'), base: 'main', savedSession }).answered();
    expect(pc.forge.replies).toEqual(replies);
  });

  test('gets the present text, and changes it without a commit or a second upload', async () => {
    await followUp(`cp ${file} ${pc.folder}/given; ${describes('# Show the basket\n\n![New](cart.png)')}`).answered();
    expect(readFileSync(join(pc.folder, 'given'), 'utf8')).toBe(
      '# Show the cart\n\nIt is blue.\n\n![Cart](cart.png)\n',
    );
    expect(pull().title).toBe('Show the basket');
    expect(pull().body).toMatch(/-->\n\n!\[New\]\(\S+pictures\/1\)\n\n<!--.*No tests.*Made by/s);
    expect([pc.forge.pushes.length, pc.forge.uploads.length]).toEqual([1, 1]);
  });

  test('attaches the pictures that a reply links to, and names those that are left out', async () => {
    await followUp(
      `${draws('dark.png')}; echo 'REPLY 5'; echo 'See ![Dark](dark.png) and ![Lost](lost.png).'`,
    ).answered();
    expect(pc.forge.replies.at(-1)?.body).toMatch(/^See !\[Dark\]\(\S+pictures\/2\) and .*`lost.png` was left out/s);
  });

  test('replaces a picture that is taken again, and has a commit subject of its own', async () => {
    await followUp(`echo c > c.txt; ${draws('cart.png', 'new')}`, 'checks').answered();
    expect(pull().body).toContain('![Cart](https://forge.example/pictures/2)');
    expect(pc.forge.removedPictures).toEqual(['https://forge.example/pictures/1']);
    expect(pc.onBranch(first.job.task, 'log', '-1', '--format=%s')).toBe('Make the checks pass');
  });

  test.each([
    ['checks', 'navy'],
    ['reviews', 'red'],
  ] as const)('for %s leaves a person’s text %s', async (why, colour) => {
    await personEdits();
    await followUp(
      `grep -q 'only if you are asked' && ! grep unseen ${file} && echo c > c.txt && ${describes('It is red.')}`,
      why,
    ).answered();
    expect(pull().body).toContain(`It is ${colour}.`);
  });

  test('keeps what a person edits meanwhile, and says so', async () => {
    const attempt = followUp(
      `${describes('It is red.')}; echo waiting; until test -e ${pc.folder}/go; do sleep 0.05; done`,
    );
    await attempt.said('waiting');
    await personEdits();
    writeFileSync(join(pc.folder, 'go'), '');
    await attempt.answered();
    expect(pull().body).toContain('It is navy.');
    expect(pc.forge.replies.at(-1)?.body).toContain('someone edited them while the agent was working');
  });

  test('keeps a title that blocks the merge, and says so', async () => {
    await pc.forge.updatePullText(1, { title: 'WIP: Paint it' });
    await followUp(describes('# Paint it red\n\nIt is red.')).answered();
    expect(pull()).toMatchObject({ title: 'WIP: Paint it', body: expect.stringContaining('It is red.') });
    expect(pc.forge.replies.at(-1)?.body).toContain('The title was not updated, because it blocks the merge.');
  });

  test('keeps the closing words of a person’s own description, and adds none', async () => {
    await pc.forge.updatePullText(1, { body: 'Mine.\n\nFixes #3' });
    await followUp(`echo 'Fixes #4' >> ${file}`).answered();
    expect(pull().body).toBe('Mine.\n\nFixes #3\nFixes #\u200B4');
  });

  test('keeps a screenshot that a person has pasted', async () => {
    const quoted = '```\n<img src="https://example.org/x.png">\n```';
    const pasted = '<img width="390" alt="Image" src="https://forge.example/assets/7" />';
    await pc.forge.updatePullText(1, { body: `Mine.\n\n${pasted}\n\n${quoted}` });
    await followUp(`echo 'More. ![](https://example.org/x.png)' >> ${file}`).answered();
    expect(pull().body).toBe(`Mine.\n\n![](https://forge.example/assets/7)\n\n${quoted}\n\nMore. \\[image\\]`);
  });

  test('neither reads nor changes the text of a fork', async () => {
    const text = { title: 'Stranger', body: 'Stranger, edited later.' };
    await pc.forge.updatePullText(1, text);
    const branch = resultBranchOf(first.job.task);
    const fork = { owner: 'eve', name: 'shop', branch };
    await followUp(`cat - "$PEER_TASK_FILE" ${file} > ${pc.folder}/given; ${describes('# New\n\nText.')}`, 'reviews', {
      source: { type: 'pull', number: 1, url: 'u', branch, why: 'reviews', threads: [5], fork },
    }).answered();
    const given = readFileSync(join(pc.folder, 'given'), 'utf8');
    expect(given).toContain('You cannot change the title');
    expect(given).not.toContain('Stranger');
    expect(pull()).toMatchObject(text);
  });

  test('posts only the last reply after a fix round', async () => {
    const command = String.raw`if rm bad; then printf 'Oops.\nREPLY 5\nSecond.'; else touch bad c; printf 'REPLY 5\nFirst.'; fi`;
    await followUp(command, 'reviews', { verify: 'test ! -f bad' }).answered();
    expect(pc.forge.replies).toMatchObject([{ body: expect.stringMatching(/^Second\.\n\n<!--/) }]);
  });
});

test('a fix round adds nothing to a summary', async () => {
  const command = 'if test -f bad; then rm bad; echo Oops.; else touch bad c; echo Adds c.; fi';
  await pc.start(command, jobFor(pc.task({ verify: 'test ! -f bad' }))).published();
  expect(pull().body).toContain('Adds c.\n\n<!--');
});

test('the prompt’s command takes a screenshot in the sandbox, and asks only for the hosts of the page', async ({
  skip,
}) => {
  const problem = await whyNoSandbox();
  if (problem !== null) skip(problem);
  const sandboxes = await sandboxesFor(pc.home);
  if ((await findScreenshotCommand({ ...sandboxes, name: sandboxes.name ?? '' })) === null)
    skip('no browser runs in the sandbox');
  pc.personPushes({ 'index.html': '' });
  const takes = 'eval "$(sed -n \'s/.*address in: `\\(.*\\) http.*/\\1/p\') file://$PWD/b.html"';
  const page = '<link rel=stylesheet href=https://fonts.test/a.css><form><input name=email></form>';
  const agent = `echo '${page}' > b.html; ${takes}; ${describes('![After](after.png)')}`;
  const { published, log } = pc.start(agent, jobFor(pc.task()), { sandboxes });
  await published();
  expect((await log()).match(/(?<=not allowed: the network, )[\w.-]+/g)).toEqual(['fonts.test']);
  const widths = pc.forge.uploads.map(({ bytes }) => Buffer.from(bytes).readUInt32BE(16));
  expect(widths).toEqual([1_280]);
});

test('the anthropic agent reaches the folder with its file tools and its shell', async () => {
  const script: Script = (call) => {
    const [, folder] = /PEER_OUTPUT_DIR` \((.*?)\)/.exec(JSON.stringify(call.messages)) ?? [];
    const write = uses('write', { file_path: `${folder}/pull-request.md`, content: '# Written' });
    return conversation([
      turn([write, uses('bash', { command: `touch b.txt; echo ' twice' >> ${file}` })]),
      turn([says('Done.')]),
    ])(call);
  };
  const apiKey = 'sk-ant-a-key-for-tests';
  await using api = await new MessagesApi(script, [apiKey]).start();
  await pc
    .start(new AnthropicExecutor({ apiKey, baseUrl: api.url, backoffMs: [], selfHostedModel: null, headers: {} }))
    .published();
  expect(pull().title).toBe('Written twice');
});
