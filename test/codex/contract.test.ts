import { contractOf } from '../contracts/model-executor.ts';
import { codexTools } from '../support/agents/codex-tools.ts';
import { responsesApi } from '../support/responses-api/server.ts';
import { keyOf, logIn, realCodex, versions } from './support.ts';

logIn();

for (const version of versions) {
  contractOf('codex', {
    api: responsesApi,
    tools: codexTools,
    model: 'gpt-5.5',
    make: (baseUrl, key) => realCodex(version, { baseUrl, key: keyOf(key) }),
    makeWithPlan: (chatGptUrl) => realCodex(version, { chatGptUrl }),
  });
}
