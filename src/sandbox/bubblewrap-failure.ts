import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { lastLine } from '../base/lines.ts';

/** Reads a kernel setting. Returns null if it does not exist. */
export type ReadSetting = (name: string) => Promise<string | null>;

export const readKernelSetting: ReadSetting = async (name) => {
  const text = await readFile(`/proc/sys/${name.replaceAll('.', '/')}`, 'utf8').catch(() => null);
  return text?.trim() ?? null;
};

/** Advice for the user. This fix and the sysctl fix below both persist across reboots. */
const appArmorFix = 'give bubblewrap an AppArmor profile, as docs/reference/sandbox.md#apparmor-on-ubuntu shows';
const formatSysctlFix = (assignment: string): string =>
  `\`echo ${assignment} | sudo tee -a /etc/sysctl.d/60-userns.conf && sudo sysctl --system\``;

/** Kernel settings that make bubblewrap fail: the name, the bad value and the fix. */
const blockingSettings = [
  ['kernel.unprivileged_userns_clone', '0', formatSysctlFix('kernel.unprivileged_userns_clone=1')],
  ['user.max_user_namespaces', '0', formatSysctlFix('user.max_user_namespaces=10000')],
] as const;

const appArmorSetting = 'kernel.apparmor_restrict_unprivileged_userns';
/** The manual's fix creates this file, and leaves the setting on. */
const hasOwnProfile = (): boolean => existsSync('/etc/apparmor.d/bwrap');
/** AppArmor lets bubblewrap create its namespaces, and then denies what bubblewrap does in them. */
const denialPattern = /permission|not permitted/i;

/** Whether this process runs in a container. Docker and Podman each create one of these marker files. */
const isInContainer = (): boolean => ['/.dockerenv', '/run/.containerenv'].some((path) => existsSync(path));
const containerRunFlags = ['seccomp', 'apparmor', 'systempaths'].map((option) => `--security-opt ${option}=unconfined`);
const containerFix = `start this container with \`${containerRunFlags.join(' ')}\``;

/** Explains why bubblewrap failed on this PC and how to fix it. The text always has bubblewrap's own error. */
export async function explainBubblewrapFailure(
  stderr: string,
  readSetting: ReadSetting = readKernelSetting,
  system = { hasOwnProfile: hasOwnProfile(), isInContainer: isInContainer() },
): Promise<string> {
  const error = lastLine(stderr).replace(/^bwrap: /, '') || 'it printed no error';
  const forbid = (name: string, value: string, fix: string): string =>
    `this system forbids user namespaces (${name} is ${value}; bubblewrap says: ${error}): ${fix}`;
  for (const [name, badValue, fix] of blockingSettings)
    if ((await readSetting(name)) === badValue) return forbid(name, badValue, fix);
  const mayBeAppArmor = !system.hasOwnProfile && denialPattern.test(error);
  if (mayBeAppArmor && (await readSetting(appArmorSetting)) === '1') return forbid(appArmorSetting, '1', appArmorFix);
  const fix = system.isInContainer ? containerFix : 'try `bwrap --ro-bind / / true`';
  return `bubblewrap does not work here: ${error}: ${fix}`;
}

/** From Ubuntu 25.04 on, this stock profile takes all capabilities from bubblewrap's children. */
const hasRestrictingProfile = (): boolean => existsSync('/etc/apparmor.d/bwrap-userns-restrict');

/** Says what is lost on a PC where the peer may not listen on port 53 in a sandbox, and how to get it back. */
export function explainMissingDns(
  system = { hasRestrictingProfile: hasRestrictingProfile(), isInContainer: isInContainer() },
): string {
  const fix = system.hasRestrictingProfile
    ? appArmorFix
    : system.isInContainer
      ? containerFix
      : 'let bubblewrap keep its capabilities in a user namespace, as docs/reference/sandbox.md#apparmor-on-ubuntu shows';
  return `bubblewrap is restricted on this system, so commands get proxy variables instead of DNS, which fails some tests and downloads: ${fix}`;
}
