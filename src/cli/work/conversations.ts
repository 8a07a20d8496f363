import { createHash } from 'node:crypto';
import { mkdir, open, readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { printable } from '../../base/console-text.ts';
import { usageError } from '../../base/exit.ts';
import { parseJson } from '../../base/parse-json.ts';
import { secrets } from '../../base/secrets/secrets.ts';
import type { Context } from '../context.ts';

/** Moves conversations between a person's own Claude Code or Codex and the session of a checkpoint. */

type Place = Pick<Context, 'env' | 'cwd'>;

interface Agent {
  readonly title: string;
  /** The folder with all its conversations. It has the same name in a checkpoint's session. */
  readonly folder: (place: Place) => string;
  /** The path of a conversation in that folder. The group is its id, which ends up on a command line. */
  readonly pattern: RegExp;
  /** Names the conversation in which a command runs. */
  readonly variable: string;
  /** Where a conversation that had this path belongs, for work in `cwd`. */
  readonly pathFor: (path: string, cwd: string) => string;
  readonly resume: string;
}

const uuid = '([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})';
const homeOf = ({ env }: Place): string => env.HOME || homedir();

/** By the name of the executor. */
const agents: Readonly<Record<string, Agent>> = {
  'claude-code': {
    title: 'Claude Code',
    folder: (place) => join(place.env.CLAUDE_CONFIG_DIR || join(homeOf(place), '.claude'), 'projects'),
    pattern: new RegExp(`^[^/]+/${uuid}\\.jsonl$`),
    variable: 'CLAUDE_CODE_SESSION_ID',
    pathFor: (path, cwd) => join(cwd.replaceAll(/[^a-zA-Z0-9]/g, '-').slice(0, 200), basename(path)),
    resume: 'claude --resume',
  },
  codex: {
    title: 'Codex',
    folder: (place) => join(place.env.CODEX_HOME || join(homeOf(place), '.codex'), 'sessions'),
    pattern: new RegExp(`^\\d{4}/\\d\\d/\\d\\d/rollout-[\\dT-]{19}-${uuid}\\.jsonl$`),
    variable: 'CODEX_THREAD_ID',
    pathFor: (path) => path,
    // Without the flag, Codex goes back to the folder in which the conversation began.
    resume: 'codex --cd . resume',
  },
};

export interface LocalConversation {
  readonly executor: string;
  readonly title: string;
  readonly id: string;
  readonly folder: string;
  readonly path: string;
  readonly changedMs: number;
}

/** The newest first. */
async function conversationsOf(place: Place): Promise<readonly LocalConversation[]> {
  const all: LocalConversation[] = [];
  for (const [executor, { title, folder: folderOf, pattern }] of Object.entries(agents)) {
    const folder = folderOf(place);
    for (const path of await readdir(folder, { recursive: true }).catch(() => [])) {
      const id = pattern.exec(path)?.[1];
      if (id !== undefined)
        all.push({ executor, title, id, folder, path, changedMs: (await stat(join(folder, path))).mtimeMs });
    }
  }
  return all.sort((a, b) => b.changedMs - a.changedMs);
}

/** Without an id: the conversation that runs this command, or else the last one in this clone. @throws CliError */
export async function findConversation(place: Place, root: string, given: string | null): Promise<LocalConversation> {
  const all = await conversationsOf(place);
  const id =
    given ??
    Object.values(agents)
      .map(({ variable }) => place.env[variable])
      .find(Boolean);
  for (const one of all) {
    if (id === undefined ? await isHeldIn(one, [place.cwd, root]) : one.id === id.toLowerCase()) return one;
  }
  const what = id === undefined ? 'in this folder' : printable(id).slice(0, 60);
  throw usageError(
    `Claude Code and Codex have no conversation ${what} on this PC: their /status shows the id for --session`,
  );
}

/** Both agents name the working folder near the beginning of the file. */
async function isHeldIn({ executor, folder, path }: LocalConversation, folders: readonly string[]): Promise<boolean> {
  if (executor === 'claude-code') return folders.some((cwd) => agents[executor]?.pathFor(path, cwd) === path);
  const file = await open(join(folder, path));
  const { buffer } = await file.read({ buffer: Buffer.alloc(4_096) }).finally(() => file.close());
  return folders.some((cwd) => buffer.includes(`"cwd":${JSON.stringify(cwd)}`));
}

/** Every text counts, whatever its field is called: a tool's input may have a token in its `url`. */
const hide = (_: string, value: unknown): unknown => (typeof value === 'string' ? secrets.hide(value) : value);

/** Writes the conversation as its executor keeps it in `sessionDir`, with all secrets masked. */
export async function exportConversation(
  { executor, id, folder, path }: LocalConversation,
  sessionDir: string,
): Promise<void> {
  const lines = (await readFile(join(folder, path), 'utf8')).split('\n').flatMap((line) => {
    const entry = parseJson(line);
    // The agent may be writing its last line right now.
    return entry === undefined ? [] : [`${JSON.stringify(entry, hide)}\n`];
  });
  const copy = join(sessionDir, basename(folder), path);
  await mkdir(dirname(copy), { recursive: true });
  await writeFile(copy, withoutProvider(lines.join('')));
  if (executor === 'claude-code') await writeFile(join(sessionDir, 'id'), `${id}\n`);
}

/** Codex continues a conversation only with the provider that it names, and the person and the mesh have different ones. */
const withoutProvider = (transcript: string): string =>
  transcript.replaceAll(/"model_provider(?:_id)?":"[^"\\]*",|,"model_provider(?:_id)?":"[^"\\]*"/g, '');

/** The files of a checkpoint's session. */
export interface SavedSession {
  readonly executor: string;
  readonly paths: readonly string[];
  readonly read: (path: string) => Promise<string>;
}

/**
 * Gives the person's own agent the conversation, and returns the command that continues it. Null if their agents cannot
 * read it. Only the transcript is copied, because an agent may have written settings or memories beside it.
 */
export async function importConversation(
  place: Place,
  { executor, paths, read }: SavedSession,
): Promise<string | null> {
  const agent = Object.hasOwn(agents, executor) ? agents[executor] : undefined;
  if (agent === undefined) return null;
  const folder = agent.folder(place);
  const prefix = `${basename(folder)}/`;
  const current = paths.includes('id') ? (await read('id')).trim() : '';
  // Codex names its files by time, and its subagents begin later.
  const [path] = paths
    .flatMap((one) => (one.startsWith(prefix) ? one.slice(prefix.length) : []))
    .filter((one) => agent.pattern.test(one) && one.includes(current))
    .toSorted();
  const saved = path === undefined ? undefined : agent.pattern.exec(path)?.[1];
  if (path === undefined || saved === undefined) return null;
  const text = `${await read(prefix + path)}\n`;
  const known = await conversationsOf(place);
  // The person's own conversation of that id stays as it is. The same state always gets the same new id.
  const id = known.some((one) => one.id === saved) ? idFor(text + place.cwd) : saved;
  const target = join(folder, agent.pathFor(path.replace(saved, id), place.cwd));
  if (!known.some((one) => one.id === id)) {
    await mkdir(dirname(target), { recursive: true, mode: 0o700 });
    await writeFile(target, withoutProvider(text).replaceAll(saved, id), { flag: 'wx', mode: 0o600 });
  }
  return `${agent.resume} ${id}`;
}

const idFor = (text: string): string =>
  createHash('sha256')
    .update(text)
    .digest('hex')
    .replace(/^(.{8})(.{4})(.{3})(.{3})(.{12}).*/, '$1-$2-4$3-8$4-$5');
