import { expect, test } from 'vitest';
import { readClaudeCodeSettings } from '../../../../src/agents/executors/claude-code/settings.ts';
import { writeFiles } from '../../specialists/files.ts';
import { useFolder } from '../../support.ts';

const home = useFolder();

test.each([{ ANTHROPIC_API_KEY: 'sk-ant-of-the-file' }, { ANTHROPIC_MODEL: 'opus' }])(
  'a server that only the shell names gets no login, although settings.json has %j',
  (env) => {
    writeFiles(home.path, { '.claude/settings.json': JSON.stringify({ env }) });
    const shell = { HOME: home.path, ANTHROPIC_BASE_URL: 'http://nas:11434', ANTHROPIC_MODEL: 'qwen3-coder' };
    expect(readClaudeCodeSettings(shell).login).toEqual({ type: 'api-key', key: 'none' });
  },
);
