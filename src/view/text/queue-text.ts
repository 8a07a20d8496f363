import { pluralize } from '../../base/console-text.ts';

interface Queue {
  readonly repository: string;
  readonly waiting: number;
  readonly maxOpen: number;
}

/** As in `3 issues waiting for a free slot`. */
export const formatWaitingCount = (count: number): string => `${pluralize(count, 'issue')} waiting for a free slot`;

export const describeQueue = ({ repository, waiting, maxOpen }: Queue): string =>
  `${repository}: ${formatWaitingCount(waiting)} (--max-open ${maxOpen})`;
