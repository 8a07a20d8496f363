import { buildTaskFile, questionExitCode, taskVariables } from '../../src/agents/executors/command.ts';
import { specialistFieldsSchema } from '../../src/agents/specialists/parse.ts';
import { defaultSpecialist } from '../../src/agents/specialists/specialist.ts';
import { createLog } from '../../src/daemon/log/log.ts';
import { noticeVariables } from '../../src/daemon/notify/channels.ts';
import { type Notice, NoticeEvents } from '../../src/daemon/notify/notice.ts';
import { readyJson } from '../../src/daemon/startup/ready.ts';
import { toEventJson } from '../../src/peer/control/events.ts';
import type { PeerEvent } from '../../src/peer/core/step/io.ts';
import { originGenerationOf } from '../../src/protocol/coordination/generation.ts';
import { wallMs } from '../../src/protocol/values/ids.ts';
import { buildAgentEnvironment } from '../../src/sandbox/processes/environment.ts';
import { alpha, beta, FakeService, makeView } from '../../test/peer/control/fake-service.ts';
import { accepted, toJsonSchema } from './json-schema.ts';

/**
 * Data without a schema: one example of each, as the code makes it. The types of the examples are exact, so a field that
 * is new or gone does not compile until it is here too.
 */

const view = makeView('one');
const { id: task, body } = view.task;

const events: { readonly [Type in PeerEvent['type']]: Extract<PeerEvent, { type: Type }> } = {
  'peer-up': { type: 'peer-up', peer: beta, name: 'beta' },
  'peer-down': { type: 'peer-down', peer: beta, name: 'beta' },
  renamed: { type: 'renamed', name: 'alpha-2', because: beta },
  task: { type: 'task', task },
  story: { type: 'story', task, story: { at: wallMs(1), by: alpha, event: 'assigned', detail: '', attempt: 1 } },
  lease: { type: 'lease', task, change: 'won', ballot: { number: 1, peer: alpha, incarnation: 1 } },
  generation: { type: 'generation', task, generation: originGenerationOf(view.task) },
  'taken-over': { type: 'taken-over', task, generation: originGenerationOf(view.task) },
  'fork-met': { type: 'fork-met', task, generation: originGenerationOf(view.task) },
  'never-begun': { type: 'never-begun', task, key: body.key, title: body.title },
  watches: { type: 'watches' },
  'member-added': { type: 'member-added', peer: beta, name: 'beta' },
  'member-removed': { type: 'member-removed', peer: beta, name: 'beta', by: 'alpha' },
  'attempt-started': { type: 'attempt-started', task, attempt: 1 },
  'attempt-ended': { type: 'attempt-ended', task, attempt: 1, how: 'done' },
};

/** The events of `GET /api/events`, and the lines of a log in JSON that programs read. */
export function linesOfEvents(): readonly string[] {
  const service = new FakeService(view);
  const api = { url: 'http://127.0.0.1:8080', tokenIn: 'api-token' };
  // A `task` event carries a Task.
  const { task: _, ...others } = events;
  return [
    ...fieldsOf('log ready', readyJson(service, api)),
    ...Object.values(others).flatMap((event) => [
      ...fieldsOf(`event ${event.type}`, toEventJson(service, event)),
      ...fieldsOf(`log ${event.type}`, logged(event)),
    ]),
  ];
}

function logged(event: PeerEvent): unknown {
  let line = '';
  createLog('json', 'debug', (text) => {
    line = text;
  })('info', event.type, event);
  return JSON.parse(line);
}

const notice: Notice = {
  event: 'finished',
  title: '',
  text: '',
  url: '',
  page: '',
  task: view.task.id,
  key: body.key,
  repository: '',
};

export const linesOfNotices = (): readonly string[] => [
  ...fieldsOf('notification', notice),
  ...NoticeEvents.map((event) => `notification.event = "${event}"`),
  ...Object.keys(noticeVariables(notice)).map((name) => `notification variable ${name}`),
];

/** What a person's own agent gets and may do, and the fields of a specialist's file. */
export const linesOfAgents = (): readonly string[] => [
  ...Object.keys({ ...buildAgentEnvironment('', {}), ...taskVariables('', '') }).map(
    (name) => `agent variable ${name}`,
  ),
  ...fieldsOf('agent task file', buildTaskFile({ task: view.task, attempt: 1, specialist: defaultSpecialist })),
  `agent exit code ${questionExitCode}: question`,
  ...accepted('specialist file', toJsonSchema(specialistFieldsSchema)),
];

/** Without a type for null, which stands for something that the example does not have. */
function fieldsOf(name: string, value: unknown): readonly string[] {
  if (value === null) return [name];
  if (typeof value !== 'object') return [`${name}: ${typeof value}`];
  if (Array.isArray(value)) return [`${name}: array`];
  return Object.entries(value).flatMap(([field, one]) => fieldsOf(`${name}.${field}`, one));
}
