import { mkdir, readFile, rename, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { BetaMessageParam } from '@anthropic-ai/sdk/resources/beta';
import { z } from 'zod';

/** Returns the path of the session file. The folder is saved with each checkpoint. */
const sessionFilePath = (folder: string): string => join(folder, 'session.json');
/** Larger than any model's context. */
const maxSessionBytes = 48 * 1024 * 1024;

const blockSchema = z.looseObject({ type: z.string() });
const sessionSchema = z.object({
  version: z.literal(1),
  id: z.uuid(),
  messages: z
    .array(
      z.object({ role: z.enum(['user', 'assistant']), content: z.union([z.string(), z.array(blockSchema).min(1)]) }),
    )
    .min(1),
  /** The system prompt and tools that precede the messages. Missing in files from older versions. */
  opening: z
    .object({
      system: z.string(),
      /** A hash of the tool definitions. */
      tools: z.string(),
      /** The current instructions: the system prompt, or the later message that replaced it. */
      instructions: z.string(),
    })
    .optional(),
});

export interface Session {
  readonly id: string;
  readonly messages: readonly BetaMessageParam[];
  readonly opening?: z.infer<typeof sessionSchema>['opening'];
}

/** Returns null if the session file is missing or invalid. */
export async function loadSession(folder: string): Promise<Session | null> {
  const file = sessionFilePath(folder);
  try {
    if ((await stat(file)).size > maxSessionBytes) return null;
    const { messages, ...session } = sessionSchema.parse(JSON.parse(await readFile(file, 'utf8')));
    // The cast is safe enough: the API validates the blocks.
    return { ...session, messages: messages as unknown as readonly BetaMessageParam[] };
  } catch {
    return null;
  }
}

export async function saveSession(folder: string, session: Session): Promise<void> {
  const file = sessionFilePath(folder);
  await mkdir(folder, { recursive: true });
  await writeFile(`${file}.next`, JSON.stringify({ version: 1, ...session }));
  await rename(`${file}.next`, file);
}
