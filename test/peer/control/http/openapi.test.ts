// @module-tag slow
// @module-tag ci

import { Ajv2020, type ValidateFunction } from 'ajv/dist/2020.js';
import addFormats from 'ajv-formats';
import * as fc from 'fast-check';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { stubControlDeps } from '../../../../src/peer/control/app.ts';
import { buildOpenApiDocument } from '../../../../src/peer/control/http/openapi.ts';
import { taskFieldDescriptions } from '../../../../src/peer/control/http/task-fields.ts';
import { httpRoutes } from '../../../../src/peer/control/routes.ts';
import { noWatchService } from '../../../../src/peer/control/watches.ts';
import { assign, initialState } from '../../../../src/protocol/state.ts';
import { wallMs } from '../../../../src/protocol/values/ids.ts';
import { watchKeyOf } from '../../../../src/protocol/watching/watch.ts';
import { Statuses } from '../../../../src/view/task/statuses.ts';
import { mergeReasonTypes } from '../../../../src/view/text/merge/merge-table.ts';
import { beta, draft, endedAs, FakeService, makeView } from '../fake-service.ts';
import { fitting, type Schema } from './arbitrary.ts';
import { Served } from './served.ts';

const someWatch = { owner: 'acme', name: 'widgets', label: 'peer', since: wallMs(1), bots: [], budgetUsd: 2 };
const open = makeView('open', { state: assign(initialState, beta, wallMs(1)) });
const ended = makeView('ended', { state: endedAs({ type: 'failed', reason: 'no way', final: true }) });
let service: FakeService;
let served: Served;

beforeAll(async () => {
  service = new FakeService(open, ended);
  const poller = { peer: beta, name: 'beta' };
  service.watched = [{ key: watchKeyOf(someWatch), watch: someWatch, poller, isOurs: false }];
  served = await Served.start(service, {
    extras: {
      ...stubControlDeps,
      handlers: { diff: () => ({ diff: '', truncated: false }) },
      createDraft: async ({ prompt = 'an issue' }) => ({ draft: { ...draft, prompt }, notes: ['a note'] }),
      watchService: { ...noWatchService, prepare: async () => ({ watch: someWatch, notes: ['a note'] }) },
    },
  });
});
beforeEach(() => {
  service.reply = ({ type }) => {
    if (type === 'submit' || type === 'retry') return { type: 'submitted', task: open.task.id };
    if (type === 'cancel') return { type: 'cancelled' };
    if (type === 'note') return { type: 'noted' };
    if (type === 'adopt') return { type: 'adopted', task: open.task.id, givenUp: [beta] };
    if (type === 'watch') return { type: 'watched' };
    if (type === 'unwatch') return { type: 'unwatched' };
    return { type: type === 'pause' ? 'paused' : 'resumed' };
  };
});
afterAll(() => served[Symbol.asyncDispose]());

interface Operation {
  readonly requestBody?: { readonly content: Content };
  readonly responses: Readonly<Record<string, { readonly content: Content }>>;
}
type Content = Readonly<Record<string, { readonly schema: Schema }>>;

const document = JSON.parse(JSON.stringify(buildOpenApiDocument('1.0.0'))) as {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, Schema>> };
};
const refs = Object.fromEntries(
  Object.entries(document.components.schemas).map(([name, schema]) => [`#/components/schemas/${name}`, schema]),
);
const operations = httpRoutes.map(({ method, path }) => {
  const operation = document.paths[path]?.[method.toLowerCase()];
  if (operation === undefined) throw new Error(`${method} ${path} is not in the document`);
  return { method, path, operation };
});

/** Forbids fields that the document does not name, since JSON Schema allows them by default. */
const strict = (schema: unknown): unknown => {
  if (Array.isArray(schema)) return schema.map(strict);
  if (typeof schema !== 'object' || schema === null) return schema;
  const inner = Object.fromEntries(Object.entries(schema).map(([key, value]) => [key, strict(value)]));
  return schema !== null && 'properties' in schema && 'type' in schema
    ? { additionalProperties: false, ...inner }
    : inner;
};
const ajv = new Ajv2020({ strict: false });
addFormats.default(ajv);
ajv.addSchema({ $id: 'api', ...(strict({ components: document.components }) as Schema) });

