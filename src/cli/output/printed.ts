import { z } from 'zod';
import { membersSchema, removedSchema } from '../../daemon/mesh/routes.ts';

const problem = z.object({ path: z.string(), line: z.int().nullable(), message: z.string() });

const serviceStatus = z.object({
  installed: z.boolean(),
  /** The service runs, and its peer answers. */
  running: z.boolean(),
  pid: z.int().nullable(),
  /** What runs its tasks. */
  agent: z.string().nullable(),
  /** When the peer starts by itself: with the PC, or once you log in. */
  startsAt: z.enum(['boot', 'login']).nullable(),
  /** The command that shows its log. */
  logs: z.string().nullable(),
});

/**
 * What commands print with `--json`, except answers of the control API, which they print as they are. Scripts rely on
 * these: fields may be added but never renamed. Commands import only the type, so that they need not load the schemas.
 */
export const printedSchemas = {
  init: z.object({ mesh: z.string(), peer: z.string() }),
  /** `until`: the end of a code that works once. Null for one that contains the key. */
  invite: z.object({ mesh: z.string(), code: z.string(), until: z.string().nullable() }),
  /** `already`: this PC was in the mesh before. */
  join: z.object({ mesh: z.string(), already: z.boolean() }),
  members: membersSchema,
  /** `removed` is null if only the key was changed. */
  remove: removedSchema,
  /** `until`: when the pause ends by itself. */
  pause: z.object({ paused: z.literal(true), until: z.string().optional() }),
  resume: z.object({ paused: z.literal(false) }),
  stop: z.object({ stopped: z.literal(true), pid: z.int() }),
  /** `hash`: the SHA-256 of the package. */
  update: z.object({
    version: z.string(),
    hash: z.string(),
    result: z.enum(['current', 'updated', 'at-next-start']),
  }),
  /** `state` is null if the version of that PC is too old to take part. `off`: names of PCs that follow later. */
  'update --all': z.object({
    version: z.string(),
    hash: z.string(),
    pcs: z.array(
      z.object({
        peer: z.string(),
        name: z.string(),
        state: z.enum(['updated', 'waiting', 'updating', 'failed']).nullable(),
      }),
    ),
    off: z.array(z.string()),
  }),
  restart: z.object({ pid: z.int(), version: z.string() }),
  'status --check': z.object({ running: z.literal(true), name: z.string() }),
  /** `url` signs one device in. */
  'status --link': z.object({ url: z.string() }),
  submit: z.object({
    id: z.string(),
    key: z.string(),
    state: z.string(),
    stalled: z.string().nullable(),
    electors: z.array(z.string()).readonly(),
    /** The `type` of the answer to `POST /api/tasks`, or to a retry. */
    reply: z.enum(['submitted', 'existing', 'pending', 'noted', 'note-pending']),
    pending: z.object({ stored: z.int(), electors: z.int() }).optional(),
  }),
  /** One line for each event, and the whole task last. An agent's `progress` has `text` and `costUsd`. */
  'submit --follow': z.object({
    id: z.string(),
    event: z.string(),
    at: z.string(),
    detail: z.string().optional(),
    by: z.string().optional(),
    attempt: z.int().nullable().optional(),
    text: z.string().optional(),
    costUsd: z.number().nullable().optional(),
  }),
  /** `times`: when lines of `text` were written, counted from 0. Each time holds until the next. */
  logs: z.object({
    attempt: z.int(),
    text: z.string(),
    times: z.array(z.object({ line: z.int(), at: z.string() })).optional(),
  }),
  /** `at`: when the work was saved or published. `base` is null if it is the parent of `commit`. */
  diff: z.object({ id: z.string(), base: z.string().nullable(), commit: z.string(), at: z.string(), diff: z.string() }),
  /** `branch` is null if a task was taken before it saved anything. `resume`: the command that continues its conversation. */
  checkout: z.object({
    id: z.string(),
    branch: z.string().nullable(),
    commit: z.string().nullable(),
    at: z.string().nullable(),
    switched: z.boolean(),
    taken: z.boolean(),
    resume: z.string().nullable(),
  }),
  skill: z.object({ skill: z.string() }),
  open: z.object({ id: z.string(), url: z.string() }),
  cancel: z.object({
    id: z.string(),
    title: z.string().optional(),
    result: z.enum(['cancelled', 'cancel-pending', 'publishing', 'ended', 'unknown-task']),
  }),
  dismiss: z.object({ id: z.string(), title: z.string().optional(), result: z.literal('dismissed') }),
  adopt: z.object({
    id: z.string(),
    title: z.string(),
    result: z.literal('adopted'),
    givenUp: z.array(z.string()).readonly(),
  }),
  doctor: z.object({
    ok: z.boolean(),
    checks: z
      .array(z.object({ name: z.string(), state: z.enum(['good', 'warning', 'bad']), detail: z.string() }))
      .readonly(),
    /** With `--repo`: lines for config.json that would fix what has failed. */
    settings: z.array(z.string()).readonly().exactOptional(),
  }),
  agents: z.object({
    agents: z
      .array(
        z.object({
          name: z.string(),
          description: z.string(),
          model: z.string().nullable(),
          tools: z.array(z.string()).readonly().nullable(),
          disallowedTools: z.array(z.string()).readonly(),
          origin: z.enum(['built-in', 'home', 'repository']),
          /** Null for built-in specialists. */
          path: z.string().nullable(),
          overriddenBy: z.string().nullable(),
        }),
      )
      .readonly(),
    problems: z.array(problem).readonly(),
    warnings: z.array(problem).readonly(),
  }),
  'service install': serviceStatus,
  'service status': serviceStatus,
  'service restart': serviceStatus,
  'service uninstall': z.object({ removed: z.boolean(), stateFolder: z.string() }),
};
export type Printed = { readonly [Command in keyof typeof printedSchemas]: z.input<(typeof printedSchemas)[Command]> };
