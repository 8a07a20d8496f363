import ipaddr from 'ipaddr.js';
import { z } from 'zod';
import { parseAs } from '../../base/parse-json.ts';
import { doubtAboutModel } from '../specialists/known.ts';
import type { ExecutorOutcome } from './executor.ts';
import type { PriceList } from './gate/prices.ts';

/** A model that is not Claude, on a server that speaks the Messages API, such as llama.cpp's or Ollama. */
export interface OwnModel {
  readonly name: string;
  readonly url: string;
}

/** ANTHROPIC_MODEL at ANTHROPIC_BASE_URL. Null if either is missing, or if the model is Claude behind a gateway. */
export function ownModel(env: Readonly<Record<string, string | undefined>>): OwnModel | null {
  const { ANTHROPIC_BASE_URL: url, ANTHROPIC_MODEL: name } = env;
  return !url || !name || isClaude(name) || !URL.canParse(url) ? null : { name, url };
}

const isClaude = (model: string): boolean => doubtAboutModel(model) === null;

/** The model to call for a specialist. Most specialists name Claude models, which an own server does not have. */
export const modelOf = (asked: string | null, own: OwnModel | null): string | null =>
  own !== null && (asked === null || asked === 'inherit' || isClaude(asked)) ? own.name : asked;

/** For people: `qwen3-coder at 127.0.0.1:11434` */
export const ownModelText = ({ name, url }: OwnModel): string => `${name} at ${new URL(url).host}`;

/** Whether calls cost nothing: the server is on this PC or in its network, and the person has not named a price. */
export const isFree = (own: OwnModel | null, prices: PriceList): boolean =>
  own !== null && !prices.knows(own.name) && isNearby(new URL(own.url).hostname);

const ownRanges: ReadonlySet<string> = new Set([
  ...['loopback', 'private', 'uniqueLocal', 'linkLocal'],
  // Private networks such as Tailscale use it.
  'carrierGradeNat',
]);
const ownNames = /^[^.]+$|\.(?:local|localhost|lan|home|internal|home\.arpa)$/i;

function isNearby(hostname: string): boolean {
  const host = hostname.replace(/^\[|\]$/g, '');
  return ipaddr.isValid(host) ? ownRanges.has(ipaddr.process(host).range()) : ownNames.test(host);
}

const connectMs = 10_000;

/**
 * A server at home may be switched off. The task is not at fault then: another agent or PC takes it. Null if the server
 * answers, whatever its answer is.
 */
export async function serverTrouble(own: OwnModel | null): Promise<ExecutorOutcome | null> {
  if (own === null || (await ask(own.url)) !== null) return null;
  const { host, protocol } = new URL(own.url);
  // `nas.lan:11434` is parsed as an https address.
  const how = protocol === 'https:' ? ' by https, perhaps by http' : '';
  const fix = `start the server of your model: ${host} cannot be reached${how}`;
  return { type: 'quota', until: null, why: { code: 'no-executor', fixes: [fix.slice(0, 200)] } };
}

/** The least that docs/local-models.md asks for. */
const usualContext = 64_000;
const modelsSchema = z.object({ data: z.tuple([z.object({ meta: z.object({ n_ctx: z.int().positive() }) })]) });

/** How many tokens the model can read. llama.cpp's server tells it, others do not. */
export async function contextOf({ url }: OwnModel): Promise<number> {
  const models = parseAs(modelsSchema, (await ask(`${url.replace(/\/+$/, '')}/v1/models`)) ?? '');
  return models?.data[0].meta.n_ctx ?? usualContext;
}

const lateSystem =
  'Unexpected role "system". The Messages API accepts a top-level `system` parameter, not "system" as an input message role.';
const rolesSchema = z.object({ messages: z.array(z.object({ role: z.string() })) });

/**
 * What the Messages API would object to in a request, although Anthropic's own allows it: a system message in the middle
 * of a conversation. The chat templates of Qwen and others fail on it. Claude Code goes on without such messages when it
 * is refused in these words.
 */
export function objectionTo(body: Buffer): string | null {
  const isLate = parseAs(rolesSchema, body.toString('utf8'))?.messages.some(({ role }) => role === 'system') ?? false;
  return isLate ? lateSystem : null;
}

/** Null if the server does not answer. */
async function ask(url: string): Promise<string | null> {
  const { EnvHttpProxyAgent, request } = await import('undici');
  const dispatcher = new EnvHttpProxyAgent({ connectTimeout: connectMs });
  try {
    const { body } = await request(url, { dispatcher, headersTimeout: connectMs, bodyTimeout: connectMs });
    return await body.text();
  } catch {
    return null;
  } finally {
    await dispatcher.destroy();
  }
}
