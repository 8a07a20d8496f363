import { describeInAMesh } from '../../contracts/model-mesh.ts';
import { billedKey, moneyContract } from '../../contracts/money.ts';
import { messagesApi } from '../../support/messages-api/kind.ts';
import { uses } from '../../support/messages-api/script.ts';

describeInAMesh({
  executor: 'anthropic',
  api: messagesApi,
  tools: {
    bash: (command) => uses('bash', { command }),
    write: (_, name, content) => uses('write', { file_path: name, content }),
  },
  env: (apiUrl, key) => ({ ANTHROPIC_BASE_URL: apiUrl, ANTHROPIC_API_KEY: key }),
  sessionIn: (log) => /session ([0-9a-f-]{36}) (?:begins|goes on)/.exec(log)?.[1],
});

moneyContract('anthropic', {
  args: ['--executor', 'anthropic'],
  api: messagesApi,
  tools: { bash: (command) => uses('bash', { command }) },
  model: 'claude-sonnet-5-6',
  logins: {
    'a key that needs headers': (url) => ({
      env: {
        ANTHROPIC_BASE_URL: url,
        ANTHROPIC_API_KEY: billedKey,
        ANTHROPIC_WORKSPACE_ID: 'wrkspc_1',
        ANTHROPIC_CUSTOM_HEADERS: 'X-Team: a',
      },
      headers: { 'anthropic-workspace-id': 'wrkspc_1', 'x-team': 'a' },
    }),
  },
});
