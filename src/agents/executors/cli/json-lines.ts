import { parseJson } from '../../../base/parse-json.ts';
import type { OutputStream } from '../../../sandbox/processes/output/transport.ts';
import type { SupervisedCommand } from '../../../sandbox/processes/supervised.ts';

/** An event can contain a whole file or an image. A longer line arrives in pieces, which are not JSON. */
export const maxEventLength = 16 * 1024 * 1024;

/** Lets a CLI that prints one JSON object per line deliver each event whole. */
export const withJsonLines = (command: SupervisedCommand): SupervisedCommand => ({
  ...command,
  maxStdoutLineLength: maxEventLength,
});

/** Returns undefined if the line is not an event. */
export const parseJsonLine = (line: string, stream: OutputStream): unknown =>
  stream === 'stdout' && line.endsWith('}') ? parseJson(line) : undefined;
