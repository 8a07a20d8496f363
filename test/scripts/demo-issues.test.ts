import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { sampleFiles, sampleIssues } from '../../scripts/demo/sample.ts';

const agent = fileURLToPath(new URL('../../scripts/demo/agent.ts', import.meta.url));

test("the demo's agent solves every sample issue without breaking a test", () => {
  const cwd = mkdtempSync(join(tmpdir(), 'demo-issues-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  for (const [path, text] of Object.entries(sampleFiles)) {
    mkdirSync(dirname(join(cwd, path)), { recursive: true });
    writeFileSync(join(cwd, path), text);
  }
  const env = { PEER_TASK_FILE: join(cwd, 'task.json') };
  const runNode = (...args: string[]) => spawnSync(process.execPath, args, { cwd, env, encoding: 'utf8' });

  for (const { title, body } of sampleIssues) {
    writeFileSync(env.PEER_TASK_FILE, JSON.stringify({ prompt: body }));
    expect(runNode(agent, '0').stdout, title).toMatch(/^done: /m);
  }
  const { status, stdout } = runNode('--test');
  expect(status, stdout).toBe(0);
});
