import { existsSync, readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { homedir, userInfo } from 'node:os';
import { join } from 'node:path';
import { escapeXml } from '../../base/console-text.ts';
import { pollUntil } from '../../base/retry.ts';
import { launchdLogPath } from '../../base/systems/macos.ts';
import type { Context } from '../context.ts';
import { runManagerCommand, tryRunManagerCommand, writeServiceDefinition } from './service-helpers.ts';
import type { ServiceManager } from './service-manager.ts';

const serviceLabel = 'issue-mesh';
/**
 * How long to wait for the peer to exit. `launchctl bootout` returns early, and a new peer cannot start while the old
 * one runs.
 */
const stopTimeoutMs = 25_000;
/** How long to retry `launchctl bootstrap`, which can fail for several seconds after the old peer has exited. */
const bootstrapTimeoutMs = 20_000;
/** How long to wait for the peer process. `launchctl bootstrap` returns before the process is spawned. */
const spawnTimeoutMs = 5_000;

export function createLaunchdManager(env: Context['env']): ServiceManager {
  const userHome = env.HOME || homedir();
  const plistPath = join(userHome, 'Library', 'LaunchAgents', `${serviceLabel}.plist`);
  const logPath = launchdLogPath(userHome);
  const logCommand = `tail -F '${logPath}'`;
  const domain = `gui/${userInfo().uid}`;
  const serviceTarget = `${domain}/${serviceLabel}`;
  const readServiceInfo = (): Promise<string | null> =>
    tryRunManagerCommand(env, ['launchctl', 'print', serviceTarget]);
  // Check for a pid: launchd still lists a peer that the user has stopped.
  const isActive = async (): Promise<boolean> => /^\s*pid = \d/m.test((await readServiceInfo()) ?? '');
  const stop = async (): Promise<void> => {
    await tryRunManagerCommand(env, ['launchctl', 'bootout', serviceTarget]);
    await pollUntil(async () => (await readServiceInfo()) === null, stopTimeoutMs);
  };
  const start = async (): Promise<void> => {
    const hint = `for details, run \`${logCommand}\``;
    const command = ['launchctl', 'bootstrap', domain, plistPath] as const;
    await runManagerCommand(env, ['launchctl', 'enable', serviceTarget], hint);
    const isStarted = await pollUntil(
      async () => (await tryRunManagerCommand(env, command)) !== null,
      bootstrapTimeoutMs,
    );
    if (!isStarted) await runManagerCommand(env, command, hint);
    await pollUntil(isActive, spawnTimeoutMs);
  };
  return {
    logCommand,
    startCommand: `launchctl kickstart ${serviceTarget}`,
    enableAtBootCommand: null,
    isActive,
    isInstalled: () => existsSync(plistPath),
    scriptPath: () => parsePlistScript(readFileSync(plistPath, 'utf8')),
    autoStartTrigger: async () => 'login',
    assertUsable: () =>
      runManagerCommand(
        env,
        ['launchctl', 'print', domain],
        'log in to the desktop of this Mac, and run the command without sudo',
      ),
    install: async (script) => {
      await stop();
      await writeServiceDefinition(plistPath, generatePlist(script, logPath));
      await start();
    },
    restart: async () => {
      await stop();
      await start();
    },
    uninstall: async () => {
      await stop();
      for (const path of [plistPath, logPath, `${logPath}.1`]) await rm(path, { force: true });
    },
  };
}

/**
 * Returns the launch agent's plist.
 * Without `ProcessType`, macOS would throttle the peer and all its child processes.
 * `ExitTimeOut` must exceed the 10 s that the peer may need to save work in progress.
 */
export const generatePlist = (script: string, logPath: string): string => `<?xml version="1.0" encoding="UTF-8"?>
<!DOCTYPE plist PUBLIC "-//Apple//DTD PLIST 1.0//EN" "http://www.apple.com/DTDs/PropertyList-1.0.dtd">
<plist version="1.0">
<dict>
  <key>Label</key>
  <string>${serviceLabel}</string>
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
  <string>${escapeXml(logPath)}</string>
  <key>StandardErrorPath</key>
  <string>${escapeXml(logPath)}</string>
</dict>
</plist>
`;

export const parsePlistScript = (text: string): string | null =>
  /<string>\/bin\/sh<\/string>\s*<string>([^<]*)</
    .exec(text)?.[1]
    ?.replaceAll('&gt;', '>')
    .replaceAll('&lt;', '<')
    .replaceAll('&amp;', '&') ?? null;
