import type { RepositoryName } from '../../../forge/names.ts';
import type { Comment } from '../../../forge/tracker.ts';
import type { Mesh } from '../../mesh/mesh.ts';
import { listIssuesWithOpenTask } from '../../mesh/mesh-tasks.ts';
import { maxTurnsPerPoll } from './turns.ts';

/**
 * No feed shows that an issue was edited, deleted or transferred, so a poll reads the issues with open tasks again. To
 * read 500 of them would take minutes, in which no stop is seen. So those whose tasks wait for a PC take turns.
 */
export class Rereads {
  /** The issues that wait, the next one to read first. */
  #queue: readonly number[] = [];
  readonly #withNews = new Set<number>();

  notice(news: readonly Pick<Comment, 'issue'>[]): void {
    for (const { issue } of news) this.#withNews.add(issue);
  }

  /** Returns the issues to read in this poll. */
  next(mesh: Mesh, repository: RepositoryName): readonly number[] {
    const open = new Set(listIssuesWithOpenTask(mesh, repository));
    const running = listIssuesWithOpenTask(mesh, repository, ({ phase }) => phase.name !== 'open');
    const waiting = [...new Set([...this.#withNews, ...this.#queue, ...open])].filter(
      (issue) => open.has(issue) && !running.includes(issue),
    );
    const due = waiting.splice(0, maxTurnsPerPoll);
    this.#queue = [...waiting, ...due];
    this.#withNews.clear();
    return [...running, ...due];
  }
}
