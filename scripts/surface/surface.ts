import { basename } from 'node:path';
import { jsonOutputSchemas } from '../../src/cli/output/json-output.ts';
import { logLevels } from '../../src/daemon/log/log.ts';
import { configSchema } from '../../src/peer/home/config.ts';
import { locateHome } from '../../src/peer/home/home.ts';
import { environmentVariables } from '../docs/configuration.ts';
import { linesOfCommands } from './commands.ts';
import { linesOfHttp, linesOfMetrics, linesOfSocket } from './http.ts';
import { accepted, answered, toJsonSchema } from './json-schema.ts';
import { linesOfAgents, linesOfEvents, linesOfNotices } from './values.ts';

/** Everything that programs of other people can rely on, one fact a line, sorted. */
export async function surface(): Promise<readonly string[]> {
  const { folder, ...files } = locateHome({});
  const lines = [
    ...(await linesOfCommands()),
    ...Object.entries(jsonOutputSchemas).flatMap(([name, schema]) =>
      answered(`peer ${name} --json`, toJsonSchema(schema)),
    ),
    ...accepted('config.json', toJsonSchema(configSchema)),
    ...Object.keys(environmentVariables).flatMap((names) => names.split(', ').map((name) => `variable ${name}`)),
    ...logLevels.map((level) => `variable LOG_LEVEL = ${level}`),
    ...Object.values(files).map((path) => `state folder: ${basename(path)}`),
    ...linesOfHttp(),
    ...linesOfSocket(),
    ...linesOfMetrics(),
    ...linesOfEvents(),
    ...linesOfNotices(),
    ...linesOfAgents(),
  ];
  return [...new Set(lines)].toSorted();
}
