import { removesMore } from '../../protocol/tally.ts';
import { digestOfAuthor } from '../../protocol/task/commands-digest.ts';
import { addsNoFailure, classifyResult, isConclusive } from '../../protocol/watching/merging.ts';
import type { TaskJson } from '../task-json.ts';

/**
 * A commit may remove tests and wait for an author. That PC runs only its own command, which may lack those tests. So its
 * results inherit the removal, on later commits until another PC has counted the tests again. `steps` are oldest first.
 */
export function withKeptRemovals(steps: readonly TaskJson[]): readonly TaskJson[] {
  const waiting = steps.filter(({ result }) => result?.removedTests && classifyResult(result) === 'waiting');
  if (waiting.length === 0) return steps;
  return steps.map((step, index) => {
    const source = waiting.findLast((one) => {
      if (!isByAuthor(step, one)) return false;
      if (one.result?.commit === step.result?.commit) return true;
      const start = steps.indexOf(one);
      return start < index && !steps.slice(start + 1, index).some((later) => countsAgain(later, one));
    });
    return source === undefined ? step : withRemovalOf(source, step);
  });
}

const isByAuthor = ({ result }: TaskJson, waiting: TaskJson): boolean =>
  waiting.result?.awaitedCommands?.some((command) => digestOfAuthor(command) === result?.commandsDigest) === true;

function countsAgain(step: TaskJson, waiting: TaskJson): boolean {
  const { result } = step;
  if (result === null || result.commit === waiting.result?.commit || isByAuthor(step, waiting)) return false;
  return ['passed', 'skipped', 'removed', 'waiting'].includes(classifyResult(result));
}

function withRemovalOf({ result: waiting }: TaskJson, step: TaskJson): TaskJson {
  // The summary of a recheck would call the commit verified.
  const { result, summary: _, ...rest } = step;
  const { removedTests = 0, details: { passingTests } = {} } = waiting ?? {};
  if (result === null || !isConclusive(result) || !removesMore(result.removedTests ?? 0, removedTests)) return step;
  const type = classifyResult(result);
  const isAcceptable = type === 'removed' ? result.removedTests !== undefined : result.verified !== false;
  if (!isAcceptable && !addsNoFailure(result)) return step;
  const unverified = isAcceptable && { verified: null, testProblem: { code: 'removed', subject: 'the tests' } };
  const details = { ...result.details, ...(passingTests && { passingTests }) };
  return { ...rest, result: { ...result, ...unverified, removedTests, details } };
}
