import { expect, test } from 'vitest';
import { taskJson } from '../../../../src/peer/control/json.ts';
import { findResultDetails } from '../../../../src/protocol/stored/texts.ts';
import { World } from '../../../sim/world.ts';
import { firstTask, five, names } from '../support.ts';

test('every PC gets the details of a result, apart from its summary and its history', () => {
  const checks = Array.from({ length: 100 }, (_, index) => ({
    command: `job ${index}`,
    result: 'passed',
    reason: null,
  }));
  const result = { branch: 'peer/x', commit: null, pullRequest: null, nothingToDo: true } as const;
  const report = { type: 'done', result, costUsd: null, summary: 'Done.', resultDetails: { checks } } as const;
  const world = new World(five, { agent: () => [[100, report]] });
  const id = firstTask(world);
  world.runFor(5_000);
  for (const name of names) {
    const view = world.task(name, id) ?? expect.unreachable();
    expect(taskJson(view)).toMatchObject({ summary: 'Done.', result: { details: { checks } } });
    expect(JSON.stringify(taskJson(view).history)).not.toContain('job');
    const story = view.story.toSpliced(
      view.story.findIndex(({ detailsOf }) => detailsOf),
      1,
    );
    expect(findResultDetails({ ...view, story })).toBeNull();
  }
});
