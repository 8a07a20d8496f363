/**
 * Says how a working copy of the warm checkout is set up, and what the warm checkout keeps of that.
 * `run/setup/setup.ts` performs the steps.
 *
 * - The agent's clone keeps what the warm checkout has built, and brings it up to date.
 * - A check's clone keeps only third-party code. The steps of its job build what they need.
 */

/** How far a project's install has come. Each stage has one step that leads to the next. */
const stages = ['missing', 'installed', 'refreshed', 'ready'] as const;
export type Stage = (typeof stages)[number];

export interface ProjectState {
  readonly id: string;
  /** `stopped`: a step has failed, or its program is missing. */
  readonly stage: Stage | 'stopped';
  /** Whether the packages are those of the warm checkout, replace those, or are the project's first. */
  readonly origin: 'restored' | 'renewed' | 'first';
  readonly isCompiling: boolean;
  readonly hasOwnScripts: boolean;
}

export interface WorkingCopyFacts {
  readonly purpose: 'agent' | 'checks';
  readonly isTrusted: boolean;
  /** False in a fresh clone, and in one with an agent's unpublished work. */
  readonly canClean: boolean;
  /** Whether a file is gone that the warm checkout was built from. */
  readonly hasLostFiles: boolean;
  /**
   * The installs of the warm checkout, by project id. A fresh clone would get other packages than an `outdated` one has.
   * The repository's own code has left traces in an `edited` one that no cleaning undoes.
   */
  readonly installs: Readonly<Record<string, 'current' | 'outdated' | 'edited'>>;
}

/** An install is reused whole, or made from nothing: package managers leave packages that no manifest names. */
export function planCleaning({ purpose, isTrusted, canClean, hasLostFiles, installs }: WorkingCopyFacts) {
  // The agent keeps the build, unless that would leave it with the output of a deleted file or of an old package.
  const isBuildStale = hasLostFiles || Object.values(installs).includes('outdated');
  const cleans = canClean && (purpose === 'checks' || (isTrusted && isBuildStale));
  const isDropped = (id: string): boolean => installs[id] === 'outdated' || (cleans && installs[id] === 'edited');
  return { cleans, droppedIds: Object.keys(installs).filter(isDropped) };
}

export type WarmUpMoment = 'before-clone' | 'beside-agent' | 'before-check';

export interface WarmUpFacts {
  /** Such work sets up a working copy of the trusted branch anyway, which becomes the warm checkout. */
  readonly isNewWorkOnTip: boolean;
  /** Installed files then contain the clone's real path, so each working copy has a warm checkout of its own. */
  readonly isInPlace: boolean;
  /** The user's own setup command may need the ports or the database that the agent uses. */
  readonly hasUserSetup: boolean;
}

/**
 * Says for whom the warm checkout must be advanced. A working copy that checks only the agent's commits never advances
 * its own.
 */
export function planWarmUp(moment: WarmUpMoment, facts: WarmUpFacts): WorkingCopyFacts['purpose'] | null {
  if (moment === 'before-clone') return facts.isNewWorkOnTip ? null : 'agent';
  return facts.isInPlace && !(moment === 'beside-agent' && facts.hasUserSetup) ? 'checks' : null;
}

export interface PlannedStep {
  /** `refresh` repeats the part of an earlier install that depends on the sources. */
  readonly type: 'install' | 'refresh' | 'own-scripts';
  readonly projectId: string;
  readonly reaches: Stage;
}

/** Returns the steps that bring the projects to `goal`. All get their packages first, because a script may use any. */
export function planSetup(
  projects: readonly ProjectState[],
  goal: Stage,
  purpose: WorkingCopyFacts['purpose'],
): readonly PlannedStep[] {
  const toSteps = (type: PlannedStep['type'], reaches: Stage, isNeeded: (project: ProjectState) => boolean) =>
    projects
      .filter(({ stage }) => stage !== 'stopped' && isBefore(stage, reaches) && !isBefore(goal, reaches))
      .filter(isNeeded)
      .map(({ id }) => ({ type, projectId: id, reaches }));
  // The tests compile by themselves. In a renewed install, uv may take the repository's own packages from its cache.
  const needsRefresh = ({ isCompiling, origin }: ProjectState): boolean =>
    isCompiling ? purpose === 'agent' && origin === 'restored' : origin !== 'first';
  return [
    ...toSteps('install', 'installed', () => true),
    ...toSteps('refresh', 'refreshed', needsRefresh),
    ...toSteps('own-scripts', 'ready', ({ hasOwnScripts }) => hasOwnScripts),
  ];
}

const isBefore = (stage: Stage, other: Stage): boolean => stages.indexOf(stage) < stages.indexOf(other);

export interface SaveFacts extends Pick<WorkingCopyFacts, 'purpose'> {
  /** The failed commands. `killed` is any that did not end by itself, and `other` a custom setup or a renewed install. */
  readonly failures: readonly ('build' | 'own-scripts' | 'first-install' | 'killed' | 'other')[];
  /** What the working copy has. `same` are those of the warm checkout, installed once more. */
  readonly packages: 'none' | 'restored' | 'same' | 'new';
  readonly hasRunCommands: boolean;
  readonly hasNewBrowsers: boolean;
  /** Whether the warm checkout has more than packages. */
  readonly isBaseBuilt: boolean;
  /**
   * How many files the warm checkout is behind the working copy, and may stay behind an agent's if no command had to
   * run.
   */
  readonly behindCount: number;
  readonly maxBehindCount: number;
  /** How long the install has taken, if no other job is planned that could reuse it. */
  readonly lastJobInstallMs?: number | undefined;
}

/** Only an unplanned run, such as a retry, could use the last job's install. That is rare, so it repeats a quick one. */
const maxRepeatedInstallMs = 30_000;

export interface Saves {
  /** What the warm checkout gets, if the working copy is trusted. */
  readonly base: 'working-copy' | 'downloads' | 'nothing';
  /** Whether the other jobs of the same change get this working copy's packages. */
  readonly change: boolean;
}

export function planSaves(facts: SaveFacts): Saves {
  const { purpose, failures, packages, hasRunCommands, hasNewBrowsers, isBaseBuilt, behindCount } = facts;
  // These are resumed later. A command that was killed may have left half a file.
  const isSound = failures.every(
    (one) => one === 'build' || one === 'own-scripts' || (one === 'first-install' && packages !== 'none'),
  );
  if (purpose === 'agent') {
    const isOutdated = hasRunCommands || behindCount > facts.maxBehindCount;
    return { base: isSound && isOutdated ? 'working-copy' : 'nothing', change: false };
  }
  const hasInstalled = packages === 'same' || packages === 'new';
  // A warm checkout that is built is worth more to the next agent than a clean one with the same packages.
  const isBetter = packages === 'new' || (!isBaseBuilt && (hasInstalled || behindCount > 0));
  const otherwise = hasNewBrowsers ? 'downloads' : 'nothing';
  const isWorthCopying = hasInstalled && (facts.lastJobInstallMs ?? Infinity) > maxRepeatedInstallMs;
  return {
    base: isSound && isBetter ? 'working-copy' : otherwise,
    change: isSound && (isWorthCopying || hasNewBrowsers),
  };
}
