/**
 * Choices that stay the same when other options come or go. Each option draws its own number, and the lowest wins
 * (weighted rendezvous hashing).
 */
import type { Random } from '../../../sim/random.ts';

export type Deeds = Readonly<Record<string, readonly [weight: number, deed: () => unknown]>>;

function findLowest<T>(options: readonly T[], scoreOf: (option: T) => number): T | undefined {
  return options.map((option) => ({ option, score: scoreOf(option) })).sort((a, b) => a.score - b.score)[0]?.option;
}

/** Does one of the deeds. One with a weight of 0 is never done. */
export function doOne(random: Random, deeds: Deeds): unknown {
  const possible = Object.entries(deeds).filter(([, [weight]]) => weight > 0);
  const [, [, deed] = []] =
    findLowest(possible, ([name, [weight]]) => -Math.log(random.fork(name).next()) / weight) ?? [];
  return deed?.();
}

/** Returns the deeds on one of the issues or pull requests. */
export function onOneOf<Place extends { readonly number: number }>(
  random: Random,
  places: readonly Place[],
  deedsOn: (place: Place) => Deeds,
): Deeds {
  const place = findLowest(places, ({ number }) => random.fork(`#${number}`).next());
  return place === undefined ? {} : deedsOn(place);
}
