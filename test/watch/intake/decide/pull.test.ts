import { expect, test } from 'vitest';
import { answerMarker, onceMarker } from '../../../../src/forge/text/marker.ts';
import { bot, day, idAt, labeled, onPull, person, said, summarize, unlabeled } from './desk.ts';

const [at, justNow] = [day(15), day(19.9)];
const merge = said(at, '/peer merge');
const byMesh = (body: string) => said(day(16), body, person('mesh'));
const fork = { isInFork: true };

test.each<[string, Parameters<typeof onPull>, outcome: string, isAdopted: boolean]>([
  ['no command', [[said(at, 'Nice.')]], 'nothing: no-command', false],
  ['the label', [[labeled(at)]], 'accept: followed', true],
  ['the plan label', [[labeled(at, person('anna'), 'peer:plan')]], 'nothing: no-command', false],
  ['`/peer merge`', [[merge]], 'accept: followed', true],
  [
    '`/peer merge` by mail',
    [[said(at, '/peer merge\r\n\r\nOn Monday, robot <a@b.org> wrote:\r\n\r\n> Closes #1.\r\n')]],
    'accept: followed',
    true,
  ],
  [
    '`/peer merge` by an allowed bot',
    [[said(at, '/peer merge', bot('helper[bot]', 77))]],
    'ignore: not-allowed',
    false,
  ],
  ['`/peer merge` from before the watch', [[said(day(9), '/peer merge')]], 'nothing: too-old', false],
  ['`/peer merge` on a fork', [[merge], fork], 'answer merge-fork: due', false],
  [
    '`/peer merge` that an older version has refused',
    [[merge, byMesh(`${answerMarker(idAt(at))}\nNo.`)]],
    'nothing: answered',
    false,
  ],
  [
    '`/peer merge` that an older version has ignored',
    [[merge, byMesh(`No.\n\n${onceMarker(`no yes ${idAt(at)}`)}`)]],
    'nothing: answered',
    false,
  ],
  [
    '`/peer merge` after the merge',
    [[merge], { state: 'merged', endedAt: day(14) }],
    'answer pull-ended: pull-ended',
    false,
  ],
  ['`/peer` on a locked fork', [[said(at, '/peer')], { ...fork, pushObstacle: 'no' }], 'answer problem: due', false],
  ['a label that was removed', [[labeled(at), unlabeled(justNow)]], 'accept: stopped', true],
  ['a stop without work', [[said(justNow, '/peer stop')]], 'record-stop: stopped', false],
  ['an approval', [[said(at, '/peer approve')]], 'answer no-plan: no-command', false],
])('on somebody else’s pull request: %s', async (_, given, outcome, isAdopted) => {
  const decision = await onPull(...given);
  expect([summarize(decision), decision.adoptedAt !== undefined]).toEqual([outcome, isAdopted]);
});

test('only the label or `/peer` lets an agent work there, and a stop ends that', async () => {
  const reasonOf = async (...items: Parameters<typeof onPull>[0]) => (await onPull(items)).reason;
  expect(await reasonOf(merge)).toMatchObject({ isMergeOnly: true });
  expect(await reasonOf(labeled(day(14)), merge)).toMatchObject({ isMergeOnly: false });
  expect(await reasonOf(labeled(day(13)), said(day(14), '/peer stop'), merge)).toMatchObject({ isMergeOnly: true });
});

test('a request reaches the agent of a running follow-up', async () => {
  const rounds = [{ requestedAt: day(14), endedAt: null, pull: 7 }];
  expect(summarize(await onPull([said(at, '/peer use cents')], {}, { own: {}, rounds }))).toBe('note: followed');
});

test('the mesh never merges its own change to its checks', async () => {
  expect(summarize(await onPull([merge], {}, { own: { needsPerson: true } }))).toBe(
    'answer merge-own-checks: followed',
  );
});
