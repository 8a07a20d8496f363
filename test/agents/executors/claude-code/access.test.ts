import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { setUpSubscriptionAccess } from '../../../../src/agents/executors/claude-code/access.ts';
import { readClaudeCodeSettings } from '../../../../src/agents/executors/claude-code/settings.ts';
import { useFolder } from '../../support.ts';

const folder = useFolder();

test('lending the login creates an empty settings.json, so that no agent can add one', async () => {
  const { path } = folder;
  const settings = readClaudeCodeSettings({ HOME: path, CLAUDE_CONFIG_DIR: path });
  await setUpSubscriptionAccess('plan', settings, {
    cwd: path,
    folder: path,
    projectsDir: path,
    isConfined: true,
    toSandboxPath: (one) => one,
  });
  expect(JSON.parse(readFileSync(join(path, 'settings.json'), 'utf8'))).toEqual({});
});
