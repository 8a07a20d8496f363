// @module-tag slow

import { mkdirSync, readdirSync, readFileSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { markAsMeshRules } from '../../../src/agents/prompt/mesh-rules.ts';
import { findConversation } from '../../../src/cli/work/conversations/find.ts';
import { exportConversation } from '../../../src/cli/work/conversations/transfer.ts';
import type { Env } from '../../support/cli.ts';
import { git } from '../../support/git/repository.ts';
import { importSession } from './conversations.ts';
import { Desk, write } from './desk.ts';

let desk: Desk;
let laptop: string;
let writtenAtS: number;

beforeEach(async () => {
  desk = new Desk();
  await desk.world.serve(desk.service);
  laptop = desk.clone('laptop');
  writtenAtS = 1_000;
});
afterEach(() => desk[Symbol.asyncDispose]());

const id = (digit: number): string => `01a2a225-1081-7b21-affa-00000000000${digit}`;
const jsonLines = (entries: readonly object[]): string => entries.map((entry) => `${JSON.stringify(entry)}\n`).join('');

/** Each transcript is newer than those before it. */
function save(path: string, entries: readonly object[]): string {
  write(desk.folder, { [path]: jsonLines(entries) });
  writtenAtS += 1;
  utimesSync(join(desk.folder, path), writtenAtS, writtenAtS);
  return join(desk.folder, path);
}

const projectOf = (cwd: string): string => `.claude/projects/${cwd.replaceAll(/[^a-zA-Z0-9]/g, '-')}`;
const claude = (digit: number, cwd: string, ...entries: readonly object[]): string =>
  save(`${projectOf(cwd)}/${id(digit)}.jsonl`, [{ type: 'queue-operation' }, { type: 'user', cwd }, ...entries]);
const answer = (model: string) => ({ type: 'assistant', message: { model } });

const rollout = (name: string): string => `2026/12/26/rollout-2026-12-26T10-00-00-${name}.jsonl`;
const header = (payload: object) => ({ ordinal: 0, type: 'session_meta', payload: { source: 'cli', ...payload } });
const codex = (digit: number, cwd: string, ...entries: readonly object[]): string =>
  save(`.codex/sessions/${rollout(id(digit))}`, [header({ cwd }), ...entries]);
const said = (text: string) => ({ ordinal: 1, type: 'response_item', payload: { text } });

const find = (env: Env = {}) => findConversation({ env: { HOME: desk.folder, ...env }, cwd: laptop }, laptop, null);

/** The files of the newest conversation, as they leave this PC. */
async function sent(): Promise<Record<string, string>> {
  const folder = join(desk.folder, 'session');
  await exportConversation(await find(), folder);
  return filesIn(folder);
}

const filesIn = (folder: string): Record<string, string> =>
  Object.fromEntries(
    readdirSync(folder, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map(({ parentPath, name }) => [name, readFileSync(join(parentPath, name), 'latin1')]),
  );

describe.each([
  ['Claude Code', claude],
  ['Codex', codex],
])('the newest conversation of %s in this clone is chosen', (_, talkIn) => {
  beforeEach(() => void talkIn(1, laptop));

  it('from a subfolder', async () => {
    mkdirSync(join(laptop, 'web'));
    talkIn(2, join(laptop, 'web'));
    expect((await find()).id).toBe(id(2));
  });

  it('unless the person names another one', async () => {
    talkIn(2, laptop);
    expect((await findConversation({ env: { HOME: desk.folder }, cwd: laptop }, laptop, id(1))).id).toBe(id(1));
  });

  it('from a worktree', async () => {
    git(laptop, 'worktree', 'add', '--quiet', '../tree');
    talkIn(2, join(desk.folder, 'tree'));
    expect((await find()).id).toBe(id(2));
  });

  it('but not from another repository inside or beside it, or from a folder that is gone', async () => {
    git(laptop, 'init', '--quiet', 'nested');
    talkIn(2, join(laptop, 'nested'));
    talkIn(3, desk.clone('laptop-2'));
    talkIn(4, join(desk.folder, 'gone'));
    expect((await find()).id).toBe(id(1));
  });
});

it("a subagent's conversation is never chosen, even if the subagent runs the command", async () => {
  codex(1, laptop);
  const source = { subagent: { thread_spawn: {} } };
  save(`.codex/sessions/${rollout(id(2))}`, [header({ cwd: laptop, source, parent_thread_id: id(1) })]);
  save(`${projectOf(laptop)}/${id(3)}.jsonl`, [{ cwd: laptop, isSidechain: true }]);
  expect([(await find()).id, (await find({ CODEX_THREAD_ID: id(2) })).id]).toEqual([id(1), id(1)]);
});

describe('a conversation of Codex', () => {
  const baseAt = (digit: number, file: string) => ({
    thread_id: id(digit),
    end_byte_offset: readFileSync(file).length,
  });
  const saveFork = (name: string, base: object, text: string): string =>
    save(`.codex/sessions/${rollout(name)}`, [header({ cwd: laptop, history_base: base }), said(text)]);

  it('is sent with its parents up to each fork, also if they are archived or it was rewound', async () => {
    const archived = `.codex/archived_sessions/rollout-2026-12-26T10-00-00-${id(1)}.jsonl`;
    const first = [header({ cwd: laptop }), said('märigold')];
    const base = baseAt(1, save(archived, first));
    save(archived, [...first, said('after the fork')]);
    saveFork(`${id(2)}_${id(3)}`, baseAt(2, saveFork(id(2), base, 'tulip')), 'lily');
    const { id: idFile, ...transcripts } = await sent();
    const turns = ['märigold', 'tulip', 'lily'].map((text, index) => ({ ...said(text), ordinal: index + 1 }));
    expect([idFile, Object.values(transcripts)]).toEqual([
      `${id(2)}\n`,
      [Buffer.from(jsonLines([header({ cwd: laptop }), ...turns])).toString('latin1')],
    ]);
  });

  it('is refused, with all the work, if a parent is missing', async () => {
    saveFork(id(2), { thread_id: id(1), end_byte_offset: 100 }, 'tulip');
    write(laptop, { 'parser.ts': 'two\n' });
    const { code, stderr } = await desk.handOver(laptop, '--session');
    expect([code, desk.service.commands]).toEqual([2, []]);
    expect(stderr).toContain(`nothing was sent, because the conversation is a fork of ${id(1)}`);
  });

  const settings = [
    { type: 'turn_context', payload: { model: 'big', sandbox_policy: 'saved' } },
    { type: 'event_msg', payload: { type: 'thread_settings_applied', thread_settings: 'saved' } },
  ];

  it('keeps its model, and leaves its permissions behind', async () => {
    codex(1, laptop, ...settings);
    expect(JSON.stringify(await sent())).not.toContain('saved');
    write(laptop, { 'parser.ts': 'two\n' });
    await desk.handOver(laptop, '--session');
    expect(desk.service.commands).toMatchObject([{ draft: { handoverModel: { agent: 'codex', name: 'big' } } }]);
  });

  it('comes back from the release before without the permissions that it had in the mesh', async () => {
    const session = join(desk.folder, 'session');
    write(session, { [`sessions/${rollout(id(1))}`]: jsonLines([header({ cwd: '/code/widgets' }), ...settings]) });
    expect(await importSession('codex', session, desk.folder, laptop)).toBe(`codex --cd . resume ${id(1)}`);
    expect(Object.values(filesIn(join(desk.folder, '.codex')))).toEqual([
      jsonLines([header({ cwd: laptop, model_provider: 'openai' })]),
    ]);
  });
});

describe('a conversation of Claude Code', () => {
  it("is sent with its model, its plan, and its own and its parent's tool results, all without secrets", async () => {
    const token = `ghp_${'a1B2'.repeat(9)}`;
    const parentResult = `${projectOf(laptop)}/${id(1)}/tool-results/old.txt`;
    write(desk.folder, {
      [parentResult]: `use ${token}`,
      [`${projectOf(laptop)}/${id(2)}/tool-results/pdf/page.jpg`]: Uint8Array.from([255, 0, 254]),
      '.claude/plans/calm-otter.md': 'the plan',
      '.claude/plans/of-another.md': 'not this one',
    });
    const long = { ...answer('claude-opus-5-6'), requestedModel: 'claude-opus-5-6[1m]' };
    const mention = { slug: 'calm-otter', text: `saved to: ${join(desk.folder, parentResult)}` };
    claude(2, laptop, answer('claude-haiku-5-5'), mention, long, answer('<synthetic>'));
    expect(await sent()).toEqual({
      id: `${id(2)}\n`,
      [`${id(2)}.jsonl`]: expect.any(String),
      'old.txt': 'use ***',
      'page.jpg': 'ÿ\0þ',
      'calm-otter.md': 'the plan',
    });
    const model = await exportConversation(await find(), join(desk.folder, 'again'));
    expect(model).toEqual({ agent: 'claude-code', name: 'claude-opus-5-6[1m]' });
  });

  it.each([
    ['claude-opus-5-6', { model: 'claude-opus-5-6' }],
    [null, {}],
  ])("comes back with its tool results, the person's model %j, and no rule of the mesh", async (model, message) => {
    const session = join(desk.folder, 'session');
    const entries = [
      { text: `# Task\n\n${markAsMeshRules('- Do not push.')}\n\nFinish it.` },
      { text: `cp /tmp/a /state of/a peer/projects/x/${id(1)}/tool-results/long.txt` },
      answer('claude-sonnet-5-5'),
    ];
    write(session, {
      model: 'chosen-by-the-agent',
      id: id(1),
      [`projects/x/${id(1)}.jsonl`]: jsonLines(entries),
      [`projects/x/${id(1)}/tool-results/long.txt`]: 'long\n',
      'projects/x/memory/MEMORY.md': 'untrusted',
    });
    expect(await importSession('claude-code', session, desk.folder, laptop, model)).toBe(`claude --resume ${id(1)}`);
    const { [`${id(1)}.jsonl`]: transcript = '', ...others } = filesIn(join(desk.folder, '.claude'));
    const [prompt, result, last] = transcript
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    expect(prompt.text).toMatch(/^# Task\n\n\(.* no longer apply\.\)\n\nFinish it\.$/);
    expect(result.text).toBe(`cp /tmp/a ${join(desk.folder, projectOf(laptop), id(1), 'tool-results/long.txt')}`);
    expect([last.message, others]).toEqual([message, { 'long.txt': 'long\n' }]);
  });
});
