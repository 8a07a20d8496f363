import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { inject } from 'vitest';
import { CodexExecutor } from '../../src/agents/executors/codex/executor.ts';
import { type CodexSettings, readCodexSettings } from '../../src/agents/executors/codex/settings.ts';
import { chatGptToken, loginText } from '../support/agents/vendors.ts';

// What the agent inherits.
process.env.HOME = inject('codexHome');
// Nothing of an invented login may reach OpenAI. The scripted API is on this machine, and needs no proxy.
process.env.HTTPS_PROXY = 'http://127.0.0.1:9';

export const versions = Object.keys(inject('codexPaths'));

export const environment = { PATH: process.env.PATH, HOME: process.env.HOME, HTTPS_PROXY: process.env.HTTPS_PROXY };

/** The real CLI of this version, with short pauses. */
export const realCodex = (version: string, changes: Partial<CodexSettings> = {}): CodexExecutor =>
  new CodexExecutor({
    ...readCodexSettings({ ...environment, CODEX_PATH: inject('codexPaths')[version] }),
    backoffMs: [100, 200, 300],
    ...changes,
  });

export const keyOf = (key: string) => ({ type: 'api-key', key, origin: 'CODEX_API_KEY' }) as const;

export function logIn(email = 'ann@example.com', home = inject('codexHome')): void {
  mkdirSync(join(home, '.codex'), { recursive: true });
  writeFileSync(join(home, '.codex', 'auth.json'), loginText(chatGptToken(9, email)), { mode: 0o600 });
}
