import { expect, it } from 'vitest';
import { groupWork } from '../../../src/view/groups.ts';
import { createTitleFormatter, rowTitle } from '../../../src/view/text/titles.ts';
import { piecesOfWork } from '../../../src/view/work.ts';
import { at, followUp } from '../steps.ts';

it('the row of an update has its repository and the pull request’s own title', () => {
  const tasks = [
    followUp('checks:1', 1, { title: 'Fix the checks of #2: Update left, see #2: it' }),
    followUp('recheck:1', 2, {
      title: 'Test #2: Update right',
      key: 'github:acme/shop!2:recheck:1',
      repository: 'acme/shop',
    }),
  ];
  const rows = groupWork(piecesOfWork(tasks), Date.parse(at(3))).flatMap((group) => group.rows);
  const titleOf = createTitleFormatter(tasks);
  expect(rows.map((row) => rowTitle(row, titleOf)).toSorted()).toEqual([
    'shop#2 Update right',
    'widgets#2 Update left, see #2: it',
  ]);
});
