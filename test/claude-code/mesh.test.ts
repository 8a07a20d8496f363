import { inject } from 'vitest';
import { testHandover } from '../contracts/handover.ts';
import { describeInAMesh, type ModelSetup } from '../contracts/model-mesh.ts';
import { claudeTools } from '../support/agents/claude-tools.ts';
import { messagesApi } from '../support/messages-api/kind.ts';
import { claudePath } from './support.ts';

const env = (apiUrl: string) => ({
  HOME: inject('emptyHome'),
  CLAUDE_CODE_PATH: claudePath,
  ANTHROPIC_BASE_URL: apiUrl,
});

const setup: ModelSetup = {
  executor: 'claude-code',
  api: messagesApi,
  tools: claudeTools,
  env: (apiUrl, key) => ({ ...env(apiUrl), ANTHROPIC_API_KEY: key }),
  // Nothing of an invented login may reach Anthropic.
  planEnv: (apiUrl, token) => ({
    ...env(apiUrl),
    CLAUDE_CODE_OAUTH_TOKEN: token,
    HTTPS_PROXY: 'http://127.0.0.1:9',
    NO_PROXY: '127.0.0.1,localhost',
  }),
  sessionIn: (log) => /^session ([0-9a-f-]{36}) /m.exec(log)?.[1],
};

describeInAMesh(setup);

testHandover(setup, {
  program: claudePath,
  logIn: () => ({ CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1', DISABLE_AUTOUPDATER: '1' }),
  args: (prompt, resume) => [
    '-p',
    prompt,
    ...(resume ?? []),
    '--permission-mode',
    'acceptEdits',
    '--allowedTools',
    'Bash',
  ],
});
