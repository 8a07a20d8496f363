import { readdir, readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { z } from 'zod';
import { configFolderOf } from '../../../base/agents/config-paths.ts';
import { codexProfile } from '../../../base/agents/profiles.ts';
import { usageError } from '../../../base/exit.ts';
import {
  type ConversationStore,
  type Entry,
  parseEntries,
  readFirstEntry,
  uuidPattern,
  withFields,
} from '../cli/conversation-store.ts';
import { readUserConfig } from './login/login.ts';
import { readCodexSettings } from './settings.ts';

/** The first line of a transcript. */
const headerSchema = z.object({
  payload: z.object({
    cwd: z.string().optional(),
    source: z.object({ subagent: z.unknown().nonoptional() }).optional().catch(undefined),
    parent_thread_id: z.string().nullish(),
    /** A fork, or a conversation that was rewound, begins with the first bytes of another file. */
    history_base: z
      .object({ thread_id: z.string().regex(new RegExp(`^${uuidPattern}$`)), end_byte_offset: z.int() })
      .nullish(),
  }),
});

const turnSchema = z.object({ type: z.literal('turn_context'), payload: z.object({ model: z.string() }) });

/** The lines that save permissions, approval policy, provider and mode. On resume, they win over config.toml. */
const settingsSchema = z.union([
  z.object({ type: z.literal('turn_context') }),
  z.object({ payload: z.object({ type: z.literal('thread_settings_applied') }) }),
]);

/** The message with the `developer_instructions` of config.toml. */
const instructionsSchema = z.object({
  payload: z.object({
    internal_chat_message_metadata_passthrough: z.object({
      content_item_kinds: z.array(z.string()).refine((kinds) => kinds.includes('generic.developer_instructions')),
    }),
  }),
});

export const codexConversations: ConversationStore = {
  executor: codexProfile.name,
  displayName: codexProfile.cli.displayName,
  sessionIdVariable: 'CODEX_THREAD_ID',
  // A conversation that was rewound goes on in a file with a second id.
  transcriptPattern: new RegExp(
    `^\\d{4}/\\d\\d/\\d\\d/rollout-[\\dT-]{19}-(${uuidPattern})(?:_${uuidPattern})?\\.jsonl$`,
  ),
  folderOf: ({ env }) => join(configFolderOf(codexProfile.cli, env), 'sessions'),
  transcriptPathFor: (path) => path.replace(/_.*/, '.jsonl'),
  // Without `--cd`, Codex returns to the folder in which the conversation began.
  formatResumeCommand: (id, model) => `codex --cd . ${model === null ? '' : `--model ${model} `}resume ${id}`,

  async readOrigin(file) {
    const header = (await readFirstEntry(file, headerSchema))?.payload;
    return {
      cwd: header?.cwd ?? null,
      parentId: header?.source === undefined ? null : (header.parent_thread_id ?? ''),
    };
  },

  async read(folder, path) {
    const entries = await readWithParents(folder, await readFile(join(folder, path)));
    const model = entries.flatMap((entry) => turnSchema.safeParse(entry).data?.payload.model ?? []).at(-1) ?? null;
    return { entries: withoutSettings(entries, {}), model, toolResults: new Map() };
  },

  async adopt({ entries }, _file, { cwd, env }) {
    // The user's Codex refuses to resume a conversation that names none of its providers.
    const config = await readUserConfig(readCodexSettings(env));
    const provider = ('problem' in config ? undefined : config.model_provider) ?? 'openai';
    const ownEntries = entries.filter((entry) => !instructionsSchema.safeParse(entry).success);
    return withoutSettings(ownEntries, { cwd, model_provider: provider });
  },
};

/** Joins a fork and its parents into one transcript. Byte offsets between files would not survive the redaction. */
async function readWithParents(folder: string, transcript: Buffer): Promise<readonly Entry[]> {
  const [header, ...turns] = parseEntries(transcript.toString());
  if (header === undefined) return [];
  const base = headerSchema.safeParse(header).data?.payload.history_base;
  if (base == null) return [header, ...turns];
  const parentFile = await findTranscript(folder, base.thread_id);
  const parent = parentFile === null ? null : await readFile(parentFile);
  if (parent === null || parent.length < base.end_byte_offset)
    throw usageError(
      `nothing was sent, because the conversation is a fork of ${base.thread_id}, which is missing on this PC: leave out --session`,
    );
  const [, ...earlierTurns] = await readWithParents(folder, parent.subarray(0, base.end_byte_offset));
  const links = { history_base: undefined, forked_from_id: undefined, forked_from_ordinal_exclusive: undefined };
  return [withFields(header, 'payload', links), ...earlierTurns, ...turns];
}

async function findTranscript(sessionsFolder: string, id: string): Promise<string | null> {
  for (const folder of [sessionsFolder, join(dirname(sessionsFolder), 'archived_sessions')]) {
    const entries = await readdir(folder, { recursive: true, withFileTypes: true }).catch(() => []);
    const entry = entries.find(({ name }) => name.endsWith(`${id}.jsonl`));
    if (entry !== undefined) return join(entry.parentPath, entry.name);
  }
  return null;
}

/**
 * Removes what the last PC had set up, so that the next one's config.toml applies. Otherwise the agent in the mesh would
 * stay in the user's sandbox, and the user's own Codex would come back with no sandbox at all.
 */
const withoutSettings = (entries: readonly Entry[], headerFields: Entry): readonly Entry[] =>
  entries
    .filter((entry) => !settingsSchema.safeParse(entry).success)
    .map((entry) =>
      entry.type === 'session_meta'
        ? withFields(entry, 'payload', { model_provider: undefined, ...headerFields })
        : entry,
    )
    .map((entry, ordinal) => ('ordinal' in entry ? { ...entry, ordinal } : entry));
