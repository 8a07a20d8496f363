import { describe, expect, test } from 'vitest';
import { joinPassages, toPassage } from '../../../src/protocol/conversation/passages.ts';
import { Limits } from '../../../src/protocol/values/limits.ts';
import { fitPassages } from '../../../src/watch/conversation/fit.ts';
import { fetchIssue } from '../../../src/watch/conversation/read/read-issue.ts';
import { branch, name, Setup } from '../../forge/github/setup.ts';

const issue = {
  number: 7,
  title: 'The door does not close',
  body: 'It squeaks, too.\r\nPlease mend it.',
  labels: ['backend', 'bug'],
  author: 'ada',
  comments: [
    { author: 'bob', body: 'Only in winter.' },
    { author: 'Acme', body: 'Oil helps.' },
  ],
};
const people = { bob: 'write' } as const;

describe('an issue', () => {
  test('is read with its comments, labels and author', async () => {
    await using setup = await Setup.start({ issues: [issue], people });
    const snapshot = await fetchIssue(setup.repository(), 7);
    expect(snapshot).toEqual({
      repository: name,
      key: 'github:acme/widgets#7',
      number: 7,
      title: 'The door does not close',
      text: [
        'It squeaks, too.\nPlease mend it.',
        '--- Comment by bob, 2026-01-01 00:00 ---\nOnly in winter.',
        '--- Comment by Acme, 2026-01-01 00:00 ---\nOil helps.',
      ].join('\n\n'),
      conversation: expect.objectContaining({ issue: 7 }),
      truncated: false,
      strangers: 0,
      labels: ['backend', 'bug'],
      url: `${setup.github.serverUrl}/Acme/Widgets/issues/7`,
      author: 'ada',
      state: 'open',
    });
  });

  test('of a public repository is read without a token, also if it has no body', async () => {
    await using setup = await Setup.start({ issues: [{ number: 7, title: 'Only a title' }] });
    expect(await fetchIssue(setup.repository(null), 7)).toMatchObject({
      title: 'Only a title',
      text: '',
      author: 'octocat',
    });
  });

  test('has the same key and repository name, whatever upper and lower case was requested', async () => {
    await using setup = await Setup.start({ issues: [issue] });
    const snapshot = await fetchIssue(setup.repository(undefined, { owner: 'ACME', name: 'widgets' }), 7);
    expect(snapshot).toMatchObject({ repository: name, key: 'github:acme/widgets#7' });
  });

  test('that is closed is reported as closed', async () => {
    await using setup = await Setup.start({ issues: [{ ...issue, state: 'closed' }] });
    expect(await fetchIssue(setup.repository(), 7)).toMatchObject({ state: 'closed' });
  });

  test('that is a pull request is refused', async () => {
    await using setup = await Setup.start({ issues: [issue] });
    await setup.pushed(setup.publisher.commit());
    const number = setup.github.openPull({ title: 'Mend it', head: branch, base: 'main' });
    const message = 'Acme/Widgets#8 is a pull request: give the number of an issue';
    await expect(fetchIssue(setup.repository(), number)).rejects.toMatchObject({ code: 'invalid', message });
  });

  test('that does not exist is reported with what to check', async () => {
    await using setup = await Setup.start({ issues: [issue] });
    const message = 'Acme/Widgets has no issue 9: check the number';
    await expect(fetchIssue(setup.repository(), 9)).rejects.toMatchObject({ code: 'not-found', message });
    const noRepository = expect.stringContaining(
      'GitHub cannot find Acme/Gadgets (404): check the name, and that the token',
    );
    const elsewhere = fetchIssue(setup.repository(undefined, { ...name, name: 'Gadgets' }), 9);
    await expect(elsewhere).rejects.toMatchObject({ code: 'not-found', message: noRepository });
  });

  test('with 250 comments is read with the newest 150', async () => {
    const comments = Array.from({ length: 250 }, (_, i) => ({ author: 'ada', body: `Comment ${i + 1}.` }));
    await using setup = await Setup.start({ issues: [{ ...issue, comments }] });
    const { text, truncated } = await fetchIssue(setup.repository(), 7);
    expect(truncated).toBe(true);
    expect(text).toContain('[100 earlier comments were left out.]');
    expect([text.includes('Comment 100.'), text.includes('Comment 101.'), text.endsWith('Comment 250.')]).toEqual([
      false,
      true,
      true,
    ]);
  });
});

describe('the text of an issue', () => {
  const textOf = (body: string, comments: readonly string[], maxBytes = Limits.prompt) => {
    const passages = [toPassage('description', body), ...comments.map((text, id) => toPassage(`comment-${id}`, text))];
    const text = joinPassages(fitPassages(passages, maxBytes));
    return { text, truncated: text !== joinPassages(passages) };
  };

  test.each([
    ['a body of many bytes', 'ü'.repeat(70_000), []],
    ['a body with comments', 'x'.repeat(60_000), ['y'.repeat(30_000), 'z'.repeat(9_000)]],
    ['many comments', 'x', Array.from({ length: 100 }, () => 'y'.repeat(2_000))],
    ['one enormous comment', 'x', ['𝄞'.repeat(30_000)]],
  ])('fits into its limit: %s', (_, body, comments) => {
    const { text, truncated } = textOf(body, comments);
    expect(truncated).toBe(true);
    expect(Buffer.byteLength(text)).toBeLessThanOrEqual(Limits.prompt);
    expect([text.includes('left out.]'), text.includes('\uFFFD')]).toEqual([true, false]);
  });

  const logOf = (name: string) =>
    Array.from({ length: 1_000 }, (_, line) => `2026-05-04T10:00:00Z ${name} line ${line} ${'-'.repeat(50)}`).join(
      '\n',
    );

  test.each<[string, (log: string) => string]>([
    ['code blocks', (log) => `\`\`\`\n${log}\n\`\`\``],
    ['plain text', (log) => log],
    ['one line each', (log) => `\`\`\`\n${log.replaceAll('\n', ' ')}\n\`\`\``],
  ])('loses the middle of logs in %s before any sentence', (_, paste) => {
    const sentences = [
      'It crashes.',
      'It only happens on Mondays.',
      'Keep the old format.',
      'Again today:',
      'Use UTC.',
    ];
    const [first, second, third, fourth, fifth] = sentences;
    const body = [first, paste(logOf('server')), second, paste(logOf('client')), third].join('\n\n');
    const { text, truncated } = textOf(body, [`${fourth}\n${paste(logOf('later'))}\n${fifth}`]);
    const ends = ['server', 'client', 'later'].flatMap((name) => [`${name} line 0 `, `${name} line 999 `]);
    expect([...sentences, ...ends].filter((part) => !text.includes(part))).toEqual([]);
    expect([truncated, Buffer.byteLength(text) <= Limits.prompt]).toEqual([true, true]);
    expect(text).toMatch(/\[\d+ bytes were left out.]/);
  });

  test('loses the oldest comments first, and never the body', () => {
    const { text } = textOf('The body.', ['a'.repeat(400), 'b'.repeat(400), 'c'.repeat(400)], 1_100);
    expect(text).toContain('The body.');
    expect(text).toContain('[1 earlier comment was left out.]');
    expect([text.includes('aaa'), text.includes('bbb'), text.includes('ccc')]).toEqual([false, true, true]);
  });

  test('has room for comments after a long body', () => {
    const { text } = textOf('x'.repeat(70_000), ['The last word.']);
    expect(text).toContain('bytes were left out.]');
    expect(text.slice(-200)).toContain('The last word.');
  });
});
