import { appendFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { SessionLog } from '../../../../src/agents/executors/codex/session-log.ts';
import { useFolder } from '../../support.ts';
import { recorded } from './support.ts';

const folder = useFolder();
const keep = (lines: readonly string[]): string => {
  const file = join(folder.path, 'session.jsonl');
  writeFileSync(file, `${lines.join('\n')}\n`);
  return file;
};

test('each call of the model counts once, and a finished turn has no reason to fail', () => {
  const log = new SessionLog(keep(recorded('finished-session')), folder.path);
  expect(log.poll()).toBe(true);
  expect(log).toMatchObject({
    callCount: 2,
    tokens: { input: 200, output: 40 },
    failureReason: null,
    resetsAtSeconds: null,
  });
  expect(log.poll()).toBe(false);
});

test('the end of a plan has a reason and a time', () => {
  const log = new SessionLog(keep(recorded('limit-midway-session')), folder.path);
  log.poll();
  expect(log).toMatchObject({
    callCount: 1,
    failureReason: { name: 'usage_limit_exceeded', status: null },
    resetsAtSeconds: 1_798_026_102,
  });
});

test('a rejected login has its status', () => {
  const log = new SessionLog(keep(recorded('rejected-session')), folder.path);
  log.poll();
  expect(log.failureReason).toEqual({ name: 'http_connection_failed', status: 401 });
});

test('a conversation that goes on tells only what is new, also if a line comes in two parts', () => {
  const file = keep(recorded('limit-midway-session'));
  const log = SessionLog.resume(file, folder.path);
  expect(log).toMatchObject({
    callCount: 0,
    tokens: { input: 0, output: 0 },
    failureReason: null,
    resetsAtSeconds: null,
  });
  const line = recorded('finished-session').at(-2) ?? '';
  appendFileSync(file, line.slice(0, 100));
  log.poll();
  expect(log.callCount).toBe(0);
  appendFileSync(file, `${line.slice(100)}\n`);
  log.poll();
  expect(log).toMatchObject({ callCount: 1, tokens: { input: 100, output: 20 } });
});

test('what an agent puts in its place is not read', () => {
  const link = join(folder.path, 'link');
  symlinkSync(keep(recorded('finished-session')), link);
  expect(new SessionLog(link, folder.path).poll()).toBe(false);
  expect(new SessionLog(folder.path, folder.path).poll()).toBe(false);
  expect(
    new SessionLog(keep(['{"type":"event_msg","payload":{"type":"token_count","info":{}}', '{']), folder.path),
  ).toMatchObject({
    callCount: 0,
  });
});
