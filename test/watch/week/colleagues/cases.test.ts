// @module-tag slow
// @module-tag ci

import { describe, expect, test } from 'vitest';
import { describeReason } from '../../../../src/view/text/reason-text.ts';
import { type StoredPull, updater } from '../forge.ts';
import { Steady } from '../scripts/script.ts';
import { alice, bob, carol } from './accounts.ts';
import { largeTitle, type OwnedMesh } from './owned-mesh.ts';
import { inTeam, type Team } from './team.ts';

/** Plays a story in which agents and CI succeed, and expects that no rule is broken. */
const play =
  (script: (team: Team, ofAlice: OwnedMesh, ofBob: OwnedMesh) => Promise<void>) => async (): Promise<void> => {
    const { violations, story } = await inTeam(new Steady(0), false, (team) => script(team, ...team.meshes));
    expect(violations, `\n${story}\n`).toEqual([]);
  };

/** Such as `issue 1` or `reviews 2`. */
const workOf = ({ agentTasks }: OwnedMesh): readonly string[] =>
  agentTasks.map(({ body: { source } }) =>
    source.type === 'prompt' ? '' : `${source.type === 'pull' ? source.why : 'issue'} ${source.number}`,
  );

const postsOn = ({ writes }: OwnedMesh, number: number): readonly string[] =>
  writes.flatMap(({ type, place, body = '' }) => (type === 'post' && place === number ? body : []));

/** Alice's mesh turns issue 1 into pull request 2. */
async function openOwnPull(team: Team): Promise<StoredPull> {
  team.file(alice);
  await team.settle();
  return team.forge.pulls.get(2) ?? expect.unreachable();
}

describe('a request', () => {
  test(
    'of a colleague starts nothing, gets no reaction, and is explained by `peer task`',
    play(async (team, ofAlice, ofBob) => {
      team.file(carol);
      team.say(1, carol, '/peer approve');
      await team.settle();
      expect([...ofAlice.writes, ...ofBob.writes]).toEqual([]);
      const explanation = { ...(await ofAlice.explain(1)), isPolled: true };
      expect(explanation.refused).toMatchObject([{ by: 'carol', refusal: expect.stringMatching(/only from alice/) }]);
      expect(describeReason(explanation, String).next).toMatch(/only from alice\.$/);
      team.say(1, alice, '/peer');
      await team.settle();
      expect([workOf(ofAlice), workOf(ofBob)]).toEqual([['issue 1'], []]);
    }),
  );

  test.each([
    ['its author was listed', [alice, carol]],
    ['the restriction was lifted', []],
  ])('from before %s starts nothing, and a later one does', (_, people) =>
    play(async (team, ofAlice, ofBob) => {
      ofBob.stop();
      team.file(carol);
      await team.pass(1_000);
      ofAlice.list(people);
      await team.settle();
      await ofAlice.start();
      await team.settle();
      expect(ofAlice.writes).toEqual([]);
      team.file(carol);
      await team.settle();
      expect(workOf(ofAlice)).toEqual(['issue 2']);
    })(),
  );

  test(
    'of the owner still counts after the list has changed',
    play(async (team, ofAlice) => {
      ofAlice.stop();
      team.file(alice);
      await team.pass(5_000);
      ofAlice.list([alice, carol]);
      await ofAlice.start();
      await team.settle();
      expect(workOf(ofAlice)).toEqual(['issue 1']);
    }),
  );

  test(
    'of a bot counts from the time at which it was allowed',
    play(async (team, ofAlice) => {
      const handOver = () => team.label(team.openPull(updater).number, updater, true);
      handOver();
      await team.pass(1_000);
      ofAlice.list([alice], [updater]);
      await team.pass(1_000);
      handOver();
      await team.settle();
      expect(new Set(ofAlice.writes.map(({ place }) => place))).toEqual(new Set([2]));
    }),
  );

  test(
    "of a colleague does not answer an agent's question",
    play(async (team, ofAlice) => {
      ofAlice.fates.push('asks');
      team.file(alice);
      await team.settle();
      team.say(1, carol, '/peer the second one');
      await team.settle();
      expect(workOf(ofAlice)).toEqual(['issue 1']);
      team.say(1, alice, 'The first one.');
      await team.settle();
      expect(workOf(ofAlice)).toEqual(['issue 1', 'issue 1']);
    }),
  );
});

