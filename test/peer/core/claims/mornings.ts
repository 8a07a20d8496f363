import type { TakeoverWait } from '../../../../src/protocol/coordination/takeover.ts';
import { type TaskId, wallMs } from '../../../../src/protocol/values/ids.ts';
import { watchKeyOf } from '../../../../src/protocol/watching/watch.ts';
import type { PeerSpec } from '../../../sim/observers/records.ts';
import { Household, minuteMs, repository } from './household.ts';

/** A household of three paused PCs. A restart ends a pause. */
export class Mornings extends Household {
  constructor(workMinutes = 1, atHome: readonly (string | PeerSpec)[] = ['desktop', 'server']) {
    super(atHome, { workMs: [workMinutes * minuteMs, workMinutes * minuteMs] });
    for (const name of this.world.names) this.world.command(name, { type: 'pause' });
  }

  /** Submits this many tasks, the oldest first. */
  queue(count: number): readonly TaskId[] {
    return Array.from({ length: count }, (_, index) => {
      this.world.runFor(1_000);
      return this.submit('desktop', index + 1);
    });
  }

  queueOne(): TaskId {
    return this.queue(1)[0] as TaskId;
  }

  /** Each PC hands its votes to those that are still on. */
  shutDown(...names: readonly string[]): void {
    for (const name of names) {
      this.world.leave(name);
      this.world.runFor(10_000);
    }
  }

  shutAllDown(): void {
    this.shutDown(...this.world.names);
  }

  resume(...names: readonly string[]): void {
    for (const name of names) this.world.command(name, { type: 'resume' });
  }

  watch(): void {
    const { owner, name } = repository;
    const watch = { owner, name, label: 'peer', since: wallMs(0), bots: [], budgetUsd: null };
    this.world.command('desktop', { type: 'watch', watch });
  }

  poll(name: string): void {
    this.world.command(name, { type: 'polls', keys: [watchKeyOf(repository)] });
    this.world.command(name, { type: 'polled', key: watchKeyOf(repository) });
  }

  cancel(name: string, task: TaskId): string {
    return this.world.reply(this.world.command(name, { type: 'cancel', task, reason: 'a person asked' })).type;
  }

  note(name: string, task: TaskId, key = 'one', by: string | null = null): string {
    const note = { key, by, at: wallMs(1), text: `Mind ${key}.` };
    return this.world.reply(this.world.command(name, { type: 'note', task, note })).type;
  }

  get takeovers(): readonly TaskId[] {
    return this.world.events.flatMap(({ event }) => (event.type === 'taken-over' ? event.task : []));
  }

  waitAt(name: string, task: TaskId): TakeoverWait | undefined {
    const stalled = this.world.task(name, task)?.stalled;
    return stalled?.type === 'unreachable' ? stalled.takeover : undefined;
  }
}
