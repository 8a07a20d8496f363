/** An agent can make any check pass by switching it off. So a person must see each repair that edits a check's settings. */
import type { CommitId } from '../../../../../protocol/values/ids.ts';
import { hadNoAgent } from '../../../../../view/work.ts';
import type { Rule } from '../../../facts/fact.ts';
import { facts } from '../../../facts/table.ts';
import type { PlanInput } from '../../input.ts';
import type { ApprovalState } from '../approval.ts';
import { findPushedRepair, listAgentRepairs } from '../repair-loss.ts';
import { type KeyedWarning, withKey } from './acceptance.ts';

type HeadRange = readonly [from: CommitId, to: CommitId];

/** A person's approval of the repaired commit ends the warning. `unknown` means that git has not answered yet. */
export function* listSettingsWarnings(
  input: PlanInput,
  state: ApprovalState,
): Rule<readonly KeyedWarning[] | 'unknown'> {
  const paths = new Set<string>();
  for (const range of yield* listUnseenRepairs(input, state)) {
    const edited = yield* facts.editedSettings(range);
    if (typeof edited === 'string') return 'unknown';
    for (const path of edited) paths.add(path);
  }
  return paths.size === 0 ? [] : [withKey({ type: 'edited-settings', paths: [...paths] }, input.pull.head)];
}

/** Repairs that follow each other are one range, because the second one may take back the first. */
function* listUnseenRepairs(input: PlanInput, state: ApprovalState): Rule<readonly HeadRange[]> {
  if (state.type !== 'given') return [];
  const { type, commit } = state.approval;
  if (type !== 'implied') return state.repairs.every(hadNoAgent) ? [] : [[commit as CommitId, input.pull.head]];
  const ranges: HeadRange[] = [];
  for (const step of listAgentRepairs(input)) {
    const repair = yield* findPushedRepair(input, step);
    if (repair === null) continue;
    const previous = ranges.at(-1)?.[1] === repair.from ? ranges.pop() : undefined;
    ranges.push([previous?.[0] ?? repair.from, repair.to]);
  }
  return ranges;
}
