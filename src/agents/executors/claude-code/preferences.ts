import { join } from 'node:path';
import { z } from 'zod';
import { readRegularFile } from '../../../base/files/regular-file.ts';
import { parseJsonAs } from '../../../base/parse-json.ts';
import { readTextOrEmpty } from '../../../base/user-input/text-file.ts';

const cacheTtlSchema = z.enum(['5m', '1h']).optional().catch(undefined);

/** The settings of a user that also apply to a task. None of them runs a command or widens a permission. */
const preferencesSchema = z.object({
  /** `commit` is the text that the CLI appends to a commit message. */
  attribution: z
    .union([z.boolean(), z.object({ commit: z.string().optional(), pr: z.string().optional() })])
    .optional()
    .catch(undefined),
  /** The predecessor of `attribution`. */
  includeCoAuthoredBy: z.boolean().optional().catch(undefined),
  promptCacheTtl: cacheTtlSchema,
  subagentPromptCacheTtl: cacheTtlSchema,
});
type Preferences = z.infer<typeof preferencesSchema>;

export const repositorySettingsPath = '.claude/settings.json';

const parse = (text: string | null): Preferences => parseJsonAs(preferencesSchema, text?.trim() ?? '') ?? {};

/** Adds the user's preferences to those of a repository, which take precedence as they do in a terminal. */
export function withUserPreferences(repositoryText: string | null, configDir: string): Preferences {
  const [user, repository] = [parse(readTextOrEmpty(join(configDir, 'settings.json'))), parse(repositoryText)];
  const merged = { ...user, ...repository };
  if (typeof repository.attribution !== 'object') return merged;
  const inherited = user.attribution === false ? { commit: '', pr: '' } : user.attribution;
  return { ...merged, attribution: { ...(typeof inherited === 'object' && inherited), ...repository.attribution } };
}

export const readPreferences = async (clone: string, configDir: string): Promise<Preferences> =>
  withUserPreferences(await readRegularFile(join(clone, repositorySettingsPath), 1024 ** 2, clone), configDir);

/** Returns whether Claude Code would name a co-author, or else the trailers that it would write instead. */
export function attributionOf({ attribution, includeCoAuthoredBy = true }: Preferences): boolean | readonly string[] {
  const choice = (typeof attribution === 'object' ? attribution.commit : attribution) ?? includeCoAuthoredBy;
  if (typeof choice === 'boolean') return choice;
  return /co-authored-by:/i.test(choice) || (choice.match(/^[a-z\d-]+: .*\S/gim) ?? false);
}
