// @module-tag slow
// @module-tag ci

/** `BAD_DAY_SEEDS=1-20` runs other seeds, each with ten issues. */
import { expect, test } from 'vitest';
import { liveDay } from './day.ts';

const [first = 1, last = first] = process.env.BAD_DAY_SEEDS?.split('-').map(Number) ?? [];
const seeds = Array.from({ length: last - first + 1 }, (_, index) => first + index);
const issueCount = process.env.BAD_DAY_SEEDS === undefined ? 4 : 10;

/** All that the mesh has to say on such a day. */
const trueTexts = new RegExp(
  [
    /^<!-- issue-mesh:progress -->\n\*\*issue-mesh\*\* (?:is looking for a PC|is done|has a result)/.source,
    /the reviewer who requested changes must approve/.source,
  ].join('|'),
);

test.each(seeds)('bad day %i ends as a good day does', async (seed) => {
  let wrongAnswers = { count: 0 };
  const day = await liveDay(issueCount, ({ github }) => {
    wrongAnswers = github.startBadDay(seed);
  });
  const issues = Array.from({ length: issueCount }, (_, index) => `issue ${index + 1}`);
  const answers = day.objectedPulls.map((pull) => `reviews ${pull}`);
  expect(wrongAnswers.count / day.requestCount).toBeGreaterThan(0.03);
  expect(answers).not.toEqual([]);
  expect.soft(day.agents.toSorted()).toEqual([...issues, ...answers].sort());
  expect
    .soft(day)
    .toMatchObject({ mergedCount: issueCount, cancelledCount: 0, overruledPulls: [], deletedCommentCount: 0 });
  expect.soft(day.comments.filter((comments) => new Set(comments).size < comments.length)).toEqual([]);
  expect.soft([...day.texts].filter((text) => !trueTexts.test(text))).toEqual([]);
});
