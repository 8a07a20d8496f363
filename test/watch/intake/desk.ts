import type { Account, IssueEvent } from '../../../src/forge/tracker.ts';
import { type WallMs, wallMs } from '../../../src/protocol/values/ids.ts';
import type { Watch } from '../../../src/protocol/watch.ts';
import { type EventContext, handleEvents } from '../../../src/watch/intake/handle-events.ts';
import { TriggerHistory } from '../../../src/watch/intake/history.ts';
import type { IssueRound, TriggerEvent } from '../../../src/watch/intake/triggers.ts';

/** Days are numbered from an arbitrary one. The repository is watched since day 10, and today is day 20. */
export const day = (number: number) => wallMs(Date.UTC(2026, 0, 1) + number * 24 * 3_600_000);
export const watch: Watch = {
  owner: 'acme',
  name: 'widgets',
  label: 'peer',
  since: day(10),
  budgetUsd: null,
  bots: [{ login: 'helper[bot]', id: 77 }],
};

/** What became of the issue's events. */
export type Outcome = { readonly type: 'nothing' | 'started' | 'stopped' } | { readonly refused: string };

const writers = ['owner', 'maintainer', 'writer'];

export const person = (login: string): Account => ({ login, id: 1, isBot: false });

/** Handles events as a peer would, and records what that does. */
export class FakeDesk implements EventContext {
  readonly watch = watch;
  readonly history = new TriggerHistory();
  readonly started: TriggerEvent[] = [];
  readonly stopped: TriggerEvent[] = [];
  readonly refused: string[] = [];
  readonly reactions: string[] = [];
  readonly answers: string[] = [];
  readonly asked: string[] = [];
  readonly tasks: IssueRound[];

  constructor(tasks: readonly IssueRound[] = []) {
    this.tasks = [...tasks];
  }

  async handle(...events: readonly IssueEvent[]): Promise<Outcome> {
    await handleEvents(events, this);
    const [refused] = this.refused;
    if (refused !== undefined) return { refused };
    return { type: this.started.length > 0 ? 'started' : this.stopped.length > 0 ? 'stopped' : 'nothing' };
  }

  now = () => day(20);
  isSpecialty = (name: string): boolean => name === 'backend';
  listRounds = (): readonly IssueRound[] => this.tasks;
  forgottenUntil = (): number => 0;
  readonly writers = {
    has: async (login: string): Promise<boolean> => {
      this.asked.push(login);
      return writers.includes(login);
    },
  };
  reportIfBlocked = async (): Promise<boolean> => false;
  isAtTaskLimit = (): boolean => false;
  postpone(): void {}
  async start(trigger: TriggerEvent): Promise<string | null> {
    this.started.push(trigger);
    this.tasks.push({ requestedAt: trigger.at, endedAt: null, pull: null });
    return null;
  }
  readonly said: string[] = [];
  async sendNote({ text }: TriggerEvent): Promise<void> {
    this.said.push(text);
  }
  async stop(trigger: TriggerEvent): Promise<void> {
    this.stopped.push(trigger);
  }
  /** Issues that were closed by merging the mesh's own pull request. */
  solved = false;
  isSolvedByMesh = async (): Promise<boolean> => this.solved;
  hasWatchLabel = async (): Promise<boolean> => false;
  /** Every pull request was merged on day 17. */
  async wasOpen(_pull: number, at: WallMs): Promise<boolean> {
    return at < day(17);
  }
  isFollowed = (): boolean => true;
  async reply(_trigger: TriggerEvent, text: string): Promise<void> {
    this.answers.push(text);
  }
  async react(_trigger: TriggerEvent, isAccepted: boolean): Promise<void> {
    this.reactions.push(isAccepted ? 'eyes' : 'confused');
  }
  notify(_trigger: TriggerEvent, refusal: string | null): void {
    if (refusal !== null) this.refused.push(refusal);
  }
}
