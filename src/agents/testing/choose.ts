import { realpath } from 'node:fs/promises';
import { given, isHere } from '../../project/setup/given.ts';
import { detectVerify } from '../../project/verify/detect.ts';
import type { Chosen } from '../../project/verify/run.ts';
import type { Task } from '../../protocol/record.ts';
import { PcTrouble } from '../../sandbox/pc-trouble.ts';
import { cannotTest } from '../ending.ts';
import { settingFor } from '../intake/repository.ts';

/** A person's settings for all tasks on this PC. */
export interface VerifySettings {
  /** The test command by repository: `owner/name`, URL or path. False: run none. */
  readonly commands: Readonly<Record<string, string | false>>;
  /** How many times the agent is told to fix its work. */
  readonly maxFixes: number;
}

export const defaultVerify: VerifySettings = { commands: {}, maxFixes: 2 };

/** @throws PcTrouble if this PC lacks a program for the tests that are known before the agent starts. */
export async function requireTests(task: Task, settings: VerifySettings, where: Where): Promise<void> {
  const chosen = await chooseVerify(task, settings, where);
  if (chosen.type === 'none' && chosen.lacks !== undefined)
    throw new PcTrouble(cannotTest(chosen.lacks), `this PC lacks a program that \`${chosen.lacks}\` needs`);
}

/** The clone, and the task's folder in it. */
export interface Where {
  readonly clone: string;
  readonly cwd: string;
}

/** The task's own command, else the one in the settings, else the one found in the repository. */
export async function chooseVerify(task: Task, { commands }: VerifySettings, { clone, cwd }: Where): Promise<Chosen> {
  const { verify, repository } = task.body;
  const set = verify ?? settingFor(repository, commands);
  if (set === false) return { type: 'none', reason: 'it is switched off for this repository' };
  const found = set === null ? await detectVerify(await realpath(clone), await realpath(cwd)) : given(set, cwd);
  if (found === null)
    return { type: 'none', reason: 'no test command was given, and none was found in the repository' };
  const { name, program } = found;
  if (program === null || (await isHere(program, found))) return { type: 'command', ...found };
  const reason = `\`${name}\` needs \`${program}\`, which is not on the PC that did the work`;
  return { type: 'none', reason, lacks: name };
}
