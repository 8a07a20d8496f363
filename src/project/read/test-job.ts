/** Finds the jobs of CI that test a project. */
import type { TestSuite } from '../../ecosystems/ecosystem.ts';
import { make } from '../../ecosystems/languages/make.ts';
import type { ScriptCommand } from '../../ecosystems/script.ts';
import { isInFolder } from '../../ecosystems/tree.ts';
import type { TestRun, Variables } from '../pipeline.ts';
import { findServiceKind, namesService } from '../service-kinds.ts';
import { canRun, isFileTestJob, type RoledJob, type RoledStep } from './ci-jobs.ts';
import { coversCommand, ecosystemOf, findRole } from './commands/commands.ts';

/** What is to be tested. Without a command, it is a project that has none. */
export interface Subject {
  readonly ecosystem: string;
  readonly folder: string;
  readonly command?: TestSuite;
  /** Set if it has no other tests. Otherwise browser tests never stand in for its own. */
  readonly allowsBrowser?: boolean;
}

/** A step that tests a subject, in its job. */
export interface TestStep {
  readonly job: RoledJob;
  readonly step: RoledStep;
  readonly command: ScriptCommand;
  /** Whether that command is the subject's own. */
  readonly isOwn: boolean;
}

const needsBrowser = ({ group, steps }: RoledJob, { text }: ScriptCommand): boolean =>
  /playwright|cypress|browser(?!s[= ])|(?<! test )test:system/i.test(`${group} ${text}`) ||
  (steps.some(({ script }) => script.includes('playwright install')) && text.includes('e2e'));

function mayTest(command: ScriptCommand, { ecosystem, folder }: Subject): boolean {
  const isRelated = isInFolder(`${folder}/`, command.folder) || isInFolder(command.folder, folder);
  return isRelated && (ecosystem === make.name || [undefined, ecosystem].includes(ecosystemOf(command)));
}

export function listTestSteps(jobs: readonly RoledJob[], subject: Subject): readonly TestStep[] {
  const own = subject.command;
  return jobs.flatMap((job) =>
    job.steps.flatMap((step) => {
      const isBrowserTest = ({ text }: ScriptCommand): boolean => step.browserTests?.includes(text) === true;
      const counts = (command: ScriptCommand): boolean =>
        isBrowserTest(command)
          ? subject.allowsBrowser || (own !== undefined && coversCommand(command, own))
          : (subject.allowsBrowser && step.usesBrowser) || !needsBrowser(job, command);
      const commands = (step.role === 'test' ? step.commands : [])
        .filter(
          (command) =>
            isBrowserTest(command) || findRole(command) === 'test' || (job.isGuess && findRole(command) !== 'shell'),
        )
        .filter((command) => isFileTestJob(job) || (mayTest(command, subject) && counts(command)));
      const ownCommand = commands.find((command) => own !== undefined && coversCommand(command, own));
      const command = ownCommand ?? commands.at(-1);
      return command === undefined ? [] : [{ job, step, command, isOwn: ownCommand !== undefined }];
    }),
  );
}

/** Chooses the job whose environment the subject's own command gets. Of equals, it takes the first. */
export function findTestStep(jobs: readonly RoledJob[], subject: Subject): TestStep | undefined {
  const rankOf = (one: TestStep): string => {
    const { job, command, isOwn } = one;
    const canServe = job.services.some(findServiceKind) && job.services.every(({ image }) => image !== '');
    const usesService = Object.values(variablesOf(one)).some((value) => namesService(value, job.services));
    const serviceRank = job.services.length === 0 ? 1 : canServe ? 2 + Number(usesService) : 0;
    return [!job.isGuess, isOwn, command.folder === subject.folder, serviceRank].map(Number).join('');
  };
  const fileJobs = jobs.filter(isFileTestJob);
  // A guess in another folder says too little to give the subject its job's steps and services.
  const candidates = listTestSteps(fileJobs.length > 0 ? fileJobs : jobs, subject).filter(
    ({ job, command }) => !job.isGuess || isFileTestJob(job) || isInFolder(`${command.folder}/`, subject.folder),
  );
  return candidates.toSorted((a, b) => rankOf(b).localeCompare(rankOf(a)))[0];
}

