import { inject } from 'vitest';
import { contractOf } from '../contracts/model-executor.ts';
import { claudeTools } from '../support/agents/claude-tools.ts';
import { messagesApi } from '../support/messages-api/kind.ts';
import { realExecutor } from './support.ts';

for (const path of Object.values(inject('claudePaths'))) {
  contractOf('claude-code', {
    api: messagesApi,
    tools: claudeTools,
    model: 'haiku',
    make: (url, key) => realExecutor(url, { ANTHROPIC_API_KEY: key }, path),
    makeWithPlan: (url) => realExecutor(url, { CLAUDE_CODE_OAUTH_TOKEN: 'sk-ant-oat01-of-ann' }, path),
  });
}
