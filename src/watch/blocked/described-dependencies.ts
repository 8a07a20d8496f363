import { enforceLimit } from '../../base/evidence-limits.ts';
import { nullIfRefused } from '../../forge/errors.ts';
import type { IssueName } from '../../forge/names.ts';
import type { ForgeRepository } from '../../forge/server.ts';
import type { Issue } from '../../forge/tracker.ts';
import type { TaskKey } from '../../protocol/values/ids.ts';
import { issueKey } from '../../protocol/values/task-key.ts';
import { parseDependencies } from './parse-dependencies.ts';

/** No feed shows an edited description, or what happens in another repository. */
export const dependenciesTtlMs = 5 * 60_000;

interface CachedIssue extends Pick<Issue, 'repository' | 'number' | 'state'> {
  readonly dependencies: readonly IssueName[];
}

/** Reads the dependencies in descriptions. In a chain of issues, one request serves both of an issue's roles. */
export class DescribedDependencies {
  readonly #forge: ForgeRepository;
  readonly #now: () => number;
  /** Null for a reference that this PC cannot read. */
  readonly #issues = new Map<TaskKey, CachedIssue | null>();
  #clearedAt = -Infinity;

  constructor(forge: ForgeRepository, now: () => number) {
    this.#forge = forge;
    this.#now = now;
  }

  /** @throws LimitError or ForgeError, but not for a reference that is missing: the caller would take its own issue for deleted. */
  async listOpen(number: number): Promise<readonly IssueName[]> {
    this.#expire();
    const { name, tracker } = this.#forge;
    const key = issueKey(name, number);
    const issue = this.#issues.get(key) ?? this.#toCached(await tracker.fetchIssue(number));
    this.#issues.set(key, issue);
    // Each costs a request, and the issue's author need not have write access.
    enforceLimit('dependencies', issue.dependencies.length, `#${number}`);
    const dependencies = await Promise.all(issue.dependencies.map((reference) => this.#read(reference)));
    return dependencies.flatMap((dependency) => (dependency?.state === 'open' ? dependency : []));
  }

  update(number: number, issue: Issue): void {
    this.#expire();
    this.#issues.set(issueKey(this.#forge.name, number), this.#toCached(issue));
  }

  invalidate(number: number): void {
    this.#issues.delete(issueKey(this.#forge.name, number));
  }

  clear(): void {
    this.#issues.clear();
    this.#clearedAt = this.#now();
  }

  #expire(): void {
    if (Math.abs(this.#now() - this.#clearedAt) >= dependenciesTtlMs) this.clear();
  }

  async #read({ repository, number }: IssueName): Promise<CachedIssue | null> {
    const key = issueKey(repository, number);
    const known = this.#issues.get(key);
    if (known !== undefined) return known;
    const issue = await nullIfRefused(this.#forge.server.repository(repository).tracker.fetchIssue(number));
    const cached = issue && this.#toCached(issue);
    this.#issues.set(key, cached);
    return cached;
  }

  #toCached(issue: Issue): CachedIssue {
    const { repository, number, state } = issue;
    const dependencies = parseDependencies(issue, { name: repository, server: this.#forge.server });
    return { repository, number, state, dependencies };
  }
}
