import { open } from 'node:fs/promises';
import { z } from 'zod';
import { parseJsonAs } from '../../../base/parse-json.ts';
import type { ProcessContext } from '../../../base/process-context.ts';

export type ShellContext = Pick<ProcessContext, 'env' | 'cwd'>;

const entrySchema = z.record(z.string(), z.unknown());
/** One line of a transcript. */
export type Entry = z.infer<typeof entrySchema>;

export interface Conversation {
  readonly entries: readonly Entry[];
  /** The model that the user last talked to. Null leaves the choice to whoever resumes the conversation. */
  readonly model: string | null;
  /** Files that the transcript refers to, by their path in its folder of tool results. */
  readonly toolResults: ReadonlyMap<string, Buffer>;
}

/** How the user's own agent CLI stores conversations. */
export interface ConversationStore {
  /** The executor that resumes these conversations in the mesh. */
  readonly executor: string;
  readonly displayName: string;
  /** The environment variable that holds the conversation id. The CLI sets it for the commands that it runs. */
  readonly sessionIdVariable: string;
  /**
   * Matches a transcript's path relative to the conversation folder. Group 1 is the conversation id. The pattern is
   * strict because the id is used in a command line.
   */
  readonly transcriptPattern: RegExp;
  /** Returns the folder in which the CLI stores conversations. Checkpoints store them under the same folder name. */
  folderOf(shell: ShellContext): string;
  /** Returns the relative path at which the CLI expects the transcript `path` when it runs in `cwd`. */
  transcriptPathFor(path: string, cwd: string): string;
  /**
   * Reads where a conversation ran. `parentId` is set for a subagent: the conversation that started it, or '' if that is
   * unknown. `likelyFolders` help if the CLI has only recorded an abbreviation.
   */
  readOrigin(
    file: string,
    likelyFolders: readonly string[],
  ): Promise<{ readonly cwd: string | null; readonly parentId: string | null }>;
  /**
   * Reads a conversation with everything that another PC needs to continue it.
   * @throws CliError if a part is missing.
   */
  read(folder: string, path: string): Promise<Conversation>;
  /** Makes a conversation from the mesh the user's own. It is about to be stored as `file`, and continued in `shell`. */
  adopt(conversation: Conversation, file: string, shell: ShellContext): Promise<readonly Entry[]>;
  formatResumeCommand(id: string, model: string | null): string;
}

export const uuidPattern = '[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}';

/** Skips invalid lines: the agent may still be writing the last one. */
export const parseEntries = (transcript: string): Entry[] =>
  transcript
    .split('\n')
    .map((line) => parseJsonAs(entrySchema, line))
    .filter((entry) => entry !== null);

/** Returns the first line that matches `schema`, and reads no further. */
export async function readFirstEntry<T>(file: string, schema: z.ZodType<T>): Promise<T | null> {
  await using handle = await open(file);
  for await (const line of handle.readLines()) {
    const entry = parseJsonAs(schema, line);
    if (entry !== null) return entry;
  }
  return null;
}

/** Returns a copy of the entry in which the object `entry[key]` has other fields. `undefined` removes a field. */
export const withFields = (entry: Entry, key: string, fields: Entry): Entry => ({
  ...entry,
  [key]: { ...entrySchema.safeParse(entry[key]).data, ...fields },
});