describe('a colleague', () => {
  test(
    'stops the work, and cannot resume it',
    play(async (team, ofAlice, ofBob) => {
      team.file(alice);
      await team.pass(31_000);
      ofAlice.fates.push('crashes');
      team.say(1, carol, '/peer stop');
      await team.settle();
      team.say(1, carol, '/peer');
      await team.settle();
      expect([...ofAlice.mesh.archive.values()].map(({ state }) => state.phase.name)).toEqual(['cancelled']);
      expect(ofBob.writes).toEqual([]);
    }),
  );

  test(
    "with a mesh of his own merges the mesh's pull request",
    play(async (team, _, ofBob) => {
      const pull = await openOwnPull(team);
      team.say(2, bob, '/peer merge');
      await team.settle();
      expect([pull.state, ofBob.writes]).toEqual(['merged', []]);
    }),
  );

  test(
    'blocks the merge with a newer comment',
    play(async (team) => {
      const pull = await openOwnPull(team);
      team.say(2, alice, '/peer merge');
      await team.pass(1_000);
      team.say(2, carol, '/peer rename it first');
      await team.settle();
      expect(pull.state).toBe('open');
    }),
  );

  test(
    "does not approve the merge of somebody else's pull request that the mesh follows",
    play(async (team) => {
      const pull = team.openPull(carol);
      team.say(1, alice, '/peer');
      await team.settle();
      team.say(1, carol, '/peer merge');
      await team.settle();
      expect(pull.state).toBe('open');
      team.say(1, alice, '/peer merge');
      await team.settle();
      expect(pull.state).toBe('merged');
    }),
  );

  test(
    "waits with a review for the owner's `/peer`, which passes on what was written before it",
    play(async (team, ofAlice) => {
      const pull = await openOwnPull(team);
      team.review(pull, carol, 'Add wish1.', 'changes-requested');
      team.commentOnLine(pull, carol, 'Add wish2.');
      await team.settle();
      team.say(2, bob, '/peer add wish3');
      await ofAlice.start();
      await team.settle();
      expect([workOf(ofAlice), postsOn(ofAlice, 2)]).toEqual([
        ['issue 1'],
        [expect.stringMatching(/@alice can comment `\/peer`/)],
      ]);
      team.say(2, alice, '/peer');
      team.commentOnLine(pull, carol, 'Add wish4.');
      await team.settle();
      expect([workOf(ofAlice), [...ofAlice.heard].sort()]).toEqual([
        ['issue 1', 'reviews 2'],
        ['wish1', 'wish2', 'wish3'],
      ]);
      expect(postsOn(ofAlice, 2).filter((body) => body.includes('@alice'))).toHaveLength(2);
    }),
  );

  test(
    'starts no agent by editing a request that was passed on',
    play(async (team, ofAlice) => {
      const pull = await openOwnPull(team);
      team.say(2, carol, '/peer add wish1');
      await team.pass(1_000);
      team.say(2, alice, '/peer');
      await team.pass(1_000);
      const request = team.forge.commentsOn(pull.number).find(({ by }) => by === carol) ?? expect.unreachable();
      team.forge.editComment(request, carol, '/peer add wish2');
      await team.settle();
      expect(workOf(ofAlice)).toEqual(['issue 1']);
    }),
  );
});

test(
  'failing CI is repaired without a request',
  play(async (team, ofAlice) => {
    const pull = await openOwnPull(team);
    pull.head.ci = 'failed';
    await team.settle();
    expect(workOf(ofAlice)).toEqual(['issue 1', 'checks 2']);
  }),
);

test(
  "a mesh does not work on another mesh's pull request, even for its owner",
  play(async (team, _, ofBob) => {
    await openOwnPull(team);
    team.label(2, bob, true);
    team.say(2, bob, '/peer add wish1');
    await team.settle();
    expect([ofBob.writes, (await ofBob.explain(2)).reason]).toEqual([[], { type: 'other-mesh' }]);
  }),
);

test(
  'two meshes on one issue each keep their own comment',
  play(async (team, ofAlice, ofBob) => {
    team.file(alice);
    team.say(1, bob, '/peer');
    await team.settle();
    const authors = team.forge.commentsOn(1).flatMap(({ by, body }) => (body.includes(':progress') ? by?.login : []));
    expect([authors.sort(), workOf(ofAlice), workOf(ofBob)]).toEqual([['alice', 'bob'], ['issue 1'], ['issue 1']]);
  }),
);

test(
  'a plan is approved and built only in the mesh that has made it',
  play(async (team, ofAlice, ofBob) => {
    team.file(alice, largeTitle);
    await team.settle();
    team.say(1, carol, '/peer approve');
    await team.settle();
    expect(workOf(ofAlice)).toEqual(['issue 1']);
    team.say(1, alice, '/peer approve');
    await team.settle();
    // Bob's mesh does not take over the plan, even after he has listed Alice, who has given up her mesh.
    ofAlice.stop();
    ofBob.list([bob, alice]);
    await ofBob.start();
    for (const pull of team.forge.openPulls()) team.forge.end(pull, carol);
    await team.settle();
    expect([workOf(ofAlice), workOf(ofBob), ofBob.writes]).toEqual([['issue 1', 'issue 2'], [], []]);
  }),
);

test(
  "on a third person's pull request, `/peer` does not repeat what a colleague has asked of his own mesh",
  play(async (team, ofAlice, ofBob) => {
    team.openPull(carol);
    team.say(1, bob, '/peer add wish1');
    await team.settle();
    team.say(1, alice, '/peer');
    await team.settle();
    expect([workOf(ofAlice), workOf(ofBob)]).toEqual([[], ['reviews 1']]);
  }),
);

test(
  "a colleague's request on a parent does not reach the agents of the parts",
  play(async (team, ofAlice) => {
    team.file(alice, largeTitle);
    await team.settle();
    team.say(1, alice, '/peer approve');
    await team.settle();
    team.say(1, carol, '/peer add wish1');
    team.say(1, alice, '/peer add wish2');
    await team.settle();
    for (const pull of team.forge.openPulls()) team.forge.end(pull, carol);
    await team.settle();
    expect([...ofAlice.heard]).toEqual(['wish2']);
  }),
);
