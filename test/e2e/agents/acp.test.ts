import { join } from 'node:path';
import { billedKey, moneyContract } from '../../contracts/money.ts';
import { messagesApi } from '../../support/messages-api/kind.ts';
import { uses } from '../../support/messages-api/script.ts';

const program = join(import.meta.dirname, '../../support/agents/acp-agent.ts');

// The agent reports its cost after each call. One that reports less often can pass a budget by more.
moneyContract('acp', {
  args: ['--executor', 'acp', '--command', `'${process.execPath}' '${program}' callsApi`, '--sandbox', 'off'],
  api: messagesApi,
  tools: { bash: (command) => uses('bash', { command }) },
  model: 'large',
  logins: {
    'a key of its own': (url) => ({
      env: { ANTHROPIC_BASE_URL: url, ANTHROPIC_API_KEY: billedKey },
      config: { passEnv: ['ANTHROPIC_BASE_URL', 'ANTHROPIC_API_KEY'] },
    }),
  },
});
