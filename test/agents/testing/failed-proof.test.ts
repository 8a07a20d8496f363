// @module-tag slow

import { beforeEach, expect, test } from 'vitest';
import { asModel } from '../pc.ts';
import { counted, useVerify } from './support.ts';

const { pc, start } = useVerify();

/** Each file in `test/` is a test, which passes if `a.c` contains its text. */
beforeEach(() => {
  pc.personPushes({
    Makefile: '.PHONY: test\ntest:\n\t@for f in test/*; do grep -qf $$f a.c || exit 1; echo ok $$f; done\n',
    'a.c': 'sum\n',
    'test/sum': 'sum\n',
  });
});

const agentWith = (secondTurn: string, firstTest = 'test/new'): string =>
  `${counted} if [ $n = 1 ]; then echo fixed >> a.c; echo su > ${firstTest}; echo First.; else ${secondTurn}; fi`;

async function work(executor: Parameters<typeof start>[0]['executor'], testPath = 'test/new') {
  const attempt = start({ executor });
  const [result, log] = [await attempt.published(), await attempt.log()];
  const askedCount = log.split('asking the agent about its new tests').length - 1;
  return { ...result, log, askedCount, test: pc.fileOf(attempt.job.task, testPath), body: pc.forge.pulls[0]?.body };
}

test('a test that also passes on the old code goes back to the agent, and the better test is published', async () => {
  expect(await work(asModel(agentWith('cat >&2; echo fixed > test/new; echo Second.')))).toMatchObject({
    verified: true,
    askedCount: 1,
    test: 'fixed',
    log: expect.stringContaining('as in a refactoring, changing nothing is right'),
    body: expect.stringMatching(/First\..*Second\..*fail on the old code/s),
  });
});

test.each([
  ['changes nothing', 'echo It is a refactoring.', 'It is a refactoring.'],
  ['crashes', 'echo fixed > test/new; exit 1', 'Not included'],
  ['breaks the tests', 'echo broken > test/new', 'Not included'],
])('the verified work is published if the agent then %s', async (_, secondTurn, text) => {
  const { log, ...found } = await work(asModel(agentWith(secondTurn)));
  expect(found).toMatchObject({ verified: true, askedCount: 1, test: 'su', body: expect.stringContaining(text) });
  expect(log).not.toMatch(/asking the agent for a fix|proven no more/);
});

test('a program is not asked', async () => {
  expect(await work(agentWith('exit 1'))).toMatchObject({ verified: true, askedCount: 0 });
});

test('an agent that only edits an old test is not asked', async () => {
  expect(await work(asModel(agentWith('exit 1', 'test/sum')), 'test/sum')).toMatchObject({
    verified: true,
    askedCount: 0,
  });
});
