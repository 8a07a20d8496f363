import { resolveAll, resolveCondition, type Values } from './expression.ts';
import { readYaml, type Step, type Trigger } from './syntax.ts';
import type { WorkflowSource } from './workflow.ts';

/** What a job or a step inherits. */
export interface Scope {
  readonly source: WorkflowSource;
  readonly contexts: Values;
  readonly defaults: Pick<Step, 'shell' | 'working-directory'>;
  /** The local actions and workflows that have been read. */
  readonly contents: Map<string, unknown>;
  /** The files that led here. */
  readonly callers: readonly string[];
  /** Shared by a whole workflow. Ten actions that each call the next one ten times would otherwise never end. */
  readonly budget: { left: number };
}

/** In steps and their variables. 256 entries of a matrix may each have 40 steps with 9 variables. */
export const createBudget = (): Scope['budget'] => ({ left: 100_000 });

export function spend({ budget }: Scope, amount: number): void {
  budget.left -= amount;
  if (budget.left < 0) throw new Error('the workflow is too large');
}

/** Returns the path that a `uses` names in the same repository, or null if it names another. */
export const toLocalPath = (uses: string): string | null => (/^[.$]\//.test(uses) ? uses.slice(2) : null);

/** Reads a local action or workflow, and returns the scope inside it. */
export async function enter(scope: Scope, path: string): Promise<{ content: unknown; scope: Scope }> {
  if (scope.callers.includes(path)) throw new Error(`${path} refers to itself`);
  const content = scope.contents.get(path) ?? (await readYaml(scope.source, path));
  scope.contents.set(path, content);
  spend(scope, JSON.stringify(content).length / 100);
  return { content, scope: { ...scope, defaults: {}, callers: [...scope.callers, path] } };
}

export function resolveInputs(declared: Trigger['inputs'], given: Values, contexts: Values): Values {
  const defaults = Object.entries(declared ?? {}).map(([name, input]) => [
    name,
    input.default ?? (input.type === 'boolean' ? false : ''),
  ]);
  return resolveAll({ ...Object.fromEntries(defaults), ...given }, contexts);
}

export const isTrue = (condition: string | undefined, contexts: Values): boolean =>
  condition !== undefined && resolveCondition(condition, contexts) === true;
