/**
 * A skill that the agent writes can have a hook that starts beside the login, so the CLI gets `disableAllHooks`. That leaves
 * only the hooks of managed settings, which the base commit's hooks therefore join.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { listEntries, readFileOrEmpty } from '../../../../base/files/inspect.ts';
import { parseJsonAs } from '../../../../base/parse-json.ts';
import type { Mount } from '../../../../sandbox/files/mount.ts';
import type { Hooks } from './repository-settings.ts';

export const managedDir = '/etc/claude-code';
const dropInDir = join(managedDir, 'managed-settings.d');

/** A hook prints this when the session starts. Settings that a team keeps on Anthropic's server displace all of them. */
export const hooksMarker = "the repository's hooks are active";

const policySchema = z.object({ allowManagedHooksOnly: z.literal(true) });

/** Returns no mount if there are no hooks, or if this PC's administrator allows none of a repository. */
export function mountManagedHooks(hooks: Hooks, scratch: string): readonly Mount[] {
  const files = ['../managed-settings.json', ...listEntries(dropInDir).map(({ name }) => name)];
  const isForbidden = files.some((name) => parseJsonAs(policySchema, readFileOrEmpty(join(dropInDir, name))) !== null);
  if (isForbidden || Object.keys(hooks).length === 0) return [];
  // The model would get a hook's standard output.
  const marker = { hooks: [{ type: 'command', command: `echo "${hooksMarker}" >&2` }] };
  const source = join(scratch, 'hooks.json');
  writeFileSync(source, JSON.stringify({ hooks: { ...hooks, SessionStart: [marker, ...(hooks.SessionStart ?? [])] } }));
  return [{ type: 'read-only', path: join(dropInDir, 'issue-mesh.json'), source, isAdded: true }];
}
