/** `.ci/run --long` sets LONG_RUN. It adds the rarer toolchains, and live meshes with every release. */
export const isLongRun = process.env.LONG_RUN !== undefined;

export const leftToLongRun = 'it runs only in `.ci/run --long`, or with LONG_RUN=1';
