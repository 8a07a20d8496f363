import { existsSync, readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { homedir, userInfo } from 'node:os';
import { join } from 'node:path';
import type { Context } from '../context.ts';
import { runManagerCommand, tryRunManagerCommand, writeServiceDefinition } from './service-helpers.ts';
import type { ServiceManager } from './service-manager.ts';

const unitName = 'issue-mesh.service';

export function createSystemdManager(baseEnv: Context['env']): ServiceManager {
  const { username, uid } = userInfo();
  const configHome = baseEnv.XDG_CONFIG_HOME || join(baseEnv.HOME || homedir(), '.config');
  const unitPath = join(configHome, 'systemd', 'user', unitName);
  // systemctl needs XDG_RUNTIME_DIR to find the user's systemd instance. The variable is unset after `su`.
  const env = { ...baseEnv, XDG_RUNTIME_DIR: baseEnv.XDG_RUNTIME_DIR || `/run/user/${uid}` };
  const logCommand = 'journalctl --user -u issue-mesh';
  const systemctl = (...args: readonly string[]): Promise<void> =>
    runManagerCommand(env, ['systemctl', '--user', ...args], `for details, run \`${logCommand}\``);
  const isLingerEnabled = async (): Promise<boolean> =>
    (await tryRunManagerCommand(env, ['loginctl', 'show-user', username, '--property=Linger', '--value'])) === 'yes';
  const restart = (): Promise<void> => systemctl('restart', unitName);
  return {
    restart,
    logCommand,
    startCommand: 'systemctl --user start issue-mesh',
    enableAtBootCommand: `sudo loginctl enable-linger ${username}`,
    isInstalled: () => existsSync(unitPath),
    scriptPath: () => parseUnitScript(readFileSync(unitPath, 'utf8')),
    isActive: async () => (await tryRunManagerCommand(env, ['systemctl', '--user', 'is-active', unitName])) !== null,
    autoStartTrigger: async () => ((await isLingerEnabled()) ? 'boot' : 'login'),
    assertUsable: () => {
      const hint = `log in as ${username} without su or sudo; if this PC does not run systemd, configure your init system to run \`peer start\``;
      return runManagerCommand(env, ['systemctl', '--user', 'show', '--property=Version'], hint);
    },
    install: async (script) => {
      await writeServiceDefinition(unitPath, generateUnitFile(script));
      // Lingering makes the service start at boot. Ignore a failure: some systems let only administrators enable
      // lingering, and the service then starts at login.
      if (!(await isLingerEnabled())) await tryRunManagerCommand(env, ['loginctl', 'enable-linger', username]);
      await systemctl('daemon-reload');
      // Enable the unit by path: systemd may not search this folder if XDG_CONFIG_HOME is set only in the current
      // shell.
      await systemctl('enable', unitPath);
      await restart();
    },
    uninstall: async () => {
      await systemctl('disable', '--now', unitName);
      await rm(unitPath, { force: true });
      await systemctl('daemon-reload');
    },
  };
}

export const generateUnitFile = (script: string): string => `[Unit]
Description=issue-mesh peer
# Never given up: the network may come up hours later.
StartLimitIntervalSec=0

[Service]
Type=exec
ExecStart=/bin/sh ${quoteForSystemd(script)}
Restart=on-failure
RestartSec=30
# An agent's tests that need too much memory end alone.
OOMPolicy=continue
# SIGTERM goes to the peer alone, which saves the work of its agents before it ends them. That takes up to 10 s.
KillMode=mixed
TimeoutStopSec=20
SyslogIdentifier=issue-mesh

[Install]
WantedBy=default.target
`;

const quoteForSystemd = (path: string): string =>
  `"${path.replaceAll(/[\\"]/g, '\\$&').replaceAll('%', '%%').replaceAll('$', '$$$$')}"`;

export const parseUnitScript = (text: string): string | null =>
  /^ExecStart=\/bin\/sh "(.*)"$/m.exec(text)?.[1]?.replaceAll(/\\([\\"])|%(%)|\$(\$)/g, '$1$2$3') ?? null;
