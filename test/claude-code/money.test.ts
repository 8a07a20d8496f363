import { type BilledLogin, billedKey, moneyContract } from '../contracts/money.ts';
import { claudeTools } from '../support/agents/claude-tools.ts';
import { messagesApi } from '../support/messages-api/kind.ts';
import { claudePath } from './support.ts';

const at = (url: string, env: BilledLogin['env'] = {}) => ({
  CLAUDE_CODE_PATH: claudePath,
  ANTHROPIC_BASE_URL: url,
  ...env,
});

moneyContract('claude-code', {
  args: ['--executor', 'claude-code'],
  api: messagesApi,
  tools: claudeTools,
  model: 'claude-sonnet-5-6',
  logins: {
    'a key that needs a workspace': (url) => ({
      env: at(url, { ANTHROPIC_API_KEY: billedKey, ANTHROPIC_WORKSPACE_ID: 'wrkspc_1' }),
      headers: { 'anthropic-workspace-id': 'wrkspc_1' },
    }),
    'a Console login': (url) => ({
      env: at(url),
      files: { '.claude.json': JSON.stringify({ primaryApiKey: billedKey }) },
    }),
    apiKeyHelper: (url) => ({
      env: at(url),
      files: { '.claude/settings.json': JSON.stringify({ apiKeyHelper: `echo ${billedKey}` }) },
    }),
    'a gateway that settings.json names': (url) => ({
      env: { CLAUDE_CODE_PATH: claudePath, ANTHROPIC_AUTH_TOKEN: billedKey },
      files: {
        '.claude/settings.json': JSON.stringify({
          env: { ANTHROPIC_BASE_URL: url, ANTHROPIC_CUSTOM_HEADERS: 'X-Team: a\nX-Site: b' },
        }),
      },
      headers: { 'x-team': 'a', 'x-site': 'b', authorization: `Bearer ${billedKey}` },
    }),
  },
});
