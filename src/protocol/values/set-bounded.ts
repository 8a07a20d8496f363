/** Sets an entry as the newest in the map. If the map then exceeds `maxSize`, evicts and returns the oldest entry. */
export function setBounded<K, V>(map: Map<K, V>, key: K, value: V, maxSize: number): readonly [K, V] | undefined {
  map.delete(key);
  map.set(key, value);
  if (map.size <= maxSize) return undefined;
  const [oldest] = map;
  if (oldest !== undefined) map.delete(oldest[0]);
  return oldest;
}
