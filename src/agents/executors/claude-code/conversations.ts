import { readdir, readFile } from 'node:fs/promises';
import { basename, dirname, join, relative } from 'node:path';
import { z } from 'zod';
import { configFolderOf } from '../../../base/agents/config-paths.ts';
import { claudeCodeProfile } from '../../../base/agents/profiles.ts';
import { unknownModelWarning } from '../../specialists/known-names.ts';
import {
  type Conversation,
  type ConversationStore,
  type Entry,
  parseEntries,
  readFirstEntry,
  uuidPattern,
  withFields,
} from '../cli/conversation-store.ts';
import { relocateToolResults, toolResultsFolderOf } from '../cli/tool-results.ts';

const originSchema = z.object({ cwd: z.string(), isSidechain: z.boolean().optional() });

/** An answer of a Claude model. Only `requestedModel` has the suffix `[1m]` of a long context. */
const answerSchema = z.object({
  type: z.literal('assistant'),
  requestedModel: z.string().optional(),
  message: z.object({ model: z.string().refine((name) => unknownModelWarning(name) === null) }),
});

/** A conversation's plan is `plans/<slug>.md` in the CLI's config folder. */
const planSchema = z.object({ slug: z.string().regex(/^[\w-]+$/) });

const projectNameOf = (cwd: string): string => cwd.replaceAll(/[^a-zA-Z0-9]/g, '-').slice(0, 200);

export const claudeCodeConversations: ConversationStore = {
  executor: claudeCodeProfile.name,
  displayName: claudeCodeProfile.cli.displayName,
  sessionIdVariable: 'CLAUDE_CODE_SESSION_ID',
  transcriptPattern: new RegExp(`^[^/]+/(${uuidPattern})\\.jsonl$`),
  folderOf: ({ env }) => join(configFolderOf(claudeCodeProfile.cli, env), 'projects'),
  transcriptPathFor: (path, cwd) => join(projectNameOf(cwd), basename(path)),
  formatResumeCommand: (id) => `claude --resume ${id}`,

  async readOrigin(file, likelyFolders) {
    const origin = await readFirstEntry(file, originSchema);
    const project = likelyFolders.find((folder) => projectNameOf(folder) === basename(dirname(file)));
    return { cwd: project ?? origin?.cwd ?? null, parentId: origin?.isSidechain === true ? '' : null };
  },

  async read(folder, path) {
    const file = join(folder, path);
    let transcript = await readFile(file, 'utf8');
    const entries = parseEntries(transcript);
    const toolResults = await readToolResults(file, transcript);
    // The plan travels as one more tool result.
    for (const slug of new Set(entries.flatMap((entry) => planSchema.safeParse(entry).data?.slug ?? []))) {
      const planFile = join(dirname(folder), 'plans', `${slug}.md`);
      const plan = await readFile(planFile).catch(() => null);
      if (plan === null) continue;
      toolResults.set(`${slug}.md`, plan);
      transcript = transcript.replaceAll(planFile, () => join(toolResultsFolderOf(file), `${slug}.md`));
    }
    return { entries: parseEntries(transcript), model: lastModelOf(entries), toolResults };
  },

  async adopt(conversation, file, { cwd }) {
    const relocate = (entry: Entry): readonly Entry[] =>
      parseEntries(relocateToolResults(JSON.stringify(entry), toolResultsFolderOf(file)));
    return withOwnModel(conversation)
      .flatMap(relocate)
      .map((entry) => ('cwd' in entry ? { ...entry, cwd } : entry));
  },
};

function lastModelOf(entries: readonly Entry[]): string | null {
  const answer = answerSchema.safeParse(entries.findLast((entry) => answerSchema.safeParse(entry).success)).data;
  return answer?.requestedModel ?? answer?.message.model ?? null;
}

/** The CLI resumes with the model of the last answer that names one, and otherwise with the user's setting. */
function withOwnModel({ entries, model }: Conversation): readonly Entry[] {
  if (lastModelOf(entries) === model) return entries;
  const fields = { model: model?.replace('[1m]', '') };
  return entries.map((entry) =>
    answerSchema.safeParse(entry).success
      ? { ...withFields(entry, 'message', fields), requestedModel: model ?? undefined }
      : entry,
  );
}

/** Reads a conversation's long tool results. A fork also refers to those of its parents. */
async function readToolResults(file: string, transcript: string): Promise<Map<string, Buffer>> {
  const mentions = transcript.matchAll(new RegExp(`/(${uuidPattern})/tool-results/`, 'g'));
  const transcripts = new Set([file, ...Array.from(mentions, ([, id]) => join(dirname(file), `${id}.jsonl`))]);
  const results = new Map<string, Buffer>();
  for (const folder of [...transcripts].map(toolResultsFolderOf)) {
    for (const entry of await readdir(folder, { recursive: true, withFileTypes: true }).catch(() => [])) {
      const path = join(entry.parentPath, entry.name);
      if (entry.isFile()) results.set(relative(folder, path), await readFile(path));
    }
  }
  return results;
}
