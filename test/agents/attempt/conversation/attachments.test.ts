import { mkdirSync, readdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Attachments } from '../../../../src/agents/attempt/attachments.ts';
import { secrets } from '../../../../src/base/secrets/secrets.ts';
import type { TaskSource } from '../../../../src/protocol/task/source.ts';
import { Setup } from '../../../forge/github/setup.ts';
import { taskFor, useFolder } from '../../support.ts';

const folder = useFolder();

const source: TaskSource = { type: 'pull', number: 9, url: 'u', branch: 'b', why: 'checks', threads: [] };
const fetchImage = async () => ({ bytes: new Uint8Array([1]), extension: 'png' });

test('the whole log of a failed check is a redacted file, which a hint names', async () => {
  const task = taskFor('/r', { source: { ...source, logs: [{ name: 'test', jobId: 5, url: null }] } });
  const token = 'a-token-that-ci-has-printed-4f9c1e';
  secrets.register('CI_TOKEN', token);
  const attachments = new Attachments(
    task,
    { fetchCheckLog: async () => `not ok ${token}` },
    join(folder.path, 'logs'),
  );
  const [hint = ''] = await attachments.downloadForTask();
  const log = readFileSync(/\S+\.log/.exec(hint)?.[0] ?? '', 'utf8');
  expect([log.startsWith('not ok'), log.includes(token)]).toEqual([true, false]);
});

test.each([
  ['a classic token', 'repo', []],
  ['a fine-grained token', null, [expect.stringMatching(/could not download `crash.log`.*a classic token/)]],
])('with %s, people hear once of a private file that the agent lacks', async (_, scopes, comments) => {
  const issues = [{ number: 9, title: 'It crashes' }];
  await using setup = await Setup.start({ isPrivate: true, issues, files: { '1/crash.log': 'It broke.' } });
  setup.github.scopes = scopes;
  const prompt = `[the log](${setup.github.serverUrl}/user-attachments/files/1/crash.log)`;
  for (const attempt of ['first', 'second'])
    await new Attachments(
      taskFor('/r', { source, prompt }),
      setup.forge(),
      join(folder.path, attempt),
    ).downloadForTask();
  expect(setup.github.comments(9).map(({ body }) => body)).toEqual(comments);
});

test('the newest screenshot arrives after many older ones, under the path that the agent sees', async () => {
  const prompt = Array.from({ length: 30 }, (_, id) => `[image ${id}]`).join('\n');
  const attachments = new Attachments(
    taskFor('/r', { source, prompt }),
    { fetchImage },
    join(folder.path, 'many'),
    '/seen',
  );
  await attachments.downloadForTask();
  expect(attachments.localize('[image 15] [image 29]')).toBe(
    '[an image that could not be loaded] [image: /seen/picture-29.png]',
  );
});

test('an attachment of a note is not written through a link that the running agent has made', async () => {
  const [inside, outside] = [join(folder.path, 'linked'), join(folder.path, 'outside')];
  const attachments = new Attachments(taskFor('/r', { source }), { fetchImage }, inside);
  mkdirSync(outside);
  symlinkSync(outside, inside);
  await attachments.download('[image 1]');
  expect([readdirSync(outside), attachments.localize('[image 1]')]).toEqual([
    [],
    '[an image that could not be loaded]',
  ]);
});
