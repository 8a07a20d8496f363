/** The parts of workflows and actions that a plan needs. Unknown keys are ignored: each forge adds some of its own. */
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

const stepSchema = runDefaults.extend({
  name: text.nullish(),
  if: text.nullish(),
  run: text.optional(),
  uses: text.optional(),
  with: values,
  env: values,
  'continue-on-error': text.optional(),
});
export type Step = z.infer<typeof stepSchema>;

const jobSchema = stepSchema.pick({ name: true, if: true, uses: true, with: true, env: true }).extend({
  needs: list.catch([]),
  'runs-on': z.unknown().optional(),
  'continue-on-error': text.optional(),
  strategy: z.object({ matrix: z.unknown().optional() }).catch({}),
  container: z.union([text, z.object({ image: text }).transform(({ image }) => image)]).catch(''),
  services: values,
  environment: z.unknown().optional(),
  permissions: z.unknown().optional(),
  defaults,
  steps: z.array(stepSchema).default([]),
});
export type Job = z.infer<typeof jobSchema>;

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
  env: values,
  defaults,
  permissions: z.unknown().optional(),
  jobs: z.record(z.string(), jobSchema),
});
export type Workflow = z.infer<typeof workflowSchema>;

export const actionSchema = z.object({ inputs, runs: z.object({ steps: z.array(stepSchema).optional() }) });

/** Throws if the file is missing, malformed or too large, or if an alias contains itself. */
export async function readYaml(source: WorkflowSource, path: string): Promise<unknown> {
  const content = await source.readFile(path);
  if (content === null || content.length > maxFileChars) throw new Error(`${path} is missing or too large`);
  // The check for duplicate keys takes quadratic time.
  const options = { merge: true, maxAliasCount, uniqueKeys: false, logLevel: 'error' } as const;
  const value: unknown = parseYaml(content.replace(/^\uFEFF/, '').replaceAll('\r\n', '\n'), options) ?? {};
  if (JSON.stringify(value).length > 2 * maxFileChars) throw new Error(`the aliases of ${path} stand for too much`);
  return value;
}
