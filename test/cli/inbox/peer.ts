import { stubControlDeps } from '../../../src/peer/control/app.ts';
import type { Handlers } from '../../../src/peer/control/routes.ts';
import type { TaskView } from '../../../src/peer/core/step/io.ts';
import { assign, endAttempt, initialState, type Outcome } from '../../../src/protocol/state.ts';
import type { AttemptDetails } from '../../../src/protocol/values/attempt/attempt-details.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import { issueKey } from '../../../src/protocol/values/task-key.ts';
import { beta, FakeService, makeView } from '../../peer/control/fake-service.ts';
import { CliWorld } from '../world.ts';

const name = { owner: 'acme', name: 'widgets' };

/** A peer with issues of acme/widgets. It starts the next round of an issue for each reply. */
export class InboxPeer implements AsyncDisposable {
  readonly world = new CliWorld();
  readonly service = new FakeService();
  /** The bodies of the replies that it has accepted. */
  readonly replies: unknown[] = [];

  constructor() {
    this.service.reply = (command) => {
      const view = command.type === 'resolve' && this.service.task(command.task);
      if (view) this.service.change({ ...view, resolution: command.resolution });
      return { type: 'resolved' };
    };
  }

  serve(more: Handlers = {}): Promise<void> {
    const retry: Handlers['retry'] = ({ id, body }) => {
      this.replies.push(body);
      const { source } = this.service.tasks().find(({ task }) => task.id === id)?.task.body ?? {};
      return { type: 'submitted', task: this.add(source?.type === 'issue' ? source.number : 0).task.id };
    };
    const forgeIssue: Handlers['forgeIssue'] = ({ body: { number } }) => ({
      repository: name,
      key: issueKey(name, number),
      number,
      title: `Issue ${number}`,
      text: 'Paint the door.',
      truncated: false,
      strangers: 0,
      labels: [],
      url: 'u',
      author: 'anna',
      state: 'open',
    });
    return this.world.serve(this.service, { ...stubControlDeps, handlers: { retry, forgeIssue, ...more } });
  }

  /** Adds the next round of the issue. Without an outcome, an agent works on it. */
  add(issue: number, outcome?: Outcome, details: AttemptDetails = {}, budgetUsd: number | null = null): TaskView {
    const key = issueKey(name, issue);
    const at = wallMs(Date.now() - 1_000_000 + this.service.views.size);
    const working = assign(initialState, beta, at);
    const state = outcome === undefined ? working : endAttempt(working, outcome, at, 1.5, undefined, details);
    const url = `https://forge.test/issues/${issue}`;
    const draft = {
      key,
      round: this.service.rounds(key).length + 1,
      repository: { type: 'github', ...name } as const,
      source: { type: 'issue' as const, number: issue, url, author: 'anna', labels: [] },
      limits: { wallMs: 60_000, idleMs: 10_000, budgetUsd },
    };
    const view = makeView(`Issue ${issue}`, { state }, draft, at);
    this.service.change(view);
    return view;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.world[Symbol.asyncDispose]();
  }
}

export const asks = (question: string): Outcome => ({ type: 'failed', reason: 'it asks', final: true, question });
export const fails: Outcome = { type: 'failed', reason: 'the agent was not done after 300 turns', final: true };
