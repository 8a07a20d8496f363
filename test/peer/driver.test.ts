import { expect, it } from 'vitest';
import { promptKey } from '../../src/protocol/values/task-key.ts';
import { draftOf } from '../sim/pc/script.ts';
import { LocalMesh } from '../support/local-mesh.ts';
import { waitFor } from '../support/wait.ts';

const key = promptKey('1');

it('an observer that throws harms neither the peer nor the other observers', async () => {
  await using mesh = new LocalMesh();
  const { service } = await mesh.start(await mesh.pc('alpha'));
  const seen: string[] = [];
  service.subscribe(() => JSON.parse('<html>'));
  service.subscribe(() => Promise.reject(new Error('later')));
  service.subscribe(({ type }) => seen.push(type));
  await service.sendCommand({ type: 'submit', draft: draftOf({ key }), again: false });
  await mesh.alive(waitFor('the attempt to end', () => seen.includes('attempt-ended')));
});

it('a command for a peer that has stopped fails', async () => {
  await using mesh = new LocalMesh();
  const peer = await mesh.start(await mesh.pc('alpha'));
  await mesh.stop(peer);
  await expect(peer.service.sendCommand({ type: 'pause' })).rejects.toMatchObject({ code: 'stopping' });
});

it('a pasted token is hidden where the task is made, and names stay', async () => {
  await using mesh = new LocalMesh();
  const { service } = await mesh.start(await mesh.pc('alpha'));
  const text = `Why is ghp_${'x7Kq'.repeat(9)} refused by postgres://app:app@localhost?`;
  const names = {
    repository: { type: 'github', owner: 'acme', name: 'ghp_pages_template' },
    base: 'ghs_next_release',
  } as const;
  await service.sendCommand({
    type: 'submit',
    draft: draftOf({ key, title: text, prompt: text, ...names }),
    again: false,
  });
  const hidden = 'Why is *** refused by postgres://app:app@localhost?';
  expect(service.view().tasks()[0]?.task.body).toMatchObject({ title: hidden, prompt: hidden, ...names });
});
