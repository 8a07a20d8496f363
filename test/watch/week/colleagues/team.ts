import { vi } from 'vitest';
import { onFailure } from '../../../../src/base/supervisor.ts';
import type { Review } from '../../../../src/forge/reviews.ts';
import type { Account } from '../../../../src/forge/tracker.ts';
import { isTerminal } from '../../../../src/protocol/state.ts';
import type { Random } from '../../../sim/random.ts';
import { MemoryForge, type StoredPull } from '../forge.ts';
import { Network } from '../network.ts';
import { useMemoryForIo } from '../seams.ts';
import { plainSettings } from '../settings.ts';
import { minuteMs, monday } from '../world.ts';
import { alice, bob } from './accounts.ts';
import { OwnedMesh } from './owned-mesh.ts';
import { type Deed, findViolations } from './rules.ts';

/** Lets `live` act in a new world, in virtual time, and checks the rules once it is quiet. */
export async function inTeam(random: Random, hasFaults: boolean, live: (team: Team) => Promise<void>) {
  vi.useFakeTimers({ now: monday, toFake: ['setTimeout', 'clearTimeout', 'Date', 'performance'] });
  const team = new Team(random, hasFaults);
  const stopListening = onFailure(({ error }) => team.onBug(error));
  try {
    using _ = useMemoryForIo(team.forge);
    for (const mesh of team.meshes) await mesh.start();
    await live(team);
    await team.settle();
    return {
      violations: [...team.bugs, ...team.meshes.flatMap((mesh) => findViolations(mesh, team))],
      story: team.story.join('\n'),
    };
  } finally {
    for (const mesh of team.meshes) mesh.stop();
    stopListening();
    vi.useRealTimers();
  }
}

/** A repository that the meshes of Alice and Bob watch with the same label, and what people and a bot do there. */
export class Team {
  readonly forge: MemoryForge;
  readonly network: Network;
  readonly meshes: readonly [ofAlice: OwnedMesh, ofBob: OwnedMesh];
  readonly deeds: Deed[] = [];
  readonly story: string[] = [];
  readonly bugs: string[] = [];
  #toldAt = 0;

  constructor(random: Random, hasFaults: boolean) {
    const { tell, onBug } = this;
    this.forge = new MemoryForge({ ...plainSettings, demand: 'nothing' }, random.fork('forge'), tell, () => {});
    this.network = new Network(random.fork('network'), hasFaults, tell);
    const meshOf = (owner: Account) =>
      new OwnedMesh(owner, {
        forge: this.forge,
        wire: this.network.wire,
        random: random.fork(owner.login),
        tell,
        onBug,
      });
    this.meshes = [meshOf(alice), meshOf(bob)];
  }

  tell = (line: string): void => {
    this.#toldAt = Date.now();
    const text = line.replaceAll(/<!--.*?-->/g, '').replaceAll(/\s+/g, ' ');
    this.story.push(`${new Date().toISOString().slice(8, 19)}  ${text.slice(0, 200)}`);
  };

  onBug = (error: unknown): void => void this.bugs.push(`bug: ${error instanceof Error ? error.stack : error}`);

  async pass(ms: number): Promise<void> {
    await vi.advanceTimersByTimeAsync(Math.ceil(ms));
  }

  /** Waits until no task is open, and nothing has happened for longer than any delay of a mesh. */
  async settle(): Promise<void> {
    const isIdle = ({ mesh }: OwnedMesh): boolean => [...mesh.archive.values()].every(({ state }) => isTerminal(state));
    for (let minutes = 0; minutes < 180; minutes += 1) {
      await this.pass(minuteMs);
      if (Date.now() - this.#toldAt > 3 * minuteMs && this.meshes.every(isIdle)) return;
    }
    this.bugs.push('the meshes never come to rest');
  }

  /** Opens an issue, and adds the label. */
  file(by: Account, title?: string): number {
    const number = this.forge.openIssue(by, title);
    this.label(number, by, true);
    return number;
  }

  label(place: number, by: Account, isOn: boolean): void {
    this.forge.setLabel(place, 'peer', isOn, by);
    this.#note({ place, by, id: null, text: isOn ? '/peer' : '/peer stop' });
  }

  say(place: number, by: Account, text: string): void {
    this.#note({ place, by, text, id: this.forge.comment(place, by, text) });
  }

  review(
    { number, reviews, head }: StoredPull,
    by: Account,
    text: string,
    verdict: Review['verdict'] = 'commented',
  ): void {
    const id = this.forge.nextId();
    reviews.push({ id, by: by.login, body: text, at: this.forge.now(), verdict, commit: head.id });
    this.#note({ place: number, by, id, text });
  }

  commentOnLine({ number, lineComments }: StoredPull, by: Account, text: string, repliesTo?: number): void {
    const [id, at] = [this.forge.nextId(), this.forge.now()];
    const position = { thread: repliesTo ?? id, path: 'a.ts', position: 'line 1', hunk: '+a' };
    lineComments.push({ id, by: by.login, body: text, at, editedAt: at, ...position });
    this.#note({ place: number, by, id, text });
  }

  /** Opens a pull request without a mesh. */
  openPull(by: Account): StoredPull {
    const { forge } = this;
    const branch = `change-${forge.nextNumber()}`;
    const head = forge.commit(null, forge.streamOf(branch).chance(0.6) ? 'passed' : 'failed');
    forge.push(branch, head);
    this.tell(`${by.login} opens #${forge.nextNumber()}`);
    return forge.openPull({ branch, base: 'main', title: 'Change it', body: 'My text.', isDraft: false }, head, by);
  }

  #note(deed: Omit<Deed, 'at' | 'meantFor'>): void {
    const takes = ({ listed, bots }: OwnedMesh): boolean => (deed.by.isBot ? bots : listed)?.includes(deed.by) ?? true;
    this.deeds.push({ ...deed, at: this.forge.now(), meantFor: this.meshes.filter(takes) });
    this.tell(`${deed.by.login} on #${deed.place} (${deed.id ?? 'label'}): ${deed.text}`);
  }
}
