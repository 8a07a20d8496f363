import { expect, test } from 'vitest';
import { filterGroups } from '../../src/view/filter.ts';
import { groupWork } from '../../src/view/groups.ts';
import type { TaskJson } from '../../src/view/task-json.ts';
import { piecesOfWork, type Work } from '../../src/view/work.ts';
import { at, step } from './steps.ts';

const issue = (number: number, title: string, id: string): TaskJson =>
  step(title, 1, { key: `github:acme/widgets#${number}`, id: id.padEnd(64, '0') as TaskJson['id'] });
const tasks = [issue(7, 'Cart', 'aaaa'), issue(17, 'Door', 'b7b7'), issue(2, 'Map', '7ccc')];
const badgeOf = ({ origin }: Work): string => ({ Cart: 'Ready', Door: 'Not ready' })[origin.title] ?? '';

test.each([
  ['7', ['Cart']],
  ['#17', ['Door']],
  ['7ccc', ['Map']],
  ['b7b7', ['Door']],
  ['ready', ['Cart']],
  ['not ready', ['Door']],
  ['doo', ['Door']],
])('the filter %j finds %j', (filter, titles) => {
  const nowMs = Date.parse(at(2));
  const groups = filterGroups(groupWork(piecesOfWork(tasks), nowMs), filter, () => '', nowMs, badgeOf);
  expect(groups.flatMap(({ pieces }) => pieces.map(({ origin }) => origin.title))).toEqual(titles);
});
