import type { RunResult } from '../../../base/processes/run.ts';
import type { UnusableReason } from '../executor.ts';

/** Describes an agent CLI product, such as Claude Code or Codex. */
export interface CliProduct {
  readonly name: string;
  readonly executableName: string;
  /** The environment variable that overrides the path of the executable. */
  readonly pathVariable: string;
  readonly installCommand: string;
  readonly updateCommand: string;
  /** The oldest supported version, such as `2.1.300`. */
  readonly minVersion: string;
  /** The newest minor version that was tested. Patch releases come out daily and cause no warning. */
  readonly maxTestedVersion: readonly [major: number, minor: number];
}

export function parseCliVersion(product: CliProduct, file: string, result: RunResult): string | UnusableReason {
  const { name, minVersion, installCommand } = product;
  const [version] = /\d+\.\d+\.\d+\S*/.exec(result.stdout) ?? [];
  if (!result.failed && version !== undefined) {
    const isTooOld = version.localeCompare(minVersion, 'en', { numeric: true }) < 0;
    return isTooOld ? unsupportedVersionReason(product, `${name} ${version} is older than ${minVersion}`) : version;
  }
  const lastLine = (result.stderr || result.stdout).trim().split('\n').at(-1) ?? '';
  return {
    problem: `\`${file} --version\` fails (${lastLine.slice(0, 200)})`,
    fixes: [`reinstall ${name}`],
    fixCommand: installCommand,
  };
}

export const unsupportedVersionReason = ({ name, updateCommand }: CliProduct, problem: string): UnusableReason => ({
  problem,
  fixes: [`update ${name}`],
  fixCommand: updateCommand,
});

/**
 * Returns a warning if the version is newer than all tested versions. Adds the version to `warnedVersions`, so that it
 * is reported only once.
 */
export function takeUntestedVersionWarnings(
  { name, maxTestedVersion }: CliProduct,
  version: string,
  warnedVersions: Set<string>,
): readonly string[] {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  const isNewer = major > maxTestedVersion[0] || (major === maxTestedVersion[0] && minor > maxTestedVersion[1]);
  if (!isNewer || warnedVersions.has(version)) return [];
  warnedVersions.add(version);
  return [`${name} ${version} is newer than this version of issue-mesh, which may not know it well`];
}
