import { expect, test } from 'vitest';
import { confirmReadAccess, openReadAccess, withoutForbiddenWork } from '../../../../src/agents/attempt/read-access.ts';
import type { Forge } from '../../../../src/forge/forge.ts';
import { checkpointSchema } from '../../../../src/protocol/checkpoint.ts';
import { jobFor, savedWork, taskFor } from '../../support.ts';

const checkpoint = checkpointSchema.parse({
  blob: 'a'.repeat(64),
  bytes: 1,
  base: 'b'.repeat(40),
  commit: 'c'.repeat(40),
  attempt: 1,
  number: 1,
  finished: false,
  session: null,
  with: [42],
  at: 1,
});

test('work that was saved under an ended grant is dropped, but a person’s handed-over work is not', () => {
  const resume = (task: ReturnType<typeof taskFor>) =>
    withoutForbiddenWork({ ...jobFor(task, 2), saved: savedWork(task, checkpoint) }, []);
  expect(resume(taskFor('/origin')).saved).toBeNull();
  const handover = taskFor('/origin', { source: { type: 'prompt', handover: checkpoint } });
  expect(() => resume(handover)).toThrow('--with no longer allows');
});

test.each([
  ['web-app', [42]],
  ['web', undefined],
])('a watch that was renamed from web to web-app grants a new task in %s the repositories %j', async (name, ids) => {
  let asked: readonly number[] | undefined;
  const resolveOthers: Forge['resolveOthers'] = async (wanted) => {
    asked = wanted;
    return [];
  };
  const deps = {
    task: taskFor('/origin', { repository: { type: 'github', owner: 'acme', name } }),
    watchOf: () => ({ owner: 'acme', name: 'web-app', with: [42] }),
    backoffMs: [],
    signal: new AbortController().signal,
  };
  await openReadAccess(deps as unknown as Parameters<typeof openReadAccess>[0], { resolveOthers } as Forge);
  expect(asked).toEqual(ids);
});

test('work is not published if the watch has ended the grant while the agent worked', async () => {
  const confirm = (granted: readonly number[]) => {
    const deps = {
      task: taskFor('/origin', { repository: { type: 'github', owner: 'acme', name: 'web' }, with: [42] }),
      watchOf: () => ({ owner: 'acme', name: 'web', with: granted }),
      backoffMs: [],
      signal: new AbortController().signal,
    };
    const others = [{ id: 42, slug: 'acme/api' }] as unknown as Parameters<typeof confirmReadAccess>[2];
    return confirmReadAccess(deps as unknown as Parameters<typeof confirmReadAccess>[0], {} as Forge, others);
  };
  await confirm([42]);
  await expect(confirm([])).rejects.toMatchObject({ code: 'grant-ended' });
});
