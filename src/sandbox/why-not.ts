import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';

/** Reads a kernel setting; null if it does not exist. */
export type ReadSetting = (name: string) => Promise<string | null>;

export const kernelSetting: ReadSetting = async (name) => {
  const text = await readFile(`/proc/sys/${name.replaceAll('.', '/')}`, 'utf8').catch(() => null);
  return text?.trim() ?? null;
};

/** Both last over a restart. */
const profileFix =
  'give bubblewrap alone a profile in /etc/apparmor.d, as docs/sandbox.md shows under "If it does not start"';
const settingFix = (line: string): string =>
  `\`echo ${line} | sudo tee -a /etc/sysctl.d/60-userns.conf && sudo sysctl --system\``;

/** Kernel settings that make bubblewrap fail: the name, the bad value and the fix. */
const switches = [
  ['kernel.apparmor_restrict_unprivileged_userns', '1', profileFix],
  ['kernel.unprivileged_userns_clone', '0', settingFix('kernel.unprivileged_userns_clone=1')],
  ['user.max_user_namespaces', '0', settingFix('user.max_user_namespaces=10000')],
] as const;

/** Docker and Podman each leave one of these files in a container. */
export const isContainer = (): boolean => ['/.dockerenv', '/run/.containerenv'].some((path) => existsSync(path));
const containerOptions = ['seccomp', 'apparmor', 'systempaths'].map((what) => `--security-opt ${what}=unconfined`);

/** Explains from bubblewrap's output why it does not run here, and how to fix it. */
export async function whyNot(
  said: string,
  setting: ReadSetting = kernelSetting,
  inContainer = isContainer(),
): Promise<string> {
  const words =
    said
      .trim()
      .split('\n')
      .at(-1)
      ?.replace(/^bwrap: /, '') ?? '';
  for (const [name, bad, fix] of switches) {
    if ((await setting(name)) === bad) {
      return `this system forbids user namespaces (${name} is ${bad}): ${fix}`;
    }
  }
  const fix = inContainer
    ? `start this container with \`${containerOptions.join(' ')}\``
    : 'try `bwrap --ro-bind / / true`';
  return `bubblewrap does not work here: ${words || 'it says nothing'}: ${fix}`;
}
