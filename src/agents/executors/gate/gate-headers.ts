import { timingSafeEqual } from 'node:crypto';
import type { IncomingHttpHeaders } from 'node:http';

type Headers = Readonly<Record<string, string | string[] | undefined>>;

/**
 * The headers for the API, with the real login in place of the pass. Of the agent's own, it gets only those that
 * `passedOn` names: others, such as `origin`, could make it reject a valid login.
 */
export function requestHeaders(
  given: IncomingHttpHeaders,
  passedOn: RegExp,
  login: Readonly<Record<string, string>>,
): Record<string, string> {
  const kept = Object.entries(given).flatMap(([name, value]) =>
    value !== undefined && passedOn.test(name) ? [[name, String(value)]] : [],
  );
  // The gate reads the API's answers, so they must not be compressed.
  return { ...Object.fromEntries(kept), 'accept-encoding': 'identity', ...login };
}

/** Marks an answer of the gate itself. */
export const gateHeader = 'x-issue-mesh-gate';

/** Headers that apply only to a single connection. */
const hopByHop = new Set([
  'connection',
  'keep-alive',
  'proxy-authenticate',
  'te',
  'trailer',
  'transfer-encoding',
  'upgrade',
]);

export const answerHeaders = (given: Headers): Record<string, string | string[]> =>
  Object.fromEntries(
    Object.entries(given).flatMap(([name, value]) =>
      value === undefined || hopByHop.has(name) ? [] : [[name, value]],
    ),
  );

/** Programs send the pass in either of two headers. */
export const hasPass = (headers: IncomingHttpHeaders, pass: string): boolean =>
  isSame(headers.authorization, `Bearer ${pass}`) || isSame(headers['x-api-key'], pass);

function isSame(given: string | string[] | undefined, expected: string): boolean {
  const [one, other] = [Buffer.from(String(given)), Buffer.from(expected)];
  return one.length === other.length && timingSafeEqual(one, other);
}

/** The headers that Anthropic's own programs add to each call: `Name: value` in each line, and the workspace. */
export function customHeaders(env: Readonly<Record<string, string | undefined>>): Readonly<Record<string, string>> {
  const { ANTHROPIC_CUSTOM_HEADERS: lines = '', ANTHROPIC_WORKSPACE_ID: workspace } = env;
  const named = [...lines.matchAll(/^ *([\w-]+) *:(.*)$/gm)].map(([, name = '', value = '']) => [
    name.toLowerCase(),
    value.trim(),
  ]);
  return { ...(workspace && { 'anthropic-workspace-id': workspace }), ...Object.fromEntries(named) };
}
