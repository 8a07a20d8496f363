/** The syntax of workflows and actions. A job or a step with an unknown key does not parse, and is left to CI. */
import { parse as parseYaml } from 'yaml';
import { z } from 'zod';
import type { WorkflowSource } from './workflow.ts';

const maxFileChars = 512 * 1024;
const maxAliasCount = 200;

const text = z.union([z.string(), z.number(), z.boolean()]).transform(String);
const list = z.union([z.array(text), text.transform((item) => [item])]);
/** Also accepts a key without a value, and an expression in place of the whole mapping. Both give no entries. */
const mapping = <Value extends z.ZodType>(value: Value) => z.record(z.string(), value).catch({});
const values = mapping(z.unknown());
const inputs = mapping(z.object({ default: z.unknown().optional(), type: z.string().optional() }).catch({}));
const runDefaults = z.object({ shell: text.optional(), 'working-directory': text.optional() });
const defaults = z.object({ run: runDefaults }).catch({ run: {} });

const ignored = z.unknown().optional();
const sharedKeys = {
  name: text.nullish(),
  if: text.nullish(),
  uses: text.optional(),
  with: values,
  env: values,
  'continue-on-error': text.optional(),
  'timeout-minutes': ignored,
};

export const stepSchema = z.strictObject({
  ...sharedKeys,
  ...runDefaults.shape,
  id: text.optional(),
  run: text.optional(),
  background: text.optional(),
  wait: list.optional(),
  'wait-all': ignored,
  cancel: list.optional(),
});
export type Step = z.infer<typeof stepSchema>;

/** The steps of a `parallel` group run one after the other here. */
const stepsSchema = z
  .array(z.union([stepSchema, z.strictObject({ parallel: z.array(stepSchema) }).transform(({ parallel }) => parallel)]))
  .transform((steps) => steps.flat());

export const serviceSchema = z.object({
  image: text.catch(''),
  env: values,
  ports: list.catch([]),
  volumes: list.catch([]),
  command: ignored,
});

export const jobSchema = z.strictObject({
  ...sharedKeys,
  needs: list.catch([]),
  'runs-on': z.unknown().optional(),
  strategy: z.object({ matrix: z.unknown().optional() }).catch({}),
  container: z
    .union([text.transform((image) => ({ image, env: {} })), z.object({ image: text, env: values })])
    .catch({ image: '', env: {} }),
  services: mapping(z.preprocess((one) => (typeof one === 'string' ? { image: one } : (one ?? {})), serviceSchema)),
  environment: z.unknown().optional(),
  permissions: z.unknown().optional(),
  outputs: z.unknown().optional(),
  defaults,
  steps: stepsSchema.default([]),
  'cache-mode': ignored,
  concurrency: ignored,
  secrets: ignored,
});
export type JobSyntax = z.infer<typeof jobSchema>;

const triggerSchema = z
  .object({
    types: list,
    branches: list,
    'branches-ignore': list,
    tags: list,
    'tags-ignore': list,
    paths: list,
    'paths-ignore': list,
    inputs,
  })
  .partial();
export type Trigger = z.infer<typeof triggerSchema>;

export const triggersSchema = z.object({
  on: z.union([
    list.transform((events) => Object.fromEntries(events.map((event): [string, Trigger] => [event, {}]))),
    mapping(triggerSchema.catch({})),
  ]),
});

export const workflowSchema = triggersSchema.extend({
  name: text.optional().catch(undefined),
  env: values,
  defaults,
  permissions: z.unknown().optional(),
  jobs: z.record(z.string(), jobSchema.nullable().catch(null)),
});
export type Workflow = z.infer<typeof workflowSchema>;

export const actionSchema = z.object({
  inputs,
  outputs: mapping(z.object({ value: ignored })),
  runs: z.object({ steps: stepsSchema.optional() }),
});

/** Throws if the file is missing, malformed or too large, or if an alias contains itself. */
export async function readYaml(source: WorkflowSource, path: string): Promise<unknown> {
  const content = await source.readFile(path);
  if (content === null || content.length > maxFileChars) throw new Error(`${path} is missing or too large`);
  // The check for duplicate keys takes quadratic time.
  const options = { merge: true, maxAliasCount, uniqueKeys: false, logLevel: 'error' } as const;
  const value: unknown = parseYaml(content.replaceAll('\r\n', '\n'), options) ?? {};
  if (JSON.stringify(value).length > 2 * maxFileChars) throw new Error(`the aliases of ${path} stand for too much`);
  return value;
}
