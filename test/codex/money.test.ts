import { inject } from 'vitest';
import { billedKey, moneyContract } from '../contracts/money.ts';
import { codexTools } from '../support/agents/codex-tools.ts';
import { responsesApi } from '../support/responses-api/server.ts';

const program = { CODEX_PATH: Object.values(inject('codexPaths'))[0] ?? '' };

moneyContract('codex', {
  args: ['--executor', 'codex'],
  api: responsesApi,
  tools: codexTools,
  model: 'gpt-6.2-sol',
  logins: {
    'a key': (url) => ({ env: { ...program, OPENAI_BASE_URL: url, CODEX_API_KEY: billedKey } }),
    'a key that it has stored': (url) => ({
      env: program,
      files: {
        '.codex/auth.json': JSON.stringify({ auth_mode: 'apikey', OPENAI_API_KEY: billedKey }),
        '.codex/config.toml': `openai_base_url = "${url}"`,
      },
    }),
    'a provider of one’s own': (url) => ({
      env: { ...program, OPENAI_API_KEY: billedKey },
      files: {
        '.codex/config.toml': `model_provider = "own"
[model_providers.own]
name = "own"
base_url = "${url}/v1"
env_key = "OPENAI_API_KEY"
http_headers = { X-Team = "a" }`,
      },
      headers: { 'x-team': 'a' },
    }),
  },
});
