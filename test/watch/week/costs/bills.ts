import type { Job } from '../../../../src/protocol/agent.ts';
import type { Task } from '../../../../src/protocol/record.ts';
import { findSpentBudget } from '../../../../src/protocol/task/budget.ts';
import { existingBranchOf } from '../../../../src/protocol/task/source.ts';
import type { Random } from '../../../sim/random.ts';
import { type Bill, nameOf } from '../agents.ts';
import { numberOf } from '../decisions.ts';
import type { MemoryForge } from '../forge.ts';
import type { Mesh } from '../mesh.ts';

const [budgetUsd, callUsd] = [15, 0.4];

type Entry =
  | { readonly type: 'call'; readonly task: Task }
  /** Anna asks for work on the issue or on its pull request, or approves the merge. */
  | { readonly type: 'act'; readonly issue: number };

const isAutomatic = ({ body: { round, source } }: Task): boolean =>
  round === 1 && source.type === 'pull' && (source.why !== 'reviews' || source.isFromBot === true);

/** What the model's provider bills, and rule 32. It knows nothing of what the tasks say about their costs. */
export class Bills {
  readonly #entries: Entry[] = [];

  noteAct(issue: number): void {
    this.#entries.push({ type: 'act', issue });
  }

  /** An agent wants up to $12. Like the API proxy, it makes no call once the worker finds the budget spent. */
  spend = ({ task, earlierCostUsd }: Job, random: Random): Bill => {
    const wantedCalls = random.whole(5, 30);
    for (let calls = 0; calls < wantedCalls; calls += 1) {
      const refusal = findSpentBudget(task.body, earlierCostUsd + calls * callUsd);
      if (refusal !== null) return { costUsd: calls * callUsd, refusal };
      this.#entries.push({ type: 'call', task });
    }
    return { costUsd: wantedCalls * callUsd, refusal: null };
  };

  /**
   * No call starts once $15 are spent. A task that Anna has asked for begins a new count, even if it had to wait for another
   * task, and so does each of her acts. The only excess is then the call that crosses the limit.
   */
  listViolations(forge: MemoryForge, mesh: Mesh): readonly string[] {
    const pullOf = (task: Task): number | undefined => {
      const phase = mesh.archive.get(task.id)?.state.phase;
      return (existingBranchOf(task.body)?.pull ?? (phase?.name === 'done' ? phase.result.pullRequest : null))?.number;
    };
    const counts = new Map<number | string, { readonly issue: number; calls: number }>();
    const [begun, violations] = [new Set<string>(), new Set<string>()];
    for (const entry of this.#entries) {
      if (entry.type === 'act') {
        for (const count of counts.values()) if (count.issue === entry.issue) count.calls = 0;
        continue;
      }
      const { task } = entry;
      const account = pullOf(task) ?? task.id;
      const isRenewed = !isAutomatic(task) && !begun.has(task.id);
      const count = (!isRenewed && counts.get(account)) || { issue: forge.timelineOf(numberOf(task)), calls: 0 };
      if (count.calls * callUsd >= budgetUsd)
        violations.add(`rule 32: ${nameOf(task)} goes on although $${budgetUsd} are spent since Anna's last act`);
      begun.add(task.id);
      counts.set(account, { ...count, calls: count.calls + 1 });
    }
    return [...violations];
  }
}
