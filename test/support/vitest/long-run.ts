/** `.ci/run --long` sets LONG_RUN. It adds the rarer toolchains, and the state folders of every release. */
export const isLongRun = process.env.LONG_RUN !== undefined;

/** The note of `skip()` for a case of the long run. It is the only excuse for skipping a promise's test in `.ci/run`. */
export const leftToLongRun = 'it is left to `.ci/run --long`';

/** The note of `skip()` for missing programs that only the long run installs. */
export const needsToolchain = (...programs: readonly string[]): string =>
  `${isLongRun ? '' : `${leftToLongRun}: `}it needs ${programs.join(', ')}`;
