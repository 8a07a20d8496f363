import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { standIn } from '../../agents/executors/claude-code/support.ts';
import { useFolder } from '../../agents/support.ts';
import { write } from '../../cli/work/desk.ts';
import { beginWork, cloneIn, inClone } from '../person.ts';
import { Scene } from '../support.ts';

const folder = useFolder();

test('the result says so if the CLI cannot resume the conversation that was handed over', async () => {
  const home = folder.path;
  const claude = standIn(join(home, 'cli'), { does: 'echo done > done.txt' });
  const forgetful = join(home, 'forgetful-claude');
  const forget = 'case "$*" in *--resume*) rm "$CLAUDE_CONFIG_DIR"/projects/*/*.jsonl ;; esac';
  writeFileSync(forgetful, `#!/bin/sh\n${forget}\nexec '${claude}' "$@"\n`, { mode: 0o755 });
  const env = {
    CLAUDE_CODE_PATH: forgetful,
    ANTHROPIC_API_KEY: 'sk-ant-any',
    ANTHROPIC_BASE_URL: 'http://127.0.0.1:9',
  };
  const starts = ['laptop', 'desktop'].map((name) => ({ name, env }));
  await using scene = await Scene.start(starts, ['--executor', 'claude-code', '--sandbox', 'off']);
  const clone = beginWork(cloneIn(home, scene));
  const transcript = join('.claude', 'projects', 'widgets', '0f8fad5b-d9cb-469f-a165-70867728950e.jsonl');
  write(home, { [transcript]: `${JSON.stringify({ cwd: clone })}\n` });
  const peer = inClone(scene.peer('laptop'), clone, { HOME: home });
  const { stdout } = await peer('submit', '--here', '--session', '--prompt', 'Finish the parser', '--follow');
  expect(stdout).toContain('the conversation was lost and the agent started a new one');
});
