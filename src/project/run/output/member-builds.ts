import type { ProjectCommand } from '../../../ecosystems/ecosystem.ts';
import { builtMemberMark } from '../../../ecosystems/node/workspace-builds.ts';
import type { CommandFailure, FailureSummary } from '../../results.ts';

const npmLocationPrefix = 'npm error location ';

/** Collects what the build of a workspace says about its members, by their folders. */
export class MemberBuildCollector {
  readonly #built = new Set<string>();
  readonly #failed = new Set<string>();

  /** `line` has no control characters and no prefix, and its paths are relative to the clone. */
  push(line: string): void {
    if (line.startsWith(npmLocationPrefix)) this.#failed.add(line.slice(npmLocationPrefix.length));
    // The last line of a member's build may lack its line break.
    const at = line.indexOf(builtMemberMark);
    if (at !== -1) this.#built.add(line.slice(at + builtMemberMark.length));
  }

  end(): Pick<FailureSummary, 'members'> {
    const [built, failed] = [[...this.#built], [...this.#failed]];
    return built.length + failed.length === 0 ? {} : { members: { built, failed } };
  }
}

/** A shell reports a signal as this number plus that of the signal. */
const firstSignalCode = 128;

/** Returns the members that a failed build of a workspace has surely built. */
export function listBuiltMembers(
  {
    isMadeUp,
    namesFailedMembers,
    memberBuilds = [],
  }: Pick<ProjectCommand, 'isMadeUp' | 'namesFailedMembers' | 'memberBuilds'>,
  { exitCode, summary: { members } }: Pick<CommandFailure, 'exitCode' | 'summary'>,
): readonly ProjectCommand[] {
  if (!isMadeUp || members === undefined) return [];
  if (!namesFailedMembers) return memberBuilds.filter(({ folder }) => members.built.includes(folder));
  const others = memberBuilds.filter(({ folder }) => !members.failed.includes(folder));
  // A folder that is no member's may be another spelling of one, as behind a symbolic link.
  const areAllKnown = members.failed.length > 0 && others.length + members.failed.length === memberBuilds.length;
  const hasReachedEnd = exitCode !== null && exitCode < firstSignalCode;
  return areAllKnown && hasReachedEnd ? others : [];
}
