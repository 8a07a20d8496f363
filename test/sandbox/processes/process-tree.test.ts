import { expect, test } from 'vitest';
import { ProcessTree } from '../../../src/sandbox/processes/process-tree.ts';
import type { ProcessInfo } from '../../../src/sandbox/processes/processes.ts';

const [shell, agent, server] = [10, 20, 21];
const living = (pid: number, fields: Partial<ProcessInfo> = {}): ProcessInfo => ({
  pid,
  ppid: 1,
  groupId: pid,
  sessionId: shell,
  startTime: `at ${pid}`,
  isTagged: false,
  ...fields,
});

/** What each scan finds, if these processes are there. */
function scans(...tables: readonly (readonly ProcessInfo[])[]): readonly (readonly number[])[] {
  const left = [...tables];
  const tree = new ProcessTree('mark', () => left.shift() ?? []);
  return tables.map(() => tree.scan());
}

const agentRuns = [living(shell), living(agent, { isTagged: true })];
const serverOf = (leader: number): ProcessInfo => living(server, { groupId: leader });

test('what a member has left in its process group is found after its end', () => {
  const found = scans(agentRuns, [living(shell), serverOf(agent)], [living(shell), serverOf(agent)]);
  expect(found).toEqual([[agent], [server], [server]]);
});

test('a parent comes before its children, also after the pids have wrapped around', () => {
  const chain = [living(3, { ppid: 5 }), living(5, { ppid: 32_767 }), living(32_767)];
  expect(scans(chain.map((info) => ({ ...info, isTagged: true })))).toEqual([[32_767, 5, 3]]);
});

test('a server without a readable tag is found if its command has exited before the first scan', () => {
  const tree = new ProcessTree('mark', () => [living(shell), serverOf(agent)]);
  expect(tree.scan()).toEqual([]);
  tree.addExitedLeader(agent);
  expect(tree.scan()).toEqual([server]);
});

test('a command without a readable tag is a member from its start, with its process group', () => {
  const tree = new ProcessTree('mark', () => [living(shell), living(agent), serverOf(agent)]);
  tree.addLeader(agent);
  expect(tree.scan()).toEqual([agent, server]);
});

test('once the command has exited, a process that gets its pid is a stranger, and so is its group', () => {
  const tree = new ProcessTree('mark', () => [living(shell), living(agent), serverOf(agent)]);
  tree.addLeader(agent);
  tree.addExitedLeader(agent);
  expect([tree.scan(), tree.scan()]).toEqual([[], []]);
});

test('a stranger is left alone, although the leader of its process group had the pid of a member that has ended', () => {
  const [nothing, another] = [[living(shell)], [living(shell), serverOf(agent)]];
  expect(scans(agentRuns, nothing, nothing, another)).toEqual([[agent], [], [], []]);
});

test('so is one whose leader got the pid of a member at once, and has ended too', () => {
  const reused = living(agent, { startTime: 'later' });
  const found = scans(agentRuns, [living(shell), reused, serverOf(agent)], [living(shell), serverOf(agent)]);
  expect(found).toEqual([[agent], [], []]);
});

test('killing gives up on a process that survives, and names it', async () => {
  // No system has a pid this large, so the signals reach nothing.
  const immortal = 2 ** 30;
  const tree = new ProcessTree('mark', () => [living(immortal, { isTagged: true })]);
  expect(await tree.kill(100)).toEqual([immortal]);
});
