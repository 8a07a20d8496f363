import { Anthropic } from '@anthropic-ai/sdk';
import { EnvHttpProxyAgent, fetch } from 'undici';
import { proxyAgentOptions } from '../../../base/proxy-agent-options.ts';
import type { AgentRequest } from './wire-protocol.ts';

/**
 * Disables the HTTP timeouts, because a self-hosted server may take many minutes to send its first token. The parent
 * process enforces an idle timeout instead.
 */
const noTimeouts = { headersTimeout: 0, bodyTimeout: 0 };
const maxTimeoutMs = 2 ** 31 - 1;

/** Creates the API client. Inside a sandbox, all traffic must use the proxy from the environment, even to 127.0.0.1. */
export function createClient({ baseUrl, pass: sessionToken }: Pick<AgentRequest, 'baseUrl' | 'pass'>): Anthropic {
  return new Anthropic({
    apiKey: sessionToken,
    authToken: null,
    baseURL: baseUrl,
    // `AgentLoop` retries failed calls itself, so that it can report the reason for each wait.
    maxRetries: 0,
    timeout: maxTimeoutMs,
    streamIdleTimeout: null,
    // Use `fetch` from the same undici as the dispatcher: Node's built-in `fetch` uses another version.
    fetch: fetch as unknown as typeof globalThis.fetch,
    fetchOptions: { dispatcher: new EnvHttpProxyAgent({ noProxy: '', ...proxyAgentOptions, ...noTimeouts }) as never },
  });
}
