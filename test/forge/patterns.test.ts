import { expect, test } from 'vitest';
import { satisfiesPattern } from '../../src/forge/patterns.ts';

const allows = (pattern: string, text: string, negate = false): boolean =>
  satisfiesPattern({ operator: 'regex', pattern, negate }, text);

test.each([
  [String.raw`\A[0-9a-z/_-]+$`, 'peer/issue-7', 'Apeer'],
  ['(?i)^[A-Z0-9/_-]+$', 'peer/issue-7', 'peer 7'],
  [String.raw`(?m)\Afix$`, 'fix\nmore', 'more\nfix'],
  [String.raw`(?m)^fix\z`, 'more\nfix', 'fix\nmore'],
  [String.raw`^fix\/issue\-\d+$`, 'fix/issue-7', 'peer/issue-7'],
  [String.raw`^a\\A$`, String.raw`a\A`, 'a'],
])('the RE2 pattern %s of a ruleset allows %j, and forbids %j', (pattern, allowed, forbidden) => {
  expect([allows(pattern, allowed), allows(pattern, forbidden)]).toEqual([true, false]);
});

test.each(['^[[:lower:]/]+', String.raw`\Qpeer/\E`, '(?P<kind>peer)/', 'peer/(?i)ISSUE'])(
  'the pattern %s, which JavaScript lacks, forbids nothing',
  (pattern) => {
    expect([allows(pattern, 'peer/issue-7'), allows(pattern, 'peer/issue-7', true)]).toEqual([true, true]);
  },
);
