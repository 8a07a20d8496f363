import { expect, it } from 'vitest';
import { LogQueries } from '../../src/peer/log-queries.ts';
import type { Message } from '../../src/protocol/messages.ts';
import { messages, peer } from '../protocol/samples.ts';

it('a peer answers that it has no log if it cannot read its disk', async () => {
  const sent: Message[] = [];
  const unreadable = { readLog: (): Promise<never> => Promise.reject(new Error('EIO: i/o error, read')) };
  await new LogQueries(unreadable, (_, message) => sent.push(message)).handleQuery(peer, messages['log-query']);
  expect(sent).toEqual([{ type: 'log-piece', request: 'r', piece: null }]);
});
