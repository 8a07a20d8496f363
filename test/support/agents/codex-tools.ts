import type { ToolSpelling } from '../../contracts/model-executor.ts';
import { uses } from '../messages-api/script.ts';

const bash = (command: string) => uses('exec_command', { cmd: command, yield_time_ms: 30_000 });

/** Codex does everything with its shell. */
export const codexTools: ToolSpelling = {
  bash,
  write: (_, name, content) => bash(`printf %s '${Buffer.from(content).toString('base64')}' | base64 -d > ${name}`),
};
