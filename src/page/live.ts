import { createParser } from 'eventsource-parser';
import { useEffect, useState } from 'preact/hooks';
import type { StatusJson } from '../peer/control/schemas/peer.ts';
import type { TaskJson } from '../view/task-json.ts';
import { call, request, SignedOutError } from './api.ts';

interface Live {
  readonly status: StatusJson | null;
  readonly connection: 'open' | 'lost' | 'signed-out';
}

export const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

let lastHeardMs = Date.now();

/** The time of the state that the page shows. It stands still while the connection is lost. */
export const nowMs = (): number => lastHeardMs;

/** The peer writes to the stream at least every 10 s. */
const silenceMs = 25_000;
const connectTimeoutMs = 10_000;
const peersIntervalMs = 5_000;

/** Follows the mesh. A phone that wakes from sleep may hold a dead connection, so silence counts as a lost one. */
export function useMesh(): Live {
  const [live, setLive] = useState<Live>({ status: null, connection: 'open' });
  useEffect(() => {
    let connection = new AbortController();
    let deadlineMs = 0;

    const follow = async (signal: AbortSignal): Promise<void> => {
      deadlineMs = Date.now() + connectTimeoutMs;
      const { body } = await request('events', { signal });
      const reader = body?.pipeThrough(new TextDecoderStream()).getReader();
      const tasks = new Map<string, TaskJson>();
      let status: StatusJson | null = null;
      let peersDueMs = 0;
      const parser = createParser({
        onEvent: ({ event, data }) => {
          if (event === 'hello') status = null;
          if (event?.startsWith('peer-')) peersDueMs = 0;
          const task: TaskJson | null = event === 'task' ? JSON.parse(data) : null;
          if (task !== null) tasks.set(task.id, task);
        },
      });
      for (let chunk = await reader?.read(); chunk?.done === false; chunk = await reader?.read()) {
        deadlineMs = Date.now() + silenceMs;
        parser.feed(chunk.value);
        if (status === null) {
          status = await call('status', { signal });
          for (const task of status.tasks) tasks.set(task.id, task);
        } else if (Date.now() > peersDueMs) {
          status = Object.assign(
            status,
            { queues: [], waitingIssues: [], claims: [] },
            await call('peers', { signal }),
          );
          peersDueMs = Date.now() + peersIntervalMs;
        }
        lastHeardMs = Date.now();
        setLive({ status: { ...status, tasks: [...tasks.values()] }, connection: 'open' });
      }
    };

    const keepFollowing = async (): Promise<void> => {
      for (;;) {
        connection = new AbortController();
        const error: unknown = await follow(connection.signal).catch((reason) => reason);
        if (error instanceof SignedOutError) return setLive({ status: null, connection: 'signed-out' });
        if (connection.signal.reason === 'visible') continue;
        setLive(({ status }) => ({ status, connection: 'lost' }));
        await pause(2_000);
      }
    };
    setInterval(() => Date.now() > deadlineMs && connection.abort(), 1_000);
    document.addEventListener('visibilitychange', () => document.hidden || connection.abort('visible'));
    keepFollowing().catch(reportError);
  }, []);
  return live;
}
