import { existsSync, readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { homedir, userInfo } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { launchdLogPath } from '../../base/systems/macos.ts';
import type { Context } from '../context.ts';
import type { ServiceManager } from './service-manager.ts';
import { runTool, tryRunTool, writeServiceDefinition } from './tool.ts';

const label = 'issue-mesh';
/** `bootout` returns before the peer exits, and the next peer cannot start until then. */
const stopTimeoutMs = 25_000;
/** `bootstrap` can keep failing for several seconds after the old peer has exited. */
const bootstrapTimeoutMs = 20_000;
/** `bootstrap` returns before the peer process is spawned. */
const spawnTimeoutMs = 5_000;

/** Manages the peer as a launchd agent of the current user. */
export function createLaunchdManager(env: Context['env']): ServiceManager {
  const home = env.HOME || homedir();
  const file = join(home, 'Library', 'LaunchAgents', `${label}.plist`);
  const log = launchdLogPath(home);
  const logCommand = `tail -F '${log}'`;
  const domain = `gui/${userInfo().uid}`;
  const service = `${domain}/${label}`;
  const printService = (): Promise<string | null> => tryRunTool(env, ['launchctl', 'print', service]);
  // Check for a pid: launchd still lists a peer that the user has stopped.
  const isActive = async (): Promise<boolean> => /^\s*pid = \d/m.test((await printService()) ?? '');
  const stop = async (): Promise<void> => {
    await tryRunTool(env, ['launchctl', 'bootout', service]);
    await waitUntil(async () => (await printService()) === null, stopTimeoutMs);
  };
  const start = async (): Promise<void> => {
    const hint = `\`${logCommand}\` may say why`;
    const command = ['launchctl', 'bootstrap', domain, file] as const;
    await runTool(env, ['launchctl', 'enable', service], hint);
    const isStarted = await waitUntil(async () => (await tryRunTool(env, command)) !== null, bootstrapTimeoutMs);
    if (!isStarted) await runTool(env, command, hint);
    await waitUntil(isActive, spawnTimeoutMs);
  };
  return {
    logCommand,
    startCommand: `launchctl kickstart ${service}`,
    bootCommand: null,
    isActive,
    isInstalled: () => existsSync(file),
    scriptPath: () => parsePlistScript(readFileSync(file, 'utf8')),
    startsAt: async () => 'login',
    check: () => runTool(env, ['launchctl', 'print', domain], 'log in on the screen of this Mac, and without sudo'),
    install: async (script) => {
      await stop();
      await writeServiceDefinition(file, plistText(script, log));
      await start();
    },
    restart: async () => {
      await stop();
      await start();
    },
    uninstall: async () => {
      await stop();
      for (const path of [file, log, `${log}.1`]) await rm(path, { force: true });
    },
  };
}

/** Polls `condition` until it is true. Returns false on timeout. */
async function waitUntil(condition: () => Promise<boolean>, timeoutMs: number): Promise<boolean> {
  const deadline = performance.now() + timeoutMs;
  while (!(await condition())) {
    if (performance.now() > deadline) return false;
    await delay(100);
  }
  return true;
}

/**
 * Returns the launch agent's plist.
 * `ProcessType`: without it, macOS throttles the peer and every process that its agents run.
 * `ExitTimeOut`: the peer needs up to 10 s to save its agents' work before it exits.
 */
export const plistText = (script: string, log: string): string => `<?xml version="1.0" encoding="UTF-8"?>
<!DOCTYPE plist PUBLIC "-//Apple//DTD PLIST 1.0//EN" "http://www.apple.com/DTDs/PropertyList-1.0.dtd">
<plist version="1.0">
<dict>
  <key>Label</key>
  <string>${label}</string>
  <key>ProgramArguments</key>
  <array>
    <string>/bin/sh</string>
    <string>${escapeXml(script)}</string>
  </array>
  <key>RunAtLoad</key>
  <true/>
  <key>KeepAlive</key>
  <dict>
    <key>SuccessfulExit</key>
    <false/>
  </dict>
  <key>ProcessType</key>
  <string>Interactive</string>
  <key>ThrottleInterval</key>
  <integer>30</integer>
  <key>ExitTimeOut</key>
  <integer>20</integer>
  <key>StandardOutPath</key>
  <string>${escapeXml(log)}</string>
  <key>StandardErrorPath</key>
  <string>${escapeXml(log)}</string>
</dict>
</plist>
`;

const escapeXml = (text: string): string =>
  text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');

export const parsePlistScript = (text: string): string | null =>
  /<string>\/bin\/sh<\/string>\s*<string>([^<]*)</
    .exec(text)?.[1]
    ?.replaceAll('&gt;', '>')
    .replaceAll('&lt;', '<')
    .replaceAll('&amp;', '&') ?? null;
