/** Tells whether a workflow certainly runs for a pull request. In doubt, the answer is no. This file is pure. */
import { parse as parseYaml } from 'yaml';
import { z } from 'zod';
import { passesFilter } from '../../../base/text/workflow-filter.ts';

const maxFileLength = 512 * 1024;

const listSchema = z.union([z.array(z.string()), z.string().transform((item) => [item])]);
/** GitHub documents `!` only for `branches` and `paths`. */
const ignoredSchema = listSchema.refine((patterns) => patterns.every((pattern) => !pattern.startsWith('!')));

const triggerSchema = z
  .strictObject({
    types: listSchema.refine((types) => types.includes('opened') && types.includes('synchronize')),
    branches: listSchema,
    'branches-ignore': ignoredSchema,
    paths: listSchema,
    'paths-ignore': ignoredSchema,
  })
  .partial()
  .refine((one) => !(one.branches && one['branches-ignore']) && !(one.paths && one['paths-ignore']));

const workflowSchema = z.object({
  on: z.union([
    listSchema.refine((events) => events.includes('pull_request')).transform(() => null),
    z.object({ pull_request: triggerSchema.nullable() }).transform((events) => events.pull_request),
  ]),
});

/** `changedPaths` is null if they are not known. The result is then `needs-paths` if only they can decide. */
export function matchPullTrigger(
  workflowText: string,
  base: string,
  changedPaths: readonly string[] | null,
): 'runs' | 'may-not-run' | 'needs-paths' {
  if (workflowText.length > maxFileLength) return 'may-not-run';
  try {
    const trigger = workflowSchema.parse(parseYaml(workflowText, { uniqueKeys: false, logLevel: 'error' })).on ?? {};
    if (!passesFilter([base], trigger.branches, trigger['branches-ignore'])) return 'may-not-run';
    if ((trigger.paths ?? trigger['paths-ignore']) === undefined) return 'runs';
    if (changedPaths === null) return 'needs-paths';
    return passesFilter(changedPaths, trigger.paths, trigger['paths-ignore']) ? 'runs' : 'may-not-run';
  } catch {
    return 'may-not-run';
  }
}
