import type { Account } from '../../../../src/forge/tracker.ts';
import type { Random } from '../../../sim/random.ts';
import { anna, bert, critic, type MemoryForge, mallory, type StoredPull, updater } from '../forge.ts';
import type { Settings } from '../settings.ts';
import { type Deeds, onOneOf } from './choice.ts';

const dayMs = 24 * 3_600_000;

/** Everybody but Anna. None of their commands may have an effect. */
export class Others {
  readonly #forge: MemoryForge;
  readonly #settings: Settings;
  readonly #tell: (number: number, line: string) => void;

  constructor(forge: MemoryForge, settings: Settings, tell: (number: number, line: string) => void) {
    this.#forge = forge;
    this.#settings = settings;
    this.#tell = tell;
  }

  listDeeds(random: Random): Deeds {
    const forge = this.#forge;
    const { hasOthersPulls, hasStrangers } = this.#settings;
    const issues = forge.openIssues();
    const theirs = forge.openPulls().filter(({ author }) => author !== null);
    const stranger = random.fork('stranger').pick([mallory, updater]);
    const command = random
      .fork('command')
      .pick(['/peer', '/peer stop', '/peer merge', '/peer approve', '/peer mine coins']);
    const openWeight = hasOthersPulls ? ([12, 3][theirs.length] ?? 0) : 0;
    return {
      'open an update': [openWeight, () => this.openPull(updater)],
      'open a fix': [
        openWeight / 2,
        () => this.openPull(bert, random.fork('fixes').chance(0.5) ? issues.at(-1)?.number : undefined),
      ],
      ...(this.#settings.hasCosts &&
        onOneOf(random, forge.openPulls(), (pull) => ({
          'review as a bot': [40, () => this.#criticize(pull)],
          'push a conflict': [40, () => this.#pushConflict(pull)],
        }))),
      ...(hasStrangers && {
        'file with a form': [
          1,
          () => this.#toggleLabel(this.#forge.openIssue(mallory, 'Mine coins', 'Please.'), mallory),
        ],
        ...onOneOf(random, [...issues, ...forge.openPulls()], ({ number }) => ({
          'give a command without access': [8, () => this.say(number, stranger, command)],
          'toggle the label without access': [2, () => this.#toggleLabel(number, stranger)],
        })),
      }),
    };
  }

  /** Anna has used the mesh here before. */
  makePast(random: Random): void {
    const forge = this.#forge;
    for (const days of [40, 9, 0.05].filter(() => random.chance(0.6)))
      forge.backdate(days * dayMs, () => {
        const issue = forge.openIssue(anna, 'An old task', 'Please do it.');
        this.#toggleLabel(issue, anna);
        if (random.chance(0.6)) this.say(issue, anna, random.pick(['/peer', '/peer stop', '/peer use tabs']));
        if (this.#settings.hasOthersPulls && random.chance(0.5))
          this.say(this.openPull(updater).number, anna, random.pick(['/peer', '/peer merge']));
      });
  }

  openPull(author: Account, closes?: number, branches: Partial<Pick<StoredPull, 'branch' | 'base'>> = {}): StoredPull {
    const forge = this.#forge;
    const number = forge.nextNumber();
    const { branch = `${author.login.replace('[bot]', '')}/change-${number}`, base = 'main' } = branches;
    const head = forge.commit(
      forge.branches.get(branch) ?? null,
      forge.streamOf(branch).chance(0.7) ? 'passed' : 'failed',
    );
    forge.push(branch, head);
    const body = closes === undefined ? 'Updates a package.' : `Closes #${closes}`;
    this.#tell(number, `${author.login} opens #${number} from ${branch} into ${base} (${head.quality}): ${body}`);
    return forge.openPull({ branch, base, title: `Change ${number}`, body, isDraft: false }, head, author);
  }

  say(place: number, by: Account, body: string): void {
    this.#tell(place, `${by.login} writes ${this.#forge.comment(place, by, body)} on #${place}: ${body}`);
  }

  #criticize({ number, lineComments }: StoredPull): void {
    const [id, at] = [this.#forge.nextId(), this.#forge.now()];
    this.#tell(number, `${critic.login} writes ${id} on a line of #${number}`);
    const place = { path: 'a.ts', position: `line ${id}`, hunk: '+a' };
    lineComments.push({ id, thread: id, by: critic.login, body: 'This may be null.', at, editedAt: at, ...place });
    this.#forge.noteActivity(null);
  }

  #pushConflict(pull: StoredPull): void {
    this.#tell(0, `${bert.login} pushes a conflict with #${pull.number} to main`);
    this.#forge.moveMain({});
    pull.hasConflict = true;
  }

  #toggleLabel(number: number, by: Account): void {
    const isLabelled = this.#forge.hasLabel(number, 'peer');
    this.#tell(number, `${by.login} ${isLabelled ? 'removes' : 'adds'} the label peer on #${number}`);
    this.#forge.setLabel(number, 'peer', !isLabelled, by);
  }
}
