/** The environment of a peer whose real agent calls a scripted API. */
import { inject } from 'vitest';
import { versions } from './support.ts';

export const codexEnv = (apiUrl: string, key = 'sk-of-ann') => ({
  HOME: inject('codexHome'),
  CODEX_PATH: inject('codexPaths')[versions[0] ?? ''] ?? '',
  OPENAI_BASE_URL: apiUrl,
  CODEX_API_KEY: key,
});

export const claudeEnv = (apiUrl: string) => ({
  HOME: inject('emptyHome'),
  CLAUDE_CODE_PATH: Object.values(inject('claudePaths'))[0] ?? '',
  ANTHROPIC_BASE_URL: apiUrl,
  CLAUDE_CODE_OAUTH_TOKEN: 'sk-ant-oat01-of-ann',
  // Nothing of an invented login may reach Anthropic.
  HTTPS_PROXY: 'http://127.0.0.1:9',
  NO_PROXY: '127.0.0.1,localhost',
});
