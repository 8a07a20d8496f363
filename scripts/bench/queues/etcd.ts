import { Etcd3 } from 'etcd3';
import type { Program } from './queue.ts';

/**
 * A claim queue: every worker sees a new task, and the first one that creates its claim gets it. A claim has a lease of
 * 5 s, so the others can take the task if the worker is lost.
 */
export const etcd: Program = {
  command: 'etcd',
  args: (port, folder) => [
    ...['--data-dir', folder, '--log-level', 'error', '--name', 'one'],
    ...['--listen-client-urls', `http://127.0.0.1:${port}`, '--advertise-client-urls', `http://127.0.0.1:${port}`],
    ...['--listen-peer-urls', `http://127.0.0.1:${port + 1}`],
    ...['--initial-advertise-peer-urls', `http://127.0.0.1:${port + 1}`],
    ...['--initial-cluster', `one=http://127.0.0.1:${port + 1}`],
  ],
  connect: async (port) => {
    const client = new Etcd3({ hosts: `127.0.0.1:${port}` });
    try {
      await client.get('ready').string();
    } catch (error) {
      client.close();
      throw error;
    }
    return {
      submit: async (task) => void (await client.put(`task/${task}`).value('')),
      work: async (onTask) => {
        const lease = await client.lease(5).grant();
        const claim = async (task: string): Promise<void> => {
          const key = `claim/${task}`;
          const put = client.put(key).value('').lease(lease);
          const { succeeded } = await client.if(key, 'Create', '==', 0).then(put).commit();
          if (!succeeded) return;
          onTask(task);
          await client.delete().key(`task/${task}`);
        };
        const watcher = await client.watch().prefix('task/').create();
        watcher.on('put', ({ key }) => claim(key.toString().slice('task/'.length)));
      },
    };
  },
};
