/** Inspects the server of a self-hosted model, for `peer doctor` and before each run. It never calls the model. */

import { z } from 'zod';
import { parseJsonAs } from '../../base/parse-json.ts';
import { proxyAgentOptions } from '../../base/proxy-agent-options.ts';
import type { SelfHostedModel } from './self-hosted-model.ts';

/** The context window that docs/guides/agents.md asks for, and that a server is assumed to have if it reports none. */
export const minContextTokens = 64_000;
const requestTimeoutMs = 10_000;

export type ServerInspection =
  | { readonly type: 'unreachable'; readonly fix: string }
  /** The warnings may be posted on an issue, so they name no host. */
  | { readonly type: 'running'; readonly contextTokens: number | null; readonly warnings: readonly string[] };

const contextSchema = z.object({ n_ctx: z.int().positive() }).optional().catch(undefined);
const modelsSchema = z.object({ data: z.array(z.object({ id: z.string().optional(), meta: contextSchema })) });
const propsSchema = z.object({
  default_generation_settings: contextSchema,
  // `supports_tools` is also true for a template that lists the tools, but has no syntax for calling one.
  chat_template_caps: z.object({ supports_tool_calls: z.boolean().optional() }).optional(),
});

/** Only llama.cpp reports these facts. A server that answers without them has no fault. */
export async function inspectServer({ name, url }: SelfHostedModel): Promise<ServerInspection> {
  const root = url.replace(/(?:\/v1)?\/*$/, '');
  const [modelsText, propsText] = await Promise.all([fetchText(`${root}/v1/models`), fetchText(`${root}/props`)]);
  if (modelsText === null && propsText === null) return { type: 'unreachable', fix: describeUnreachable(new URL(url)) };
  const models = parseJsonAs(modelsSchema, modelsText ?? '')?.data ?? [];
  const props = parseJsonAs(propsSchema, propsText ?? '');
  // A server with one model accepts any name for it.
  const model = models.length === 1 ? models[0] : models.find(({ id }) => id === name);
  const contextTokens = (model?.meta ?? props?.default_generation_settings)?.n_ctx ?? null;
  const warnings = [
    ...(contextTokens !== null && contextTokens < minContextTokens ? [describeSmallContext(contextTokens)] : []),
    ...(props?.chat_template_caps?.supports_tool_calls === false ? [noToolCallsWarning] : []),
  ];
  return { type: 'running', contextTokens, warnings };
}

/** An address without a scheme, such as `nas.lan:11434`, defaults to https. */
const describeUnreachable = ({ host, protocol }: URL): string =>
  `start the server of your model: ${host} cannot be reached${protocol === 'https:' ? ' by https, perhaps by http' : ''}`;

const describeSmallContext = (tokens: number): string =>
  `the model's context window has only ${tokens} tokens, and an agent needs ${minContextTokens}: start the server with --ctx-size 65536`;

const noToolCallsWarning =
  "the model's chat template has no tool calls, so the agent cannot edit files: use another model, or start the server with --chat-template-file";

/** Returns the response body, or null if the server does not respond. */
async function fetchText(url: string): Promise<string | null> {
  const { EnvHttpProxyAgent, request } = await import('undici');
  const dispatcher = new EnvHttpProxyAgent({ connectTimeout: requestTimeoutMs, ...proxyAgentOptions });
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
