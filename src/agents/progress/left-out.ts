/** Nothing that the agent made is dropped in silence: the agent is asked once, and people are told what remains. */
import { oneLine } from '../../base/lines.ts';
import { describeStrandedWork } from '../../git/commit/stranded-work.ts';
import type { Discrepancy } from '../prompt/discrepancies.ts';
import type { Omissions } from '../publish/omissions.ts';
import type { At } from './progress.ts';
import { asksAbout, type Clone } from './read-turn.ts';

const maxOpenItems = 20;

export function findOmissions(progress: At<'turn-ended'>, clone: Clone): Omissions {
  const { lost, turn } = progress;
  const lostPaths = lost.ignoredPaths.filter(
    (path) => progress.omissions.ignoredPaths.includes(path) && !turn?.createdPaths.includes(path),
  );
  const places = [...clone.stillLost, ...clone.strandedWork];
  return {
    strandedWork: [...new Map(places.map((place) => [describeStrandedWork(place), place])).values()],
    ignoredPaths: [...new Set([...lostPaths, ...clone.ignoredPaths])],
    openItems: findOpenItems(progress, clone),
  };
}

/** A development server or a stale list is harmless if the agent has committed everything, and has given its answer. */
function findOpenItems({ turn, request, omissions, openSteps }: At<'turn-ended'>, clone: Clone): readonly string[] {
  if (turn === null) return omissions.openItems;
  const items = [
    ...turn.runningCommands.map((command) => `command: ${command}`),
    ...openSteps.map((step) => `step: ${step}`),
  ];
  const own =
    clone.hasUncommittedChanges || !turn.hasFinalAnswer
      ? items.slice(0, maxOpenItems).map((item) => oneLine(item, 200))
      : [];
  // A turn about something else, such as a repair, does not finish what an earlier turn has left open.
  return asksAbout(request, 'open-items') ? own : [...new Set([...omissions.openItems, ...own])];
}

/** Returns all that is left out, if the agent has not yet been asked about some of it. */
export function listLeftOut(
  { askedAbout }: At<'turn-ended'>,
  clone: Clone,
  { openItems, ignoredPaths }: Omissions,
): readonly Discrepancy[] {
  const found: Discrepancy[] = [];
  if (clone.uncommittedPaths.length > 0) found.push({ type: 'uncommitted-files', paths: clone.uncommittedPaths });
  if (clone.strandedWork.length > 0) found.push({ type: 'stranded-work', places: clone.strandedWork });
  if (ignoredPaths.length > 0) found.push({ type: 'ignored-files', paths: ignoredPaths });
  if (openItems.length > 0) found.push({ type: 'open-items', items: openItems });
  return found.flatMap(subjectsOf).every((subject) => askedAbout.includes(subject)) ? [] : found;
}

/** The agent is asked about this PC's registry once, whichever files name it. */
export const registrySubject = 'the registry of this PC';

/** The opposite mistake: a tool's output, or the registry that a tool has written down, has got into the change. */
export function listSweptIn(
  { askedAbout }: At<'turn-ended'>,
  { largeFolders, registryPaths }: Clone,
): readonly Discrepancy[] {
  const paths = largeFolders.filter((folder) => !askedAbout.includes(folder));
  const found: Discrepancy[] = paths.length === 0 ? [] : [{ type: 'large-folders', paths }];
  if (registryPaths.length > 0 && !askedAbout.includes(registrySubject))
    found.push({ type: 'own-registry', paths: registryPaths });
  return found;
}

export function subjectsOf(discrepancy: Discrepancy): readonly string[] {
  switch (discrepancy.type) {
    case 'uncommitted-files':
    case 'ignored-files':
    case 'large-folders':
      return discrepancy.paths;
    case 'stranded-work':
      return discrepancy.places.map(({ location }) => location);
    case 'own-registry':
      return [registrySubject];
    case 'open-items':
      return discrepancy.items;
    default:
      return [];
  }
}
