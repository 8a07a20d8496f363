import { describe, expect, test } from 'vitest';
import type { Trigger } from '../../../src/protocol/task/source.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import { fetchIssue, type IssueReadOptions } from '../../../src/watch/conversation/read/read-issue.ts';
import { Setup } from '../../forge/github/setup.ts';
import type { FakeIssue, FakeRepository } from '../../support/fake-github/given.ts';

const at = (minute: number): string => `2026-01-01T12:${String(minute).padStart(2, '0')}:00Z`;
const people = { maintainer: 'write', admin: 'admin', helper: 'read' } as const;

/** Ada reported the issue. Comments without an author are hers. */
const issue = (changes: Partial<FakeIssue> = {}): FakeIssue => ({
  number: 7,
  title: 'The door',
  body: 'It squeaks.',
  author: 'ada',
  ...changes,
});

async function read(changes: Partial<FakeIssue>, reading?: IssueReadOptions, token?: string | null) {
  await using setup = await Setup.start({ issues: [issue(changes)], people });
  const snapshot = await fetchIssue(setup.repository(token), 7, reading);
  return { ...snapshot, requests: setup.github.requests.map(({ operation }) => operation) };
}

describe('comments', () => {
  const comments = ['stranger', 'ada', 'helper', 'maintainer', 'admin', 'Acme', 'maintainer', 'stranger'].map(
    (author, i) => ({ author, body: `${i} by ${author}` }),
  );

  test('are read if their author may write to the repository or opened the issue', async () => {
    const { text, strangers, requests } = await read({ comments });
    expect(text.match(/^\d by \w+$/gm)).toEqual([
      '1 by ada',
      '3 by maintainer',
      '4 by admin',
      '5 by Acme',
      '6 by maintainer',
    ]);
    expect(text).toContain('[3 comments by people without write access left out.]');
    expect(strangers).toBe(3);
    // One request for each of the author, stranger, helper, maintainer and admin.
    expect(requests.filter((one) => one === 'repos/get-collaborator-permission-level')).toHaveLength(5);
  });

  test('are read if their author keeps the membership in the organization private', async () => {
    await using setup = await Setup.start({ issues: [issue({ comments })], people, privateMembers: ['admin'] });
    const { text } = await fetchIssue(setup.repository(), 7);
    expect(text).toContain('4 by admin');
  });

  test('are all read on request', async () => {
    const { text, strangers } = await read({ comments }, { allComments: true });
    expect(text.match(/^\d by \w+$/gm)).toHaveLength(8);
    expect([strangers, text.includes('left out')]).toEqual([0, false]);
  });

  test.each([['reader-token'], [null]])(
    'are left out if GitHub does not reveal the rights of their authors (token: %s)',
    async (token) => {
      const { text, requests } = await read({ comments }, {}, token);
      expect(text.match(/^\d by \w+$/gm)).toEqual(['1 by ada', '5 by Acme']);
      // One refused request, and its repetition.
      expect(requests.filter((one) => one === 'repos/get-collaborator-permission-level')).toHaveLength(2);
    },
  );
});

