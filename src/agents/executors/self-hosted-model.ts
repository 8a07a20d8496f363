import ipaddr from 'ipaddr.js';
import { z } from 'zod';
import { parseJsonAs } from '../../base/parse-json.ts';
import type { Environment } from '../../base/process-context.ts';
import { claudeFamilies, familyOf, isClaudeModel } from '../../protocol/values/attempt/model-family.ts';
import type { PriceList } from './api-proxy/prices.ts';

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
  return !url || !name || isClaudeModel(name) || !URL.canParse(url) ? null : { name, url };
}

/** A gateway may have its own name for a Claude model, such as `team-sonnet`. */
export const mayBeClaude = (model: string): boolean =>
  isClaudeModel(model) ||
  model
    .toLowerCase()
    .split(/\W/)
    .some((word) => word === 'claude' || claudeFamilies.includes(word));

/**
 * Returns the model to call. If a self-hosted model is configured, it replaces the default model and any requested
 * Claude model.
 */
export const selectModel = (requested: string | null, selfHosted: SelfHostedModel | null): string | null =>
  selfHosted !== null && (requested === null || requested === 'inherit' || isClaudeModel(requested))
    ? selfHosted.name
    : requested;

/** Anthropic's own API has no models of OpenAI, so the default replaces them there. A gateway may have any model. */
export const dropForeignModel = (model: string | null, baseUrl: string | null): string | null =>
  familyOf(model)?.vendor === 'openai' && (baseUrl === null || URL.parse(baseUrl)?.host === 'api.anthropic.com')
    ? null
    : model;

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
