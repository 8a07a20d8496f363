import { existsSync, readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { homedir, userInfo } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { launchdLog } from '../../base/systems/macos.ts';
import type { Context } from '../context.ts';
import type { ServiceManager } from './service-manager.ts';
import { outputOf, runTool, writeDefinition } from './tool.ts';

const label = 'issue-mesh';
/** `bootout` returns before the peer has ended, and the next one cannot start until then. */
const stopMs = 25_000;
/** After that, `bootstrap` may still fail for some seconds. */
const releaseMs = 20_000;
/** `bootstrap` returns before the peer has a process. */
const spawnMs = 5_000;

/** A launch agent of this user. */
export function launchd(env: Context['env']): ServiceManager {
  const home = env.HOME || homedir();
  const [file, log] = [join(home, 'Library', 'LaunchAgents', `${label}.plist`), launchdLog(home)];
  const logCommand = `tail -F '${log}'`;
  const domain = `gui/${userInfo().uid}`;
  const service = `${domain}/${label}`;
  const print = (): Promise<string | null> => outputOf(env, ['launchctl', 'print', service]);
  // A peer that a person has stopped is still known here, without a process.
  const isActive = async (): Promise<boolean> => /^\s*pid = \d/m.test((await print()) ?? '');
  const stop = async (): Promise<void> => {
    await outputOf(env, ['launchctl', 'bootout', service]);
    await until(async () => (await print()) === null, stopMs);
  };
  const start = async (): Promise<void> => {
    const fix = `\`${logCommand}\` may say why`;
    const command = ['launchctl', 'bootstrap', domain, file] as const;
    await runTool(env, ['launchctl', 'enable', service], fix);
    const isStarted = await until(async () => (await outputOf(env, command)) !== null, releaseMs);
    if (!isStarted) await runTool(env, command, fix);
    await until(isActive, spawnMs);
  };
  return {
    logCommand,
    startCommand: `launchctl kickstart ${service}`,
    bootCommand: null,
    isActive,
    isInstalled: () => existsSync(file),
    script: () => scriptInPlist(readFileSync(file, 'utf8')),
    startsAt: async () => 'login',
    check: () => runTool(env, ['launchctl', 'print', domain], 'log in on the screen of this Mac, and without sudo'),
    install: async (script) => {
      await stop();
      await writeDefinition(file, plistText(script, log));
      await start();
    },
    restart: async () => {
      await stop();
      await start();
    },
    uninstall: async () => {
      await stop();
      for (const one of [file, log, `${log}.1`]) await rm(one, { force: true });
    },
  };
}

/** Whether it becomes so in this time. */
async function until(isSo: () => Promise<boolean>, ms: number): Promise<boolean> {
  const end = performance.now() + ms;
  while (!(await isSo())) {
    if (performance.now() > end) return false;
    await delay(100);
  }
  return true;
}

/**
 * `ProcessType`: without it, macOS slows down the peer and all that its agents run.
 * `ExitTimeOut`: the peer saves the work of its agents before it ends. That takes up to 10 s.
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
    <string>${escaped(script)}</string>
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
  <string>${escaped(log)}</string>
  <key>StandardErrorPath</key>
  <string>${escaped(log)}</string>
</dict>
</plist>
`;

const escaped = (text: string): string => text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');

export const scriptInPlist = (text: string): string | null =>
  /<string>\/bin\/sh<\/string>\s*<string>([^<]*)</
    .exec(text)?.[1]
    ?.replaceAll('&gt;', '>')
    .replaceAll('&lt;', '<')
    .replaceAll('&amp;', '&') ?? null;
