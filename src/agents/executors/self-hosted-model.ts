import ipaddr from 'ipaddr.js';
import { z } from 'zod';
import { parseJsonAs } from '../../base/parse-json.ts';
import type { Environment } from '../../base/process-context.ts';
import { unknownModelWarning } from '../specialists/known-names.ts';
import type { PriceList } from './api-proxy/prices.ts';
import type { ExecutorOutcome } from './executor.ts';

/** A non-Claude model on a server that implements Anthropic's Messages API, such as llama.cpp or Ollama. */
export interface SelfHostedModel {
  readonly name: string;
  readonly url: string;
}

/**
 * Reads ANTHROPIC_MODEL and ANTHROPIC_BASE_URL. Returns null if either is missing, or if the model is Claude behind a
 * gateway.
 */
export function selfHostedModelFromEnv(env: Environment): SelfHostedModel | null {
  const { ANTHROPIC_BASE_URL: url, ANTHROPIC_MODEL: name } = env;
  return !url || !name || isClaude(name) || !URL.canParse(url) ? null : { name, url };
}

const isClaude = (model: string): boolean => unknownModelWarning(model) === null;

/**
 * Returns the model to call. If a self-hosted model is configured, it replaces the default model and any requested
 * Claude model.
 */
export const selectModel = (requested: string | null, selfHosted: SelfHostedModel | null): string | null =>
  selfHosted !== null && (requested === null || requested === 'inherit' || isClaude(requested))
    ? selfHosted.name
    : requested;

/** Example: `qwen3-coder at 127.0.0.1:11434`. */
export const formatSelfHostedModel = ({ name, url }: SelfHostedModel): string => `${name} at ${new URL(url).host}`;

/** Whether calls cost nothing: the server is on this PC or its local network, and the user has configured no price. */
export const isFreeModel = (selfHosted: SelfHostedModel | null, prices: PriceList): boolean =>
  selfHosted !== null && !prices.hasPrice(selfHosted.name) && isLocalHost(new URL(selfHosted.url).hostname);

const localAddressRanges: ReadonlySet<string> = new Set([
  'loopback',
  'private',
  'uniqueLocal',
  'linkLocal',
  // Private networks such as Tailscale use this range.
  'carrierGradeNat',
]);
const localHostPattern = /^[^.]+$|\.(?:local|localhost|lan|home|internal|home\.arpa)$/i;

function isLocalHost(hostname: string): boolean {
  const host = hostname.replace(/^\[|\]$/g, '');
  return ipaddr.isValid(host) ? localAddressRanges.has(ipaddr.process(host).range()) : localHostPattern.test(host);
}

const requestTimeoutMs = 10_000;

/**
 * Returns null if the self-hosted server sends any response, or if none is configured. Otherwise returns a `quota`
 * outcome: the task does not fail, and another agent or PC can take it.
 */
export async function checkServerReachable(selfHosted: SelfHostedModel | null): Promise<ExecutorOutcome | null> {
  if (selfHosted === null || (await fetchText(selfHosted.url)) !== null) return null;
  const { host, protocol } = new URL(selfHosted.url);
  // Suggest trying http: an address without a scheme, such as `nas.lan:11434`, defaults to https.
  const protocolHint = protocol === 'https:' ? ' by https, perhaps by http' : '';
  const fix = `start the server of your model: ${host} cannot be reached${protocolHint}`;
  return { type: 'quota', until: null, why: { code: 'no-executor', fixes: [fix.slice(0, 200)] } };
}

/**
 * The context window to assume if the server reports none. It is the minimum that docs/guides/agents.md
 * recommends.
 */
const defaultContextTokens = 64_000;
const modelsSchema = z.object({ data: z.tuple([z.object({ meta: z.object({ n_ctx: z.int().positive() }) })]) });

/** Returns the model's context window in tokens. Only llama.cpp's server reports it. Other servers get the default. */
export async function fetchContextTokens({ url }: SelfHostedModel): Promise<number> {
  const models = parseJsonAs(modelsSchema, (await fetchText(`${url.replace(/\/+$/, '')}/v1/models`)) ?? '');
  return models?.data[0].meta.n_ctx ?? defaultContextTokens;
}

const systemRoleError =
  'Unexpected role "system". The Messages API accepts a top-level `system` parameter, not "system" as an input message role.';
const rolesSchema = z.object({ messages: z.array(z.object({ role: z.string() })) });

/**
 * Returns an error message if the request has a system message in the middle of the conversation, and null otherwise.
 * The chat templates of Qwen and other models fail on such messages. Claude Code stops sending them when it gets
 * exactly this error.
 */
export function findSystemMessageError(body: Buffer): string | null {
  const hasSystemMessage =
    parseJsonAs(rolesSchema, body.toString('utf8'))?.messages.some(({ role }) => role === 'system') ?? false;
  return hasSystemMessage ? systemRoleError : null;
}

/** Returns the response body, or null if the server does not respond. */
async function fetchText(url: string): Promise<string | null> {
  const { EnvHttpProxyAgent, request } = await import('undici');
  const dispatcher = new EnvHttpProxyAgent({ connectTimeout: requestTimeoutMs });
  try {
    const { body } = await request(url, {
      dispatcher,
      headersTimeout: requestTimeoutMs,
      bodyTimeout: requestTimeoutMs,
    });
    return await body.text();
  } catch {
    return null;
  } finally {
    await dispatcher.destroy();
  }
}
