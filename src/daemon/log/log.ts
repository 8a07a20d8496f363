import pino from 'pino';
import { prettyFactory } from 'pino-pretty';
import { hasColours } from '../../base/console-text.ts';
import { usageError } from '../../base/exit.ts';
import type { Log } from '../../peer/driver.ts';
import type { LogFormat } from '../../peer/home/choices.ts';
import { formatLogLine } from './log-line.ts';

export const logLevels = ['debug', 'info', 'warn', 'error', 'silent'] as const;
type Level = (typeof logLevels)[number];

/**
 * Parses LOG_LEVEL. Defaults to `info`.
 * @throws CliError for an unknown level.
 */
export function parseLogLevel(text: string | undefined): Level {
  const level = logLevels.find((candidate) => candidate === (text || 'info').toLowerCase());
  if (level === undefined) throw usageError(`LOG_LEVEL is not a level: set it to ${logLevels.join(', ')}, or unset it`);
  return level;
}

/** Creates a logger that writes one line per event, as JSON or as text. */
export function createLog(format: LogFormat, level: Level, write: (text: string) => void): Log {
  const isJson = format === 'json';
  const options = {
    level,
    base: null,
    timestamp: pino.stdTimeFunctions.isoTime,
    formatters: { level: (label: string) => ({ level: label }) },
  };
  const logger = pino(options, { write: isJson ? write : createPrettyWriter(write) });
  return (lineLevel, event, { type: _redundantType, ...facts }) =>
    logger[lineLevel](isJson ? { ...facts, event } : { event, facts });
}

function createPrettyWriter(write: (text: string) => void): (line: string) => void {
  const format = prettyFactory({
    colorize: hasColours(process.stderr),
    // Include the date unless the output is a terminal: a log file may be read days later.
    translateTime: process.stderr.isTTY ? 'SYS:HH:MM:ss' : 'SYS:yyyy-mm-dd HH:MM:ss',
    hideObject: true,
    messageFormat: ({ event, facts }) => formatLogLine(String(event), Object(facts)),
  });
  return (line) => write(format(line));
}