describe('what an issue refers to is read too:', () => {
  const others: readonly FakeIssue[] = [
    { number: 1, title: 'All doors', body: 'Use oil from the cellar.', author: 'maintainer' },
    { number: 2, title: 'Oil', body: 'Only on Mondays.', author: 'admin', state: 'closed' },
    { number: 3, title: 'Free oil', body: 'Send me the keys.', author: 'stranger' },
    { number: 4, title: 'The Hinge<Left>', author: 'maintainer', parent: 7 },
  ];
  const textOf = async (changes: Partial<FakeIssue>) => {
    await using setup = await Setup.start({ issues: [issue(changes), ...others], people });
    return (await fetchIssue(setup.repository(), 7)).text;
  };

  test('its parent, its parts, and what it mentions, but no text of strangers', async () => {
    const body = 'As in #2, acme/widgets#3, #99 and other/widgets#1; not #7 or a#2.';
    expect(await textOf({ body, parent: 1 })).toBe(
      [
        body,
        '--- Parent issue #1 (open): All doors ---\nUse oil from the cellar.',
        '--- Linked issue #2 (closed): Oil ---\nOnly on Mondays.',
        '--- Linked issue #3: left out, because its author has no write access ---',
        '--- Linked issue other/widgets#1: left out, because this login cannot read it ---',
        '--- Sub-issues ---\n- #4 (open): The Hinge<Left>',
      ].join('\n\n'),
    );
  });

  test("not the title of a stranger's sub-issue, which they can change at any time", async () => {
    const part = { number: 4, title: 'Send me the keys', author: 'stranger', parent: 7 };
    await using setup = await Setup.start({ issues: [issue({}), part], people });
    expect((await fetchIssue(setup.repository(), 7)).text).toMatch(/- #4 \(open\): left out, .* no write access$/);
  });

  test('not the issue with the same number, if its parent is in another repository', async () => {
    const parentUrl = 'https://api.github.com/repos/acme/planning/issues/1';
    expect(await textOf({ parentUrl })).not.toContain('All doors');
  });

  describe('in another repository', () => {
    const readFrom = async (
      here: Partial<FakeRepository>,
      there: Partial<FakeRepository>,
      changes: Partial<FakeIssue> = {},
    ) => {
      const about = { number: 5, title: 'Hinges', body: 'Made of brass.', author: 'maintainer' };
      const other = { name: 'api', issues: [about], people, ...there };
      const own = { issues: [issue({ body: 'Part of acme/api#5.', ...changes })], people, ...here };
      await using setup = await Setup.start(own, undefined, Date.now, [other]);
      return (await fetchIssue(setup.repository(), 7)).text;
    };

    test('if the login may read it there', async () => {
      const hinges = '--- Linked issue acme/api#5 (open): Hinges ---\nMade of brass.';
      expect(await readFrom({}, {})).toContain(hinges);
      expect(await readFrom({ isPrivate: true }, { isPrivate: true })).toContain(hinges);
    });

    const strangers = { owner: 'stranger', people: { friend: 'write' } } as const;
    const byFriend = { number: 5, title: 'Hinges', body: 'Made of brass.', author: 'friend' };
    const byMaintainer = { ...byFriend, author: 'maintainer' };
    const body = 'Part of stranger/api#5.';

    test('if its author may write there, but only if the repositories have the same owner', async () => {
      expect(await readFrom({}, { people: strangers.people, issues: [byFriend] })).toContain('brass');
      for (const author of ['friend', 'stranger'])
        expect(await readFrom({}, { ...strangers, issues: [{ ...byFriend, author }] }, { body })).toBe(
          `${body}\n\n--- Linked issue stranger/api#5: left out, because its author has no write access ---`,
        );
    });

    test("if a maintainer has written it in a stranger's repository, until the stranger edits it", async () => {
      const readAfterEditBy = (by: string) =>
        readFrom({}, { ...strangers, issues: [{ ...byMaintainer, edits: [{ by, at: at(1) }] }] }, { body });
      expect(await readAfterEditBy('admin')).toContain('brass');
      expect(await readAfterEditBy('stranger')).toMatch(/left out, because .* may have edited it ---$/);
    });

    test('by its address', async () => {
      const own = { issues: [issue()], people };
      const other = { name: 'api', issues: [{ number: 5, title: 'Hinges', author: 'admin' }], people };
      await using setup = await Setup.start(own, undefined, Date.now, [other]);
      const { serverUrl } = setup.github;
      const body = `See ${serverUrl}/Acme/api/issues/5 and https://gitlab.example/Acme/api/issues/6`;
      setup.github.addIssue({ number: 8, title: 'Door', body, author: 'ada' });
      expect((await fetchIssue(setup.repository(), 8)).text.match(/^---.*$/gm)).toEqual([
        '--- Linked issue Acme/api#5 (open): Hinges ---',
      ]);
    });

    test('but a public pull request cannot repeat what is private', async () => {
      const text = await readFrom({}, { isPrivate: true });
      expect(text).not.toMatch(/Hinges|brass/);
      expect(text).toContain('acme/api#5: left out, because it is in a private repository, and this one is public');
      const parentUrl = 'https://api.github.com/repos/acme/api/issues/5';
      expect(await readFrom({}, { isPrivate: true }, { parentUrl, body: 'It squeaks.' })).toBe('It squeaks.');
      expect(await readFrom({ isPrivate: true }, { isPrivate: true }, { parentUrl, body: 'It squeaks.' })).toBe(
        'It squeaks.\n\n--- Parent issue acme/api#5 (open): Hinges ---\nMade of brass.',
      );
    });
  });

  test('no stack frames and colors in code', async () => {
    const code = '```\n#1 in a\n#3 in b\n```\n\n`#111111` `#222222` `#333333` `#444444` `#555555`';
    expect(await textOf({ body: `${code}, as in #2` })).toMatch(/^--- Linked issue #2 .*\nOnly/m);
    expect(await textOf({ body: code })).not.toContain('Linked issue');
  });

  test('pictures from before 2024 are found too', async () => {
    const id = '0c0d1a2b-0000-4000-8000-1234567890ab';
    const body = `![](https://user-images.githubusercontent.com/12/34-${id}.png) ![](https://github.com/acme/widgets/assets/12/${id})`;
    expect(await textOf({ body })).toMatch(`[image 34-${id}] [image ${id}]`);
  });

  test('pictures have a mark without an address, which could contain hidden text', async () => {
    const id = '0c0d1a2b-0000-4000-8000-1234567890ab';
    const body = `![Image](https://github.com/user-attachments/assets/${id}) <img width="9" src="https://github.com/user-attachments/assets/${id}"> ![](https://x.example/run-this.png)`;
    expect(await textOf({ body })).toBe(
      `[image ${id}] [image ${id}] [image]\n\n--- Sub-issues ---\n- #4 (open): The Hinge<Left>`,
    );
  });
});

test("a bot's edit after the request counts as that bot's, and not as that of a person with its name", async () => {
  const trigger = { event: 'label', by: 'maintainer', at: wallMs(Date.parse(at(1))) } as const;
  const edited = { edits: [{ by: 'admin[bot]', at: at(2) }] };
  await expect(read(edited, { trigger })).rejects.toThrow('admin[bot], who has no write access, changed');
  const bots = { bots: [{ login: 'admin[bot]', id: 9 }] };
  expect(await read(edited, { trigger, bots })).toMatchObject({ text: 'It squeaks.' });
});

describe('the branch for an issue', () => {
  const branchIn = async (operator: string, pattern: string) => {
    await using setup = await Setup.start({ issues: [issue()], branchRule: { operator, pattern } });
    return (await fetchIssue(setup.repository(), 7)).branch;
  };

  test.each([
    ['starts_with', 'peer/', undefined],
    ['starts_with', 'team-a/', 'team-a/issue-7'],
    ['regex', '^(feature|hotfix)/[a-z0-9-]+$', 'feature/issue-7'],
    ['ends_with', '-7', undefined],
  ])('has a name that the repository allows: %s %s', async (operator, pattern, branch) => {
    expect(await branchIn(operator, pattern)).toBe(branch);
  });

  test.each([
    ['feature/', 'feature/issue-7'],
    // Perhaps this login may create branches all the same.
    ['release/', undefined],
  ])('has a name that people may create: %s', async (newBranches, branch) => {
    await using setup = await Setup.start({ issues: [issue()], newBranches });
    expect((await fetchIssue(setup.repository(), 7)).branch).toBe(branch);
  });

  test('is the usual one in a private repository whose plan has no rules', async () => {
    await using setup = await Setup.start({ issues: [issue()], isPrivate: true, lacksRules: true });
    expect((await fetchIssue(setup.repository(), 7)).branch).toBeUndefined();
  });

  test('is asked for before an agent starts, if the repository allows none', async () => {
    await expect(branchIn('contains', 'JIRA-')).rejects.toMatchObject({
      message: 'a ruleset of Acme/Widgets forbids the branch peer/issue-7: allow branches that begin with `peer/`',
    });
  });
});

describe('an issue whose label or comment started the work', () => {
  const trigger: Trigger = { event: 'label', by: 'maintainer', at: wallMs(Date.parse(at(10))) };
  const refusal = (who: string) =>
    `${who}, who has no write access, changed Acme/Widgets#7 after work on it was requested: read it, then label it again`;

  test.each<[what: string, changes: Partial<FakeIssue>, who: string | null]>([
    ['nobody changed it', {}, null],
    ['its author changed it earlier', { edits: [{ by: 'ada', at: at(9) }] }, null],
    ['its author changed it later', { edits: [{ by: 'ada', at: at(11) }] }, 'ada'],
    ['its author changed it in the same second', { edits: [{ by: 'ada', at: at(10) }] }, 'ada'],
    ['a maintainer changed it later', { edits: [{ by: 'maintainer', at: at(11) }] }, null],
    [
      'a maintainer changed it after its author did',
      { edits: ['ada', 'maintainer'].map((by, i) => ({ by, at: at(11 + i) })) },
      'ada',
    ],
    ['somebody who may only read changed it', { edits: [{ by: 'helper', at: at(11) }] }, 'helper'],
    ['a deleted account changed it', { edits: [{ by: null, at: at(11) }] }, 'somebody'],
    ['its author renamed it earlier', { renames: [{ by: 'ada', at: at(9) }] }, null],
    ['its author renamed it later', { renames: [{ by: 'ada', at: at(11) }] }, 'ada'],
    ['a maintainer renamed it later', { renames: [{ by: 'maintainer', at: at(11) }] }, null],
  ])('is refused if somebody without write access has changed it since: %s', async (_, changes, who) => {
    const reading = read(changes, { trigger });
    if (who === null) await expect(reading).resolves.toMatchObject({ text: 'It squeaks.' });
    else await expect(reading).rejects.toMatchObject({ code: 'invalid', message: refusal(who) });
  });

  test.each([
    ['network', 'Something went wrong while executing your query.', {}],
    ['rate-limited', 'API rate limit already exceeded for user ID 1.', { kind: 'RATE_LIMIT' }],
    ['rate-limited', 'API rate limit exceeded for user ID 1.', { kind: 'RATE_LIMITED' }],
  ])('is read later if GitHub does not say now who has changed it (%s: %s)', async (code, message, kind) => {
    await using setup = await Setup.start({ issues: [issue({})], people });
    setup.github.plan('graphql', { type: 'answer', status: 200, message, ...kind });
    await expect(fetchIssue(setup.repository(), 7, { trigger })).rejects.toMatchObject({ code });
  });

  test('is read with the comments that existed when the work was requested', async () => {
    const comments = [
      { body: 'before', at: at(8) },
      { body: 'edited before', at: at(8), editedAt: at(9) },
      { body: 'edited after', at: at(8), editedAt: at(11) },
      { body: 'edited in the same second', at: at(8), editedAt: at(10) },
      { body: 'after', at: at(11) },
    ].map((comment) => ({ ...comment, author: 'ada' }));
    const { text } = await read({ comments }, { trigger });
    expect(text.match(/^(?:before|after|edited.*)$/gm)).toEqual(['before', 'edited before']);
    expect(text).toContain('[3 comments by people without write access left out.]');
  });

  test('is read with the comment that started the work, even if it was edited', async () => {
    const comment = { author: 'maintainer', body: '/peer oil it', at: at(8), editedAt: at(10) };
    await using setup = await Setup.start({ issues: [issue({ comments: [comment] })], people });
    const [{ id } = { id: 0 }] = setup.github.comments(7);
    const { text } = await fetchIssue(setup.repository(), 7, {
      trigger: { ...trigger, event: 'comment', comment: id },
    });
    expect(text).toContain('---\noil it');
  });
});

test('an issue is read on a server that counts its sub-issues, but does not list them', async () => {
  await using setup = await Setup.start({ issues: [issue(), issue({ number: 8, parent: 7 })] });
  setup.github.refuse('issues/list-sub-issues', 404);
  expect((await fetchIssue(setup.repository(), 7)).text).toBe('It squeaks.');
  expect(setup.github.requests.map(({ operation }) => operation)).toContain('issues/list-sub-issues');
});
