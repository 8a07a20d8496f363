import { z } from 'zod';
import { type Route, routes, type SchemaName, schemas } from './routes.ts';

type Json = Readonly<Record<string, unknown>>;

/** The OpenAPI document of the HTTP API, from the schemas that check its requests and answers. */
export const openApi = (version: string): Json => ({
  openapi: '3.1.0',
  info: {
    title: 'issue-mesh',
    version,
    description: 'Times are ISO 8601, durations milliseconds, money US dollars. Fields may be added, never renamed.',
  },
  security: [{ token: [] }],
  paths: Object.fromEntries(
    [...Map.groupBy(routes, ({ path }) => path)].map(([path, ofPath]) => [
      path,
      Object.fromEntries(ofPath.map((route) => [route.method, operation(route)])),
    ]),
  ),
  components: {
    securitySchemes: {
      token: {
        type: 'http',
        scheme: 'bearer',
        description: '`PEER_API_TOKEN`, or the text of `api-token` in the state folder.',
      },
    },
    schemas: components(),
  },
});

const operation = (route: Route): Json => ({
  operationId: operationId(route),
  summary: route.summary,
  ...(route.isPublic && { security: [] }),
  parameters: parameters(route),
  ...(route.body && { requestBody: { required: !route.body.includes('Retry'), content: json(anyOf(route.body)) } }),
  responses: {
    ...Object.fromEntries(
      (route.statuses ?? [200]).map((status) => [status, { description: route.summary, content: answer(route) }]),
    ),
    default: { description: 'What went wrong, in one sentence.', content: json(ref('Error')) },
  },
});

/** `POST /api/tasks/{id}/cancel` → `postTasksIdCancel` */
const operationId = ({ method, path }: Route): string =>
  method +
  path
    .replace(/^\/api/, '')
    .replaceAll(/\.json$|[{}]/g, '')
    .replaceAll(/\/(.)/g, (_, first: string) => first.toUpperCase());

function parameters({ path, query, headers = {} }: Route): readonly Json[] {
  const inPath = path.includes('{id}')
    ? [{ name: 'id', in: 'path', required: true, description: idText, schema: { type: 'string' } }]
    : [];
  const { properties = {} } = query === undefined ? {} : z.toJSONSchema(query, { io: 'output' });
  const inQuery = Object.entries(properties).map(([name, schema]) => ({ name, in: 'query', schema }));
  const inHeaders = Object.entries(headers).map(([name, description]) => ({
    name,
    in: 'header',
    description,
    schema: { type: 'string' },
  }));
  return [...inPath, ...inQuery, ...inHeaders];
}

const idText =
  'An issue or pull request (`7`, `acme/widgets#7` or a URL, percent-encoded), or a task id or its beginning.';

const answer = ({ answer }: Route): Json =>
  answer in schemas ? json(ref(answer as SchemaName)) : { [answer]: { schema: { type: textual(answer) } } };
const textual = (type: string): string => (type === 'application/json' ? 'object' : 'string');

const json = (schema: Json): Json => ({ 'application/json': { schema } });
const anyOf = ([first, ...others]: readonly SchemaName[]): Json =>
  first !== undefined && others.length === 0
    ? ref(first)
    : { anyOf: [first, ...others].map((name) => name && ref(name)) };
const ref = (name: SchemaName): Json => ({ $ref: place(name) });
const place = (name: string): string => `#/components/schemas/${name}`;

function components(): Json {
  const registry = z.registry<{ id: string }>();
  for (const [id, schema] of Object.entries(schemas)) registry.add(schema, { id });
  // `input`: fields with a default are optional, and answers may get more fields.
  const made = z.toJSONSchema(registry, { io: 'input', uri: place });
  return Object.fromEntries(Object.entries(made.schemas).map(([name, { $schema, $id, ...schema }]) => [name, schema]));
}
