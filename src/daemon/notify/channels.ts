import { unescape as percentDecode } from 'node:querystring';
import { escapeXml } from '../../base/console-text.ts';
import { lastLine, oneLine } from '../../base/lines.ts';
import type { ProcessContext } from '../../base/process-context.ts';
import { type RunResult, run } from '../../base/processes/run.ts';
import { isMac } from '../../base/systems/macos.ts';
import { createProxyAwareFetch } from '../../forge/http/http.ts';
import type { Config } from '../../peer/home/config.ts';
import type { ChannelSetting } from '../../peer/home/settings/table.ts';
import type { Notice } from './notice.ts';

export const deliveryTimeoutMs = 10_000;

/** Delivers a notification. Returns an error message, or null on success. */
export type Deliver = (notice: Notice, signal: AbortSignal) => Promise<string | null>;

export interface Channel {
  /** The setting that has switched it on. */
  readonly setting: ChannelSetting;
  readonly deliver: Deliver;
}

/**
 * Environment variables that `notify-send` and `osascript` need to reach the desktop session. Only these are passed, so
 * the commands never see API keys.
 */
const sessionVariables = [
  'PATH',
  'HOME',
  'LANG',
  'DISPLAY',
  'WAYLAND_DISPLAY',
  'XDG_RUNTIME_DIR',
  'DBUS_SESSION_BUS_ADDRESS',
];

const appleScript = ['on run argv', 'display notification (item 2 of argv) with title (item 1 of argv)', 'end run'];

/** Shows desktop notifications with `osascript` or `notify-send`. Fails without a desktop session. */
export const createDesktopChannel =
  (env: ProcessContext['env'], usesAppleScript = isMac): Deliver =>
  async ({ title, text: message, page }, signal) => {
    const text = page === null ? message : `${message}\n${page}`;
    const sessionEnv = Object.fromEntries(sessionVariables.map((name) => [name, env[name]]));
    const options = { env: sessionEnv, signal, timeoutMs: deliveryTimeoutMs };
    const result = usesAppleScript
      ? await run('osascript', [...appleScript.flatMap((line) => ['-e', line]), title, text], options)
      : await run('notify-send', ['--app-name=issue-mesh', '--', title, escapeXml(text)], options);
    return describeFailure(result);
  };

/** Creates the user's configured channel: a webhook if `target` is an HTTP URL, otherwise a shell command. */
export const createCustomChannel = (target: string, env: ProcessContext['env']): Deliver =>
  /^https?:\/\//i.test(target) ? createWebhookChannel(target, env) : createCommandChannel(target, env);

/**
 * Runs the user's shell command. The notification goes in environment variables and on stdin, never into the command
 * line, which prevents shell injection.
 */
const createCommandChannel =
  (commandLine: string, env: ProcessContext['env']): Deliver =>
  async (notice, signal) => {
    const input = `${JSON.stringify(notice)}\n`;
    const options = { env: { ...env, ...noticeVariables(notice) }, input, signal, timeoutMs: deliveryTimeoutMs };
    return describeFailure(await run('/bin/sh', ['-c', commandLine], options));
  };

export const noticeVariables = ({ event, title, text, url, page }: Notice): Readonly<Record<string, string>> => ({
  PEER_EVENT: event,
  PEER_TITLE: title,
  PEER_TEXT: text,
  PEER_URL: url ?? '',
  PEER_PAGE: page ?? '',
});

/** POSTs the notification as JSON. Errors name only the host, because the full URL often contains a token. */
function createWebhookChannel(url: string, env: ProcessContext['env']): Deliver {
  // A webhook is often on the local network, so it uses a proxy only if Node's own `fetch` would.
  const webhookFetch = createProxyAwareFetch(env.NODE_USE_ENV_PROXY === '1' ? env : {});
  return async (notice, signal) => {
    const { host } = new URL(url);
    try {
      const response = await webhookFetch(stripCredentials(url).href, {
        method: 'POST',
        headers: { ...basicAuthHeaders(url), 'content-type': 'application/json', 'user-agent': 'issue-mesh' },
        body: JSON.stringify(notice),
        signal: AbortSignal.any([signal, AbortSignal.timeout(deliveryTimeoutMs)]),
      });
      await response.body?.cancel();
      return response.ok ? null : `${host} responded with HTTP status ${response.status}`;
    } catch (error) {
      const isTimeout = error instanceof Error && error.name === 'TimeoutError';
      return isTimeout ? `${host} did not respond within ${deliveryTimeoutMs / 1_000} s` : `${host} cannot be reached`;
    }
  };
}

/** Removes the username and password, because `fetch` rejects a URL that contains them. */
const stripCredentials = (address: string): URL => Object.assign(new URL(address), { username: '', password: '' });

function basicAuthHeaders(address: string): Readonly<Record<string, string>> {
  const { username, password } = new URL(address);
  // Send the header even if the username is empty: some services take a token as the password.
  if (username === '' && password === '') return {};
  // Users often leave a `%` unescaped, which `decodeURIComponent` would refuse.
  const credentials = percentDecode(`${username}:${password}`);
  return { authorization: `Basic ${Buffer.from(credentials).toString('base64')}` };
}

function describeFailure({ failed, timedOut, reason, stderr }: RunResult): string | null {
  if (timedOut) return `it timed out after ${deliveryTimeoutMs / 1_000} s`;
  if (!failed) return null;
  const lastStderrLine = oneLine(lastLine(stderr), 200);
  return lastStderrLine === '' ? reason : `${reason}: ${lastStderrLine}`;
}

type ChannelValues = { readonly [Name in ChannelSetting]: Exclude<Config[Name], false | undefined> };

/** How each channel delivers, given the value of its setting. */
const channelTable: {
  readonly [Name in ChannelSetting]: (value: ChannelValues[Name], env: ProcessContext['env']) => Deliver;
} = {
  desktopNotifications: (_, env) => createDesktopChannel(env),
  notify: createCustomChannel,
};

/** Returns the channels whose settings have a value other than false. */
export function createChannels(config: Pick<Config, ChannelSetting>, env: ProcessContext['env']): readonly Channel[] {
  const create = <Name extends ChannelSetting>(setting: Name, value: ChannelValues[Name]): Channel => ({
    setting,
    deliver: channelTable[setting](value, env),
  });
  return (Object.keys(channelTable) as ChannelSetting[]).flatMap((setting) => {
    const value = config[setting];
    return value ? create(setting, value) : [];
  });
}
