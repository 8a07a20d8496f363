import { inject } from 'vitest';
import { ClaudeCodeExecutor } from '../../src/agents/executors/claude-code/executor.ts';
import { readClaudeCodeSettings } from '../../src/agents/executors/claude-code/settings.ts';

// What the agent inherits.
process.env.HOME = inject('emptyHome');
// Nothing of an invented login may reach Anthropic. The scripted API is on this machine, and needs no proxy.
process.env.HTTPS_PROXY = 'http://127.0.0.1:9';

export const versions = Object.keys(inject('claudePaths'));

/** Of the newest version. */
export const claudePath = Object.values(inject('claudePaths'))[0] ?? '';

/** The real CLI, with a login of these variables; it tries twice more, not for a minute and a half. */
export const realExecutor = (
  url: string,
  login: Readonly<Record<string, string>>,
  path = claudePath,
): ClaudeCodeExecutor =>
  new ClaudeCodeExecutor({
    ...readClaudeCodeSettings({
      PATH: process.env.PATH,
      HOME: process.env.HOME,
      CLAUDE_CODE_PATH: path,
      ANTHROPIC_BASE_URL: url,
      ...login,
    }),
    retries: 2,
  });
