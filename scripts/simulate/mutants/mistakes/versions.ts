import type { Mutant } from '../mutant.ts';

/** Mistakes that show only in a mesh with several versions. */
export const versionMutants: readonly Mutant[] = [
  {
    id: 'newer-value-lost',
    mistake: 'New values: a peer passes on what it takes a newer value for, and not the value',
    breaks: ['I2'],
    beside: 'later',
    edits: [
      {
        file: 'src/protocol/values/newer.ts',
        find: '({ ...placeholder, [originalValueKey]: value })',
        replace: '({ ...placeholder })',
      },
    ],
  },
];
