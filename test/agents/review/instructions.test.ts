// @module-tag slow
// @module-tag promise (a change does not instruct its own reviewer)

import { readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import type { AgentRunnerOptions } from '../../../src/agents/context/runner-options.ts';
import { CommandExecutor } from '../../../src/agents/executors/command.ts';
import type { Task } from '../../../src/protocol/record.ts';
import { usePc } from '../pc.ts';
import { jobFor } from '../support.ts';

const pc = usePc();

/** Records each file as an agent would read it, through links, and the files of `HEAD`. */
const createReviewer = () =>
  new CommandExecutor(`{ grep -R '' . --exclude-dir=.git | LC_ALL=C sort; } > '${pc.folder}/files' 2> /dev/null
    git diff --name-only HEAD~1 HEAD > '${pc.folder}/changed'; echo NO REMARKS`);
const readLines = (name: string): readonly string[] => readFileSync(join(pc.folder, name), 'utf8').trim().split('\n');

function askOtherPc(task: Task): Partial<AgentRunnerOptions> {
  const other = pc.runner(createReviewer(), { home: join(pc.folder, 'other-home') });
  return {
    reviewer: { name: 'command', reason: 'this PC lacks it' },
    askForReview: async (request, onUpdate, signal) =>
      other.review(task, request, task.body.submitter, onUpdate, signal),
  };
}

describe.each([
  ['on the same PC', () => ({ reviewer: createReviewer() })],
  ['on another PC', askOtherPc],
])('a reviewer %s', (_, optionsFor) => {
  async function review(change: string): Promise<Task> {
    const task = pc.task();
    await pc.start(`set -e; ${change}`, jobFor(task), optionsFor(task)).published();
    return task;
  }

  test('gets no new instruction, hook or skill, although the change is published with them', async () => {
    const added = [
      '.claude/settings.json',
      '.claude/skills/a/SKILL.md',
      '.gitattributes',
      '.mcp.json',
      'CLAUDE.md',
      'web/AGENTS.md',
    ];
    const write = (path: string) => `mkdir -p "$(dirname ${path})"; echo author > ${path}`;
    const task = await review(
      `${[...added, 'plain/config.toml'].map(write).join('; ')}; ln -s plain .codex; ln -s plain .github`,
    );
    expect(readLines('files')).toEqual(['./a.txt:a', './plain/config.toml:author']);
    expect(readLines('changed')).toEqual(expect.arrayContaining(added));
    expect(pc.filesOf(task)).toEqual(expect.arrayContaining(added));
  });

  test('keeps its own model, whichever model a handed-over conversation had', async () => {
    const run = vi.spyOn(CommandExecutor.prototype, 'run');
    const handoverModel = { agent: 'command', name: 'haiku' };
    const task = pc.task({ handoverModel });
    await pc.start('echo b > a.txt', jobFor(task), optionsFor(task)).published();
    expect(run.mock.calls.map(([context]) => context.task.body.handoverModel)).toEqual([handoverModel, undefined]);
    run.mockRestore();
  });

  test('gets the instructions of the base commit, with what they link to and import', async () => {
    symlinkSync('docs/guide.md', join(pc.folder, 'checkout/CLAUDE.md'));
    pc.personPushes({ 'docs/guide.md': '@style.md @new.md\n', 'docs/style.md': 'owner\n', 'web/AGENTS.md': 'owner\n' });
    await review('for file in a.txt docs/guide.md docs/style.md docs/new.md; do echo author > $file; done; rm -r web');
    expect(readLines('files')).toEqual([
      './CLAUDE.md:@style.md @new.md',
      './a.txt:author',
      './docs/guide.md:@style.md @new.md',
      './docs/style.md:owner',
      './web/AGENTS.md:owner',
    ]);
  });
});
