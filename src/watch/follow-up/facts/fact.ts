import type { BaseChecks } from '../../../forge/checks/base-checks.ts';
import type { MergeRules } from '../../../forge/reviews.ts';
import type { ForgeRepository } from '../../../forge/server.ts';
import type { UpdateHistory } from '../../../forge/updates/history.ts';
import type { CommitId } from '../../../protocol/values/ids.ts';
import type { OpenPull } from '../open-pull.ts';
import type { CommandSource } from '../pull-commands.ts';

/** A pure function that asks for facts with `yield*`, as an async function would with `await`. */
export type Rule<Result> = Generator<FactRequest, Result, unknown>;

export interface FactLoaders {
  readonly forge: ForgeRepository;
  readonly checks: BaseChecks;
  readonly updates: UpdateHistory;
  /** When the mesh began to watch the repository. */
  readonly watchedSince: number;
  readonly commands: Pick<CommandSource, 'listUpdateDecisions'>;
  /** The base branch that the user has chosen with `peer watch --base`. */
  readonly watchBase: string | undefined;
  warn(problem: string): void;
}

/** What the facts of one pull request are loaded from, during one poll. */
export interface FactSource extends FactLoaders {
  readonly pull: OpenPull;
  readonly baseTip: CommitId | null;
  readonly mergeRules: MergeRules;
  /** The time since this PC first saw the head commit. */
  readonly headAgeMs: number;
}

export interface Fact<Value = unknown, Args extends readonly unknown[] = readonly unknown[]> {
  load(source: FactSource, ...args: Args): Promise<Value>;
  /** The fact is loaded again when its key changes. */
  key(source: FactSource, ...args: Args): unknown;
  /** Set this if one poll asks for several keys. Otherwise only the value of the last key is cached. */
  readonly keepsEveryKey?: true;
  /** How long a loaded value is reused in later polls. With 0, each poll loads the fact again. */
  lifetimeMs(value: Value, source: FactSource, ...args: Args): number;
  /** Set this if the value can change while the key stays the same, and an outdated value could allow a merge. */
  readonly isReloadedBeforeMerge: boolean;
}

export interface FactRequest {
  readonly fact: Fact;
  readonly args: readonly unknown[];
}

type Loader = (source: FactSource, ...args: never[]) => Promise<unknown>;
type ValueOf<Load extends Loader> = Awaited<ReturnType<Load>>;
type ArgsOf<Load extends Loader> = Parameters<Load> extends [unknown, ...infer Args] ? Args : [];

/** Turns a fact's definition into the function that rules call, such as `facts.pushes()`. `load` gives its types. */
export const defineFact = <Load extends Loader>(
  fact: { load: Load } & Omit<Fact<ValueOf<Load>, ArgsOf<Load>>, 'load'>,
) =>
  function* (...args: ArgsOf<Load>): Rule<ValueOf<Load>> {
    return (yield { fact: fact as Fact, args }) as ValueOf<Load>;
  };