/** The variables that the step's own script sets for its tests, as far as they are plain text. */
export function inlineVariablesOf({ step, command }: Pick<TestStep, 'step' | 'command'>): Variables {
  const exports = step.commands.filter(({ start, words }) => start < command.start && words[0] === 'export');
  const texts = [...exports.flatMap(({ words }) => words.slice(1)), ...command.assignments];
  return Object.fromEntries(texts.flatMap((text) => (/^\w+=[^$`]*$/.test(text) ? [text.split(/=(.*)/s, 2)] : [])));
}

export const variablesOf = (one: TestStep): Variables => ({
  ...one.job.env,
  ...one.step.env,
  ...inlineVariablesOf(one),
});

/**
 * CI may split its tests by a variable. Returns what sets the chosen job apart from the others that run the same tests
 * with the same services. The project's whole command gets none of that.
 */
export function findDifferences(chosen: TestStep, all: readonly TestStep[]) {
  const { job, step, command } = chosen;
  const siblings = all.filter(
    (other) =>
      other.job !== job &&
      other.command.words.join() === command.words.join() &&
      JSON.stringify(other.job.services) === JSON.stringify(job.services),
  );
  const names = Object.entries(variablesOf(chosen))
    .filter(([, value]) => !namesService(value, job.services))
    .filter(([name, value]) => siblings.some((other) => (variablesOf(other)[name] ?? value) !== value))
    .map(([name]) => name);
  const steps = job.steps
    .slice(0, job.steps.indexOf(step))
    .filter(({ script }) => script.includes('GITHUB_ENV'))
    .filter(({ script }) => siblings.some((other) => !other.job.steps.some((one) => one.script === script)));
  return { names, steps };
}

const mustPass = (step: RoledStep): boolean => canRun(step) && !step.mayFail;

/** Returns each job's steps among `testSteps`, as CI has written them. */
export const toTestRuns = (testSteps: readonly TestStep[]): readonly TestRun[] =>
  [...Map.groupBy(testSteps, ({ job }) => job)].flatMap(([job, all]) => {
    const steps = all.map(({ step }) => step);
    const stepIds = job.obstacle ? [] : steps.filter(mustPass).map(({ id }) => id);
    const obstacle = job.obstacle ?? (stepIds.length > 0 ? null : (steps[0]?.leftOut ?? null));
    return stepIds.length === 0 && obstacle === null ? [] : [{ jobId: job.id, stepIds, obstacle }];
  });

/** A secret with such a name stands for a service that CI has elsewhere. */
const addressPattern = /DATABASE|DB_|_DB|DSN|POSTGRES|MYSQL|MONGO|REDIS/;

/** Returns the jobs that have a service, each with all that prepares and runs its tests. */
export const toServiceRuns = (testSteps: readonly TestStep[]): readonly TestRun[] =>
  [...Map.groupBy(testSteps, ({ job }) => job)].flatMap(([job, all]): readonly TestRun[] => {
    const tests = all.map(({ step }) => step);
    const missingEnv = tests.flatMap((step) => step.missingEnv);
    const address = missingEnv.find((name) => addressPattern.test(name));
    if (job.services.length === 0 && address === undefined) return [];
    const earlier = job.steps.slice(0, job.steps.findLastIndex((step) => tests.includes(step)) + 1);
    const lacksWrittenEnv = earlier.some((step) => !canRun(step) && step.script.includes('GITHUB_ENV'));
    const variable = address ?? missingEnv[0] ?? (lacksWrittenEnv ? 'GITHUB_ENV' : undefined);
    const steps = earlier.filter(
      (step) => tests.includes(step) || step.role === 'prepare' || (job.isGuess && step.role === 'check'),
    );
    const obstacle =
      job.obstacle ??
      tests.find((step) => !canRun(step))?.leftOut ??
      (variable === undefined ? null : { code: 'ci-variable', subject: variable });
    return [{ jobId: job.id, stepIds: obstacle ? [] : steps.filter(mustPass).map(({ id }) => id), obstacle }];
  });
