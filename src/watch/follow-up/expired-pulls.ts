import { MeshComments } from '../../forge/comments.ts';
import { nullIfRefused } from '../../forge/errors.ts';
import type { ForgeRepository } from '../../forge/server.ts';
import { unfollowedMarkerPrefix } from '../../forge/text/marker.ts';
import { formatPullMarker } from '../../forge/text/pull-marker.ts';
import type { ExpiredPull } from './tracked-pull.ts';

const text =
  '**issue-mesh** has stopped following this pull request, because two weeks have passed. To have agents respond to reviews and fix failing checks for two more weeks, comment `/peer`. To have the pull request tested and merged, comment `/peer merge`.';

/** Says once on an open pull request that the mesh no longer follows it. */
export class ExpiredPulls {
  readonly #forge: ForgeRepository;
  readonly #comments: MeshComments;
  readonly #reportedUntil = new Map<number, number>();

  constructor(forge: ForgeRepository) {
    this.#forge = forge;
    this.#comments = new MeshComments(forge);
  }

  /** @throws ForgeError */
  async report(pulls: readonly ExpiredPull[]): Promise<void> {
    for (const pull of pulls.toSorted((a, b) => b.expiredAt - a.expiredAt)) {
      if ((this.#reportedUntil.get(pull.number) ?? 0) >= pull.expiredAt) continue;
      await nullIfRefused(this.#say(pull));
      this.#reportedUntil.set(pull.number, pull.expiredAt);
    }
  }

  async #say({ number, expiredAt }: ExpiredPull): Promise<void> {
    if ((await this.#forge.reviews.fetchPull(number)).state !== 'open') return;
    // Another PC may have posted this notice with a different marker, so accept any such notice since the expiry.
    const said = await this.#comments.list(number, unfollowedMarkerPrefix);
    if (said.some(({ at }) => at >= expiredAt)) return;
    const marker = formatPullMarker({ type: 'unfollowed', at: expiredAt });
    await this.#comments.ensure(number, { marker, body: `${text}\n\n${marker}`, isFinal: true });
  }
}
