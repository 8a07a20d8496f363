import { oneLine } from '../../base/lines.ts';
import type { ProcessContext } from '../../base/process-context.ts';
import { type Ran, run } from '../../base/run.ts';
import { isMac } from '../../base/systems/macos.ts';
import type { Notice } from './notice.ts';

const limitMs = 10_000;

/** Delivers a notice. Returns why that failed, or null. */
export type Channel = (notice: Notice, signal: AbortSignal) => Promise<string | null>;

/** The variables that the tool needs to find the desktop session. It gets no others, and so no keys. */
const sessionVariables = [
  ...['PATH', 'HOME', 'LANG', 'DISPLAY', 'WAYLAND_DISPLAY', 'XDG_RUNTIME_DIR', 'DBUS_SESSION_BUS_ADDRESS'],
];

const appleScript = ['on run argv', 'display notification (item 2 of argv) with title (item 1 of argv)', 'end run'];

/** Shows notices with the system's own tool. Fails where there is no desktop session. */
export const desktop =
  (env: ProcessContext['env'], usesAppleScript = isMac): Channel =>
  async ({ title, text }, signal) => {
    const session = Object.fromEntries(sessionVariables.map((name) => [name, env[name]]));
    const options = { env: session, signal, timeoutMs: limitMs };
    const ran = usesAppleScript
      ? await run('osascript', [...appleScript.flatMap((line) => ['-e', line]), title, text], options)
      : await run('notify-send', ['--app-name=issue-mesh', '--', title, withoutMarkup(text)], options);
    return failureOf(ran);
  };

/** Linux desktops read the text as markup. */
const withoutMarkup = (text: string): string =>
  text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');

/** The person's own command, or the URL that gets each notice by POST. */
export const ownChannel = (target: string, env: ProcessContext['env']): Channel =>
  /^https?:\/\//i.test(target) ? post(target) : command(target, env);

/** Runs the command exactly as the person wrote it. The notice is only data: in variables and on standard input. */
const command =
  (line: string, env: ProcessContext['env']): Channel =>
  async (notice, signal) => {
    const input = `${JSON.stringify(notice)}\n`;
    const options = { env: { ...env, ...variablesOf(notice) }, input, signal, timeoutMs: limitMs };
    return failureOf(await run('/bin/sh', ['-c', line], options));
  };

export const variablesOf = ({ event, title, text, url }: Notice): Readonly<Record<string, string>> => ({
  PEER_EVENT: event,
  PEER_TITLE: title,
  PEER_TEXT: text,
  PEER_URL: url ?? '',
});

/** Errors name only the host, because the whole URL is often a secret. */
const post =
  (address: string): Channel =>
  async (notice, signal) => {
    const { host } = new URL(address);
    try {
      const answer = await fetch(withoutLogin(address), {
        method: 'POST',
        headers: { ...loginIn(address), 'content-type': 'application/json', 'user-agent': 'issue-mesh' },
        body: JSON.stringify(notice),
        signal: AbortSignal.any([signal, AbortSignal.timeout(limitMs)]),
      });
      await answer.body?.cancel();
      return answer.ok ? null : `${host} answered with HTTP status ${answer.status}`;
    } catch (error) {
      const isLate = error instanceof Error && error.name === 'TimeoutError';
      return isLate ? `${host} did not answer within ${limitMs / 1_000} s` : `${host} cannot be reached`;
    }
  };

/** `fetch` refuses an address with a login in it. */
const withoutLogin = (address: string): URL => Object.assign(new URL(address), { username: '', password: '' });

function loginIn(address: string): Readonly<Record<string, string>> {
  const { username, password } = new URL(address);
  // Some services take a token as the password of nobody.
  if (username === '' && password === '') return {};
  const login = [username, password].map(decoded).join(':');
  return { authorization: `Basic ${Buffer.from(login).toString('base64')}` };
}

/** People write a `%` as it is. */
function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

function failureOf({ failed, isLate, reason, stderr }: Ran): string | null {
  if (isLate) return `it took longer than ${limitMs / 1_000} s`;
  if (!failed) return null;
  const said = oneLine(stderr.trim().split('\n').at(-1) ?? '', 200);
  return said === '' ? reason : `${reason}: ${said}`;
}
