import { Command, Option } from 'commander';
import { createChoiceParser, parseSpecialties } from '../../src/peer/home/settings/flag-parsers.ts';
import { OtherVersions, Profiles } from '../../test/sim/result.ts';
import type { Context } from './context.ts';
import { mutants } from './mutants/catalogue.ts';
import { huntMutants } from './mutants/command.ts';
import { parsePc } from './placement/pc-option.ts';
import { Engines, type ExitCode, ExitCodes } from './report/violations.ts';
import { scaling } from './scaling.ts';
import { seeds } from './seeds.ts';
import { simulate } from './single.ts';
import { swarm } from './swarm.ts';
import { usageLine } from './usage.ts';
import { lengthIn, minutesRange, mutant, mutantList, sizes, wholeNumber } from './values.ts';

/** Parses the arguments, runs one command and returns its exit code. Errors other than usage errors are thrown. */
export async function runProgram(args: readonly string[], context: Omit<Context, 'exit'>): Promise<ExitCode> {
  let code: ExitCode = ExitCodes.fine;
  const exit = (given: ExitCode): void => {
    code = given;
  };
  try {
    await programOf({ ...context, exit }).parseAsync(args, { from: 'user' });
    return code;
  } catch (error) {
    const line = usageLine(error);
    if (line === null) throw error;
    if (line === '') return ExitCodes.fine;
    context.err(`simulate: ${line}`);
    return ExitCodes.usage;
  }
}

const peerCount = wholeNumber(0, 1_000);
const taskCount = wholeNumber(0, 1_000_000);
const seed = wholeNumber(0, 2 ** 32 - 1);
const profile = (fallback: (typeof Profiles)[number]): Option =>
  new Option('--profile <name>', `${Profiles.join(', ')}: how many faults occur`)
    .default(fallback)
    .argParser(createChoiceParser(Profiles));
const beside = (): Option =>
  new Option(
    '--beside <version>',
    `half of the peers have another version: ${OtherVersions[0]}, or a later one that knows more`,
  ).argParser(createChoiceParser(OtherVersions));
const minutes = (usually: string): Option =>
  new Option('--minutes <n>', `virtual minutes of tasks and faults (${usually})`).argParser(lengthIn('minutes'));

