// @module-tag slow

/** Stories about issues that wait without a task. All rules are checked at the end of each. */
import { expect, test } from 'vitest';
import type { Command } from '../../../../src/peer/core/step/io.ts';
import { anna } from '../forge.ts';
import { minuteMs, type Tampering, type WeekWorld } from '../world.ts';
import { playScript, runScript, type Script } from './script.ts';

const listOf = (...first: readonly number[]) => ({ count: first.length, first });

/** The agent of #1 changes nothing. #2 depends on #1, and #3 on #2. */
const behindAnswer: Script = async (world) => {
  world.fates.push('declines');
  world.person.file('peer', world.person.file('peer', world.person.file()));
  await world.settle();
};

test('an answer is notified once, and the issues behind it are listed until it is closed', async () => {
  const { story } = await playScript(async (world) => {
    await behindAnswer(world);
    expect(world.readWaitingIssues()).toMatchObject({ blocked: listOf(2, 3), blockers: listOf(1) });
    await world.handPollingTo('beta');
    world.forge.closeIssue(world.forge.issues.get(1) ?? expect.unreachable(), anna);
    await world.settle();
    expect(world.readWaitingIssues()).toMatchObject({ blocked: listOf(3), blockers: listOf(2) });
  });
  expect(story.filter((line) => line.includes('notifies: An agent has answered'))).toHaveLength(1);
});

test('issues that wait for each other, and those that wait for a slot, are listed', async () => {
  const script: Script = async (world) => {
    const { person, forge } = world;
    for (const blocker of [undefined, undefined, 4, 3]) person.file('peer', blocker);
    await world.settle();
    expect(forge.openPulls()).toHaveLength(1);
    expect(world.readWaitingIssues()).toEqual({
      repository: 'acme/widgets',
      blocked: listOf(3, 4),
      circular: listOf(3, 4),
      queued: listOf(2),
    });
    forge.closeIssue(forge.issues.get(4) ?? expect.unreachable(), anna);
    await world.pass(2 * minuteMs);
    expect(world.readWaitingIssues()).toEqual({ repository: 'acme/widgets', queued: listOf(2, 3) });
  };
  await playScript(script, { maxOpen: 1 });
});

const keepsWaitsToItself: Tampering = {
  service: ({ sendCommand }) => ({
    sendCommand: (command: Command) =>
      sendCommand(
        command.type === 'report' && command.report.type === 'waiting-issues'
          ? { ...command, report: { ...command.report, waiting: {} } }
          : command,
      ),
  }),
};

test('a poller that keeps the waits to itself breaks rule 31', async () => {
  const { violations } = await runScript(behindAnswer, {}, keepsWaitsToItself);
  expect(violations).toContain('rule 31: #2 waits, and the status does not say why');
});

const listWarnings = ({ forge }: WeekWorld, issue: number) =>
  forge.commentsOn(issue).flatMap(({ body }) => /started while .* still open/.exec(body) ?? []);

test('a `/peer` starts at once, and the mesh names the open dependencies once', async () => {
  await playScript(async (world) => {
    const { person, forge, decisions, fates } = world;
    const [free, dependent] = [forge.openIssue(anna), forge.openIssue(anna)];
    forge.issues.get(dependent)?.blockedBy.push(free);
    fates.push('declines', 'declines', 'declines');
    for (const issue of [dependent, dependent, free]) {
      person.request(issue);
      await world.settle();
    }
    expect(decisions.flatMap(({ kind, number }) => (kind === 'task' ? number : []))).toEqual([2, 2, 1]);
    expect([listWarnings(world, dependent), listWarnings(world, free)]).toEqual([
      ['started while #1 was still open'],
      [],
    ]);
  });
});
