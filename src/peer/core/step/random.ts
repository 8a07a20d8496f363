/** Returns 32 random hex digits. Uses the core's generator, so that a seeded run is reproducible. */
export function randomHex(random: () => number): string {
  return Array.from({ length: 8 }, () =>
    Math.floor(random() * 0x10000)
      .toString(16)
      .padStart(4, '0'),
  ).join('');
}
