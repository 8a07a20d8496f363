// @module-tag slow

import { AnthropicExecutor } from '../../../../src/agents/executors/anthropic/executor.ts';
import { contractOf } from '../../../contracts/model-executor.ts';
import { messagesApi } from '../../../support/messages-api/kind.ts';
import { uses } from '../../../support/messages-api/script.ts';

contractOf('anthropic', {
  api: messagesApi,
  model: 'haiku',
  make: (baseUrl, apiKey) =>
    new AnthropicExecutor({ apiKey, baseUrl, backoffMs: [100, 200, 300], selfHostedModel: null, headers: {} }),
  tools: {
    bash: (command) => uses('bash', { command }),
    write: (_, name, content) => uses('write', { file_path: name, content }),
  },
});
