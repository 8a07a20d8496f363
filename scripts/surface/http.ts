import { z } from 'zod';
import { HttpStatusByCode } from '../../src/peer/control/errors.ts';
import { namedSchemas } from '../../src/peer/control/http/openapi.ts';
import { collectMetrics } from '../../src/peer/control/metrics.ts';
import { httpRoutes, type Route, routes } from '../../src/peer/control/routes.ts';
import { watchJsonSchema } from '../../src/peer/control/schemas/watch.ts';
import { localApiCauseSchema } from '../../src/protocol/causes.ts';
import { peerJsonSchema } from '../../src/view/peer-json.ts';
import { FakeService } from '../../test/peer/control/fake-service.ts';
import { accepted, answered, type Schema, toJsonSchema } from './json-schema.ts';

/** The HTTP API, which is also on the control socket. */
export const linesOfHttp = (): readonly string[] => [
  ...httpRoutes.flatMap(linesOfRoute),
  ...linesOfShapes(),
  ...Object.entries(HttpStatusByCode).map(([code, status]) => `error ${code} has the status ${status}`),
];

export function linesOfRoute(route: Route): readonly string[] {
  const place = `${route.method} ${route.path}`;
  const response = typeof route.response === 'string' ? route.response : Object.keys(route.response).join();
  const { properties = {} } = route.query === undefined ? {} : toJsonSchema(route.query);
  return [
    ...(route.successStatuses ?? [200]).map((status) => `${place} answers ${status} ${response}`),
    ...Object.keys(route.body ?? {}).map((body) => `${place} takes ${body}`),
    ...(route.access === 'public' ? [`${place} needs no token`] : []),
    ...Object.keys(route.headers ?? {}).map((header) => `${place} takes the header ${header}`),
    ...Object.entries(properties).flatMap(([name, schema]) => accepted(`${place} ?${name}`, schema)),
  ];
}

/** Shapes that are part of several answers have lines of their own. */
const sharedShapes = { Peer: peerJsonSchema, Watch: watchJsonSchema, Cause: localApiCauseSchema };

function linesOfShapes(): readonly string[] {
  const registry = z.registry<{ id: string }>();
  for (const [id, schema] of Object.entries({ ...namedSchemas, ...sharedShapes })) registry.add(schema, { id });
  const requests = httpRoutes.flatMap(({ body = {} }) => Object.keys(body));
  const made = z.toJSONSchema(registry, { io: 'input', uri: (id) => id });
  return Object.entries(made.schemas).flatMap(([name, schema]) =>
    requests.includes(name) ? accepted(name, schema as Schema) : answered(name, schema as Schema),
  );
}

/** What commands ask the running peer about the forge. One of the two may be older than the other. */
export const linesOfSocket = (): readonly string[] =>
  Object.values<Route>(routes)
    .filter(({ path }) => path.startsWith('/api/github/'))
    .flatMap(({ method, path, body = {}, response }) => {
      const place = `socket ${method} ${path}`;
      const answers = typeof response === 'string' ? [] : Object.values(response);
      return [
        place,
        ...Object.values(body).flatMap((schema) => accepted(`${place} body`, toJsonSchema(schema))),
        ...answers.flatMap((schema) => answered(`${place} answer`, toJsonSchema(schema))),
      ];
    });

export const linesOfMetrics = (): readonly string[] =>
  collectMetrics(new FakeService(), new Date(0)).flatMap(({ name, type, samples }) => [
    `metric ${name}: ${type}`,
    ...samples.flatMap(({ labels = {} }) => Object.keys(labels).map((label) => `metric ${name}{${label}}`)),
  ]);
