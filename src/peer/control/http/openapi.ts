import { z } from 'zod';
import { httpRoutes, type NamedSchemas, type Route } from '../routes.ts';
import { errorJsonSchema } from '../schemas/peer.ts';
import { taskFieldDescriptions } from './task-fields.ts';

type Json = Readonly<Record<string, unknown>>;

/** Builds the OpenAPI document of the HTTP API from the schemas that validate its requests and responses. */
export const buildOpenApiDocument = (version: string): Json => ({
  openapi: '3.1.0',
  info: {
    title: 'issue-mesh',
    version,
    description: 'Times are ISO 8601, durations milliseconds, money US dollars. Fields may be added, never renamed.',
  },
  security: [{ token: [] }],
  paths: Object.fromEntries(
    [...Map.groupBy(httpRoutes, ({ path }) => path)].map(([path, pathRoutes]) => [
      path,
      Object.fromEntries(pathRoutes.map((route) => [route.method.toLowerCase(), buildOperation(route)])),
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
    schemas: buildComponentSchemas(),
  },
});

const buildOperation = (route: Route): Json => ({
  operationId: toOperationId(route),
  summary: route.summary,
  ...(route.access === 'public' && { security: [] }),
  parameters: buildParameters(route),
  ...(route.body && {
    requestBody: {
      required: !Object.values(route.body).some((schema) => schema.safeParse({}).success),
      content: jsonContent(route.body),
    },
  }),
  responses: {
    ...Object.fromEntries(
      (route.successStatuses ?? [200]).map((status) => [
        status,
        { description: route.summary, content: responseContent(route) },
      ]),
    ),
    default: { description: 'What went wrong, in one sentence.', content: jsonContent({ Error: errorJsonSchema }) },
  },
});

/** `POST /api/tasks/{id}/cancel` → `postTasksIdCancel` */
const toOperationId = ({ method, path }: Route): string =>
  method.toLowerCase() +
  path
    .replace(/^\/api/, '')
    .replaceAll(/\.json$|[{}]/g, '')
    .replaceAll(/\/(.)/g, (_, first: string) => first.toUpperCase());

function buildParameters({ path, query, headers = {} }: Route): readonly Json[] {
  const pathParameters = path.includes('{id}')
    ? [{ name: 'id', in: 'path', required: true, description: idParameterDescription, schema: { type: 'string' } }]
    : [];
  const { properties = {} } = query === undefined ? {} : z.toJSONSchema(query, { io: 'output' });
  const queryParameters = Object.entries(properties).map(([name, schema]) => ({ name, in: 'query', schema }));
  const headerParameters = Object.entries(headers).map(([name, description]) => ({
    name,
    in: 'header',
    description,
    schema: { type: 'string' },
  }));
  return [...pathParameters, ...queryParameters, ...headerParameters];
}

const idParameterDescription =
  'An issue or pull request (`7`, `acme/widgets#7` or a URL, percent-encoded), or a task id or its beginning.';

const jsonContent = (schemas: NamedSchemas): Json => {
  const anyOf = Object.keys(schemas).map((name) => ({ $ref: schemaUri(name) }));
  return { 'application/json': { schema: anyOf.length > 1 ? { anyOf } : anyOf[0] } };
};
const responseContent = ({ response }: Route): Json =>
  typeof response === 'string'
    ? { [response]: { schema: { type: response === 'application/json' ? 'object' : 'string' } } }
    : jsonContent(response);
const schemaUri = (name: string): string => `#/components/schemas/${name}`;

/** The schemas of all requests and responses. */
export const namedSchemas: NamedSchemas = Object.assign(
  { Error: errorJsonSchema },
  ...httpRoutes.flatMap(({ body, response }) => (typeof response === 'string' ? [body] : [body, response])),
);

function buildComponentSchemas(): Json {
  const registry = z.registry<{ id: string }>();
  for (const [id, schema] of Object.entries(namedSchemas)) registry.add(schema, { id });
  // With `io: 'input'`, the generated schemas mark fields with a default as optional, and allow additional fields in
  // responses.
  const generated = z.toJSONSchema(registry, { io: 'input', uri: schemaUri });
  for (const [path, description] of Object.entries(taskFieldDescriptions)) {
    const field = path.split('.').reduce(propertyOf, generated.schemas.Task);
    if (field !== undefined) field.description = description;
  }
  return Object.fromEntries(
    Object.entries(generated.schemas).map(([name, { $schema, $id, ...schema }]) => [name, schema]),
  );
}

type JsonSchema = z.core.JSONSchema.JSONSchema;

/** Finds the schema of a property, also in a nullable object and in the items of an array. */
function propertyOf(schema: JsonSchema | undefined, name: string): JsonSchema | undefined {
  if (schema?.anyOf) return propertyOf(schema.anyOf[0], name);
  if (typeof schema?.items === 'object' && !Array.isArray(schema.items)) return propertyOf(schema.items, name);
  const property = schema?.properties?.[name];
  return typeof property === 'object' ? property : undefined;
}