function programOf(context: Context): Command {
  const program = new Command('simulate')
    .description(
      'Runs the real core of many peers in one process, with a virtual network, disk and clock, from one seed.',
    )
    .option('--peers <n>', 'peers of the mesh; 0 = chosen by the seed', peerCount, 10)
    .option('--tasks <n>', 'tasks that people submit; 0 = chosen by the seed', taskCount, 40)
    .option('--seed <n>', 'the same seed gives the same run', seed, 42)
    .addOption(profile('rough'))
    .addOption(minutes('30, or more if the tasks need it').conflicts('hours'))
    .addOption(new Option('--hours <n>', 'the same in hours').argParser(lengthIn('hours')))
    .option('--specialties <list>', 'given to the peers in turn, such as backend,testing', parseSpecialties)
    .addOption(
      new Option(
        '--pc <pc>',
        'one of your own PCs, such as tower:backend:capacity=2,speed=2 or laptop:frontend:unfit; repeat it for each PC. ' +
          'There are then no faults and all tasks arrive at once, unless you give --profile or --minutes',
      )
        .argParser(parsePc)
        .conflicts(['peers', 'specialties'])
        .implies({ profile: 'calm' }),
    )
    .option('--task-minutes <range>', 'how long a task takes at speed 1, such as 10 or 5-30', minutesRange)
    .addOption(
      new Option(
        '--engine <name>',
        'core: virtual time; libp2p: up to 20 real peers over TCP in real time, with only stops and cuts as faults',
      )
        .default('core')
        .argParser(createChoiceParser(Engines)),
    )
    .addOption(new Option('--mutant <id>', 'run with this deliberate mistake, see `mutants --help`').argParser(mutant))
    .addOption(beside())
    .option('--timeline <file>', 'write a picture of the run, to open in a browser')
    .option('--json', 'one JSON document instead of the report')
    .action((flags) => simulate(flags, context));
  program
    .command('swarm')
    .description('Runs many seeds in parallel and sums up the results.')
    .option('--seeds <n>', 'number of seeds', wholeNumber(1, 100_000_000), 500)
    .option('--first-seed <n>', 'the first seed', seed, 1)
    .option('--workers <n>', 'threads (as many as the machine has cores)', wholeNumber(1, 1_000))
    .option('--peers <n>', 'peers of each mesh; 0 = chosen by the seed', peerCount, 0)
    .option('--tasks <n>', 'tasks of each run; 0 = chosen by the seed', taskCount, 0)
    .addOption(profile('hostile'))
    .addOption(minutes('30'))
    .addOption(beside())
    .option('--json', 'one JSON document instead of the summary')
    .action((flags) => swarm(flags, context));
  program
    .command('scaling')
    .description('Compares the load per peer in calm meshes of several sizes.')
    .option('--sizes <list>', 'numbers of peers', sizes, [50, 100, 200])
    .option('--tasks-per-peer <n>', 'tasks for each peer', wholeNumber(1, 1_000), 2)
    .option('--tasks <n>', 'instead: tasks of each mesh, whatever its size', wholeNumber(1, 100_000))
    .option('--seed <n>', 'the seed of every run', seed, 42)
    .addOption(minutes('10'))
    .option('--json', 'one JSON document instead of the table')
    .action((flags) => scaling(flags, context));
  program
    .command('seeds')
    .description('Measures how many seeds one core runs per minute: 5 peers, 10 tasks, 30 hostile minutes.')
    .option('--seeds <n>', 'number of seeds', wholeNumber(1, 100_000), 30)
    .option('--json', 'one JSON document instead of a line')
    .action((flags) => seeds(flags, context));
  program
    .command('mutants')
    .description('Checks that the oracles catch each of these deliberate mistakes in the protocol.')
    .option('--only <ids>', 'only these mutants, such as value-dropped,late-grant', mutantList)
    .option('--seeds <n>', 'try each on this many seeds', wholeNumber(1, 100_000), 2_000)
    .option('--workers <n>', 'threads (as many as the machine has cores)', wholeNumber(1, 1_000))
    .addOption(profile('hostile'))
    .option('--json', 'one JSON document instead of the table')
    .addHelpText('after', () => mutantsHelp())
    .action((flags) => huntMutants(flags, context));
  for (const command of [program, ...program.commands]) shape(command, context);
  return program.enablePositionalOptions().addHelpText('after', examples);
}

/** Settings of every command. commander passes them on only to commands created later. */
function shape(command: Command, context: Context): void {
  command
    .exitOverride()
    .allowExcessArguments(false)
    .configureOutput({
      writeOut: (text) => context.out(text.trimEnd()),
      writeErr: () => {},
      getOutHelpWidth: () => 80,
    });
}

const examples = `
Examples:
  npm run simulate -- --peers 50 --tasks 200 --seed 42 --profile hostile
  npm run simulate -- --peers 5 --specialties backend,frontend --timeline run.html
  npm run simulate -- --pc tower:backend:capacity=2,speed=2 --pc laptop:frontend
  npm run simulate:swarm -- --seeds 500 --profile hostile
  npm run simulate:swarm -- --beside ${OtherVersions[0]}
  npm run simulate:mutants
  npm run simulate:scaling
  npm run simulate:seeds

Exit codes: 0 no violations, 1 a safety violation, 2 wrong usage, 4 some tasks never ended.`;

const mutantsHelp = (): string => `
Examples:
  npm run simulate:mutants
  npm run simulate:mutants -- --only acks-by-message,value-dropped --seeds 100
  npm run simulate -- --seed 1 --profile hostile --peers 0 --tasks 0 --mutant value-dropped

Mutants:
${mutants.map(({ id, mistake }) => `  ${id.padEnd(25)} ${mistake}`).join('\n')}

Exit codes: 0 all caught, 1 some not caught, 2 wrong usage.`;
