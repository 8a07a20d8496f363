import { z } from 'zod';
import { membersSchema, removalResultSchema } from '../../daemon/mesh/routes.ts';

const problemSchema = z.object({ path: z.string(), line: z.int().nullable(), message: z.string() });

const serviceStatusSchema = z.object({
  installed: z.boolean(),
  /** Whether the service is running and its peer responds. */
  running: z.boolean(),
  pid: z.int().nullable(),
  /** The agent that runs the peer's tasks. */
  agent: z.string().nullable(),
  /** When the service starts automatically. */
  startsAt: z.enum(['boot', 'login']).nullable(),
  /** The command that shows the service's log. */
  logs: z.string().nullable(),
});

/**
 * Schemas of the `--json` output of commands, except for control API responses, which are printed unchanged. Scripts
 * rely on this output: fields may be added but never renamed. Commands import only the type, to avoid loading the
 * schemas.
 */
export const jsonOutputSchemas = {
  init: z.object({ mesh: z.string(), peer: z.string() }),
  /** `until` is the expiry time of a single-use code. It is null for a code that contains the mesh key. */
  invite: z.object({ mesh: z.string(), code: z.string(), until: z.string().nullable() }),
  /** `already` is true if this PC was already a member. */
  join: z.object({ mesh: z.string(), already: z.boolean() }),
  members: membersSchema,
  /** `removed` is null if only the key was changed. */
  remove: removalResultSchema,
  /** `until` is the time at which the pause expires. */
  pause: z.object({ paused: z.literal(true), until: z.string().optional() }),
  resume: z.object({ paused: z.literal(false) }),
  stop: z.object({ stopped: z.literal(true), pid: z.int() }),
  /** `hash`: the SHA-256 of the package. */
  update: z.object({
    version: z.string(),
    hash: z.string(),
    result: z.enum(['current', 'updated', 'at-next-start']),
  }),
  /**
   * `state` is null if that PC's version is too old for mesh updates. `off` names the offline PCs, which update later.
   */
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
  /** `url` signs in one device. */
  'status --link': z.object({ url: z.string() }),
  submit: z.object({
    id: z.string(),
    key: z.string(),
    state: z.string(),
    stalled: z.string().nullable(),
    electors: z.array(z.string()).readonly(),
    /** The `type` of the response to `POST /api/tasks`, or to a retry. */
    reply: z.enum(['submitted', 'existing', 'pending', 'noted', 'note-pending']),
    pending: z.object({ stored: z.int(), electors: z.int() }).optional(),
  }),
  /** One line per event, followed by the whole task. An agent's `progress` event has `text` and `costUsd`. */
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
  /** `times` maps 0-based line numbers of `text` to timestamps. Each timestamp applies until the next entry. */
  logs: z.object({
    attempt: z.int(),
    text: z.string(),
    times: z.array(z.object({ line: z.int(), at: z.string() })).optional(),
  }),
  /** `at`: when the work was saved or published. `base` is null if it is the parent of `commit`. */
  diff: z.object({ id: z.string(), base: z.string().nullable(), commit: z.string(), at: z.string(), diff: z.string() }),
  /**
   * `branch` is null if the user took over the task before it saved any work. `resume` is the command that continues
   * the agent's conversation.
   */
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
    /** With `--repo`: lines for config.json that would fix the failed checks. */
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
    problems: z.array(problemSchema).readonly(),
    warnings: z.array(problemSchema).readonly(),
  }),
  'service install': serviceStatusSchema,
  'service status': serviceStatusSchema,
  'service restart': serviceStatusSchema,
  'service uninstall': z.object({ removed: z.boolean(), stateFolder: z.string() }),
};
export type JsonOutput = {
  readonly [Command in keyof typeof jsonOutputSchemas]: z.input<(typeof jsonOutputSchemas)[Command]>;
};