/** Checks an answer against the document. */
async function check({ responses }: Operation, response: Response): Promise<void> {
  const { content } = responses[response.status] ?? responses.default ?? { content: {} };
  const type = response.headers.get('content-type')?.split(';')[0] ?? '';
  const schema = content[type]?.schema;
  expect(schema, `${response.status} ${type}`).toBeDefined();
  if (type !== 'application/json') return void (await response.body?.cancel());
  const validate = validatorOf(JSON.stringify(schema).replaceAll('"#/', '"api#/'));
  validate(await response.json());
  expect(validate.errors).toBeNull();
}

const validators = new Map<string, ValidateFunction>();
/** Compiled only once, because compiling takes longer than a request. */
function validatorOf(schema: string): ValidateFunction {
  const validate = validators.get(schema) ?? ajv.compile(JSON.parse(schema) as Schema);
  validators.set(schema, validate);
  return validate;
}

/** From then on, the API refuses tasks. */
const ending = ['/api/stop', '/api/restart'];

const pathOf = (path: string, id: string): string => path.replace('{id}', encodeURIComponent(id));

describe('the OpenAPI document', () => {
  it('is served at /api/openapi.json', async () => {
    expect(await (await served.ask('/api/openapi.json')).json()).toMatchObject({
      openapi: '3.1.0',
      paths: document.paths,
    });
  });

  it('has each description of a task’s field, so that none names a field that is gone', () => {
    const task = JSON.stringify(document.components.schemas.Task);
    const lost = Object.entries(taskFieldDescriptions).filter(([, text]) => !task.includes(JSON.stringify(text)));
    expect(lost.map(([path]) => path)).toEqual([]);
  });

  it.each([
    ['status', Statuses],
    ['result.pullRequest.mergeReason', mergeReasonTypes],
  ])('explains every value of %s', (path, values) => {
    expect(values.filter((value) => !taskFieldDescriptions[path]?.includes(`\`${value}\``))).toEqual([]);
  });

  const asked = operations.filter(({ path }) => !ending.includes(path));
  it.each(asked)('describes the answer to $method $path', async ({ method, path, operation }) => {
    const repo = 'acme/widgets';
    const body =
      path === '/api/tasks' ? { body: { prompt: 'Fix it', repo } } : /watch/.test(path) ? { body: { repo } } : {};
    const task = /(?:retry|dismiss)$/.test(path) ? ended : open;
    const response = await served.ask(pathOf(path, task.task.id), { method, ...(method === 'POST' && body) });
    expect(response.status).toBeLessThan(300);
    await check(operation, response);
  });
});

describe('a request with arbitrary content', () => {
  const ids = fc.oneof(
    fc.constantFrom(open.task.id, ended.task.id, '7', '#7', 'a/b#7', '..', '%', '%00'),
    fc.string({ unit: 'grapheme', minLength: 1 }).filter((id) => !/^\.{1,2}$/.test(id)),
  );
  const withBody = operations.filter(({ path }) => !ending.includes(path));

  it.each(withBody)('to $method $path gets a documented answer, never a 5xx', async ({ method, path, operation }) => {
    const schema = operation.requestBody?.content['application/json']?.schema;
    const sound = schema === undefined ? fc.constant(undefined) : fitting(schema, refs);
    const body = method === 'GET' ? fc.constant(undefined) : fc.oneof({ weight: 4, arbitrary: sound }, fc.jsonValue());
    const query = fc.webQueryParameters();
    await fc.assert(
      fc.property(ids, body, query, async (id, sent, parameters) => {
        const asked = { method, ...(sent !== undefined && { body: JSON.stringify(sent) }) };
        const response = await served.ask(`${pathOf(path, id)}?${parameters}`, asked);
        expect(response.status).toBeLessThan(500);
        await check(operation, response);
      }),
      { numRuns: path.includes('{id}') || method === 'POST' ? 60 : 5 },
    );
  });

  it('that matches the document is accepted', async () => {
    const request = fitting({ $ref: '#/components/schemas/TaskRequest' }, refs).filter(
      (one) => 'issue' in (one as Schema) !== 'prompt' in (one as Schema),
    );
    await fc.assert(
      fc.property(request, async (body) => {
        const response = await served.ask('/api/tasks', { method: 'POST', body });
        expect(response.status, await response.text()).toBe(201);
      }),
      { numRuns: 60 },
    );
  });
});
