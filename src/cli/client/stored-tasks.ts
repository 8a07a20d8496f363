/**
 * Serves this PC's tasks, logs and saved work while its peer is off. It reads a copy of the store, because opening
 * LevelDB takes its lock, which would keep out other commands and a peer that starts.
 */
import { existsSync } from 'node:fs';
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { AttemptLogs } from '../../agents/context/attempt-log.ts';
import { createTempFolder } from '../../base/files/temp-folder.ts';
import { CheckpointFolder } from '../../peer/checkpoints/folder.ts';
import type { TaskView } from '../../peer/core/step/io.ts';
import { emptyStoredState, type StoredState } from '../../peer/core/step/stored.ts';
import type { View } from '../../peer/core/view.ts';
import type { Home } from '../../peer/home/home.ts';
import { type RestoredState, restoreState } from '../../peer/restore.ts';
import type { PeerService } from '../../peer/service.ts';
import { createLevelStore } from '../../peer/store/level-store.ts';
import { compareStamps, stampOf } from '../../protocol/summary.ts';
import { type PeerId, wallMs } from '../../protocol/values/ids.ts';

/** Returns what this PC knows about tasks and peers, without its votes. Returns null if it has no store. */
export async function readStoredState(home: Home): Promise<RestoredState | null> {
  if (!existsSync(home.store)) return null;
  await using folder = await createTempFolder('peer-store-');
  const copy = join(folder.path, 'store');
  await cp(home.store, copy, { recursive: true, dereference: true });
  const store = createLevelStore(copy);
  // The peer has checked each signature before it stored the task.
  const restored = await restoreState(store, () => true);
  await store.close();
  const { tasks, tombstones, peers } = restored.stored;
  const knowledge = latestStates(restored.stored);
  return { ...restored, stored: { ...emptyStoredState(), tasks, knowledge, tombstones, peers } };
}

/** The newest state of an unfinished task is only in its register, where the next leader would find it. */
function latestStates({ knowledge, registers }: StoredState): StoredState['knowledge'] {
  const states = new Map(knowledge.map((entry) => [entry.task, entry.knowledge]));
  for (const { task, register } of registers) {
    if (register.accepted === null) continue;
    const { value: state, valueVersion: version } = register.accepted;
    const known = states.get(task);
    if (known === undefined || compareStamps(stampOf(state, version), stampOf(known.state, known.version)) > 0)
      states.set(task, { heardAt: wallMs(0), story: [], answers: [], ...known, state, version });
  }
  return [...states].map(([task, latest]) => ({ task, knowledge: latest }));
}

/** Whether no other PC stores the task, as after `peer run`. */
export const isStoredOnlyBy = (self: PeerId, { generation }: TaskView): boolean =>
  generation.electorate.every((peer) => peer === self);

/** Lets a client also show the tasks that only this PC has. Its core never learns of them, so it sends them to nobody. */
export function addOwnTasks(client: PeerService, stored: View, self: PeerId): void {
  const ownTasks = stored.tasks().filter((task) => isStoredOnlyBy(self, task));
  const meshView = client.view.bind(client);
  client.view = () => {
    const mesh = meshView();
    const added = ownTasks.filter(({ task }) => mesh.task(task.id) === null);
    return Object.assign(meshView(), {
      tasks: () => [...mesh.tasks(), ...added].sort((a, b) => a.task.body.createdAt - b.task.body.createdAt),
      task: (id) => mesh.task(id) ?? added.find(({ task }) => task.id === id) ?? null,
      repositories: () => [...mesh.repositories(), ...stored.repositories()],
      needsCheckpoints: (id) => (mesh.task(id) === null ? stored : mesh).needsCheckpoints(id),
    } satisfies Partial<View>);
  };
}

/** Lets a client read this PC's logs and saved work from the disk. */
export function addOwnFiles(client: PeerService, home: Home): void {
  const logs = new AttemptLogs(home.folder);
  const readRemoteLog = client.readLog.bind(client);
  client.readLog = async (query) => {
    const attempt = query.attempt ?? client.view().task(query.task)?.state.attemptsStarted ?? 0;
    const chunk = await logs.read({ ...query, attempt });
    return 'unavailable' in chunk ? readRemoteLog(query) : chunk;
  };
  const { checkpoints } = client;
  const folder = new CheckpointFolder(home.folder);
  const fetchRemote = checkpoints.fetch.bind(checkpoints);
  checkpoints.fetch = async (task, blob, ...rest) =>
    (await folder.find(task, blob)) ?? fetchRemote(task, blob, ...rest);
}
