import { mkdir } from 'node:fs/promises';
import { createForgeFor } from '../../agents/forge/select.ts';
import { projectSettingsFor } from '../../agents/testing/settings-for.ts';
import { placed } from '../../agents/testing/setup-text.ts';
import { printable } from '../../base/console-text.ts';
import { usageError } from '../../base/exit.ts';
import { oneLine } from '../../base/lines.ts';
import { bad, type Check, good, warning } from '../../daemon/checks/finding.ts';
import { configFor } from '../../daemon/config.ts';
import { defaultIdleMs, defaultWallMs, repositoryOf } from '../../daemon/requests/draft.ts';
import { type StartFlags, startOptions } from '../../daemon/start-options.ts';
import { removeIfEmpty, runningFolder } from '../../git/workspace/running-folder.ts';
import { locateHome } from '../../peer/home/home.ts';
import { noTestsCode } from '../../project/checkout.ts';
import { rehearse } from '../../project/rehearsal.ts';
import type { ShellEvent } from '../../project/shell/shell.ts';
import { repositoryText } from '../../protocol/record.ts';
import { inWords } from '../../sandbox/limits/limited.ts';
import { openSandboxes } from '../../sandbox/open-sandboxes.ts';
import { noSandboxes } from '../../sandbox/sandbox.ts';
import { sharing } from '../../sandbox/sharing.ts';
import type { Context } from '../context.ts';
import { conclusionsOf } from './checks.ts';

const limits = { wallMs: defaultWallMs, idleMs: defaultIdleMs };
/** How much of a failed command's output is shown, and how often a terminal hears of one that runs. */
const shownLines = 20;
const progressEveryMs = 10_000;

/** Runs `peer doctor --repo`. Progress and the output of failed commands go to standard error. */
export async function rehearseRepository(context: Context, repo: string, flags: StartFlags) {
  const { env, err } = context;
  const home = locateHome(env);
  const options = startOptions(flags, await configFor(env, home), null);
  const repository = await repositoryOf(context, { repo }, {});
  const opened = await openSandboxes({ mode: options.sandbox, peerHome: home.folder, allowHosts: options.allowHosts });
  if (opened.type === 'none' && options.sandbox === 'require') throw usageError(`no sandbox: ${opened.reason}`);
  const forge = createForgeFor(env)(repository);
  if ('noAccess' in forge) throw usageError('no login for GitHub: set GITHUB_TOKEN, or run `gh auth login`');

  const isConfined = opened.type === 'sandbox';
  const checks: Check[] = [
    { name: 'sandbox', ...(isConfined ? good(opened.sandboxes.name ?? '') : warning(opened.reason)) },
  ];
  const sandboxes = await sharing(isConfined ? opened.sandboxes : noSandboxes, options, env);
  const sandbox = sandboxes.open((detail) => err(`  ${printable(detail)}`));
  await mkdir(home.scratch, { recursive: true, mode: 0o700 });
  const scratch = sandbox.isInPlace ? await runningFolder(home.folder, 'rehearsals', home.scratch) : home.scratch;
  const stop = new AbortController();
  const onSignal = (): void => stop.abort(usageError('the rehearsal was stopped'));
  process.once('SIGINT', onSignal).once('SIGTERM', onSignal);
  try {
    err(`cloning ${printable(repositoryText(repository))} …`);
    const rehearsal = await rehearse({
      repository,
      remote: await forge.remote(),
      settings: projectSettingsFor(repository, options),
      sandbox,
      scratch,
      limits,
      signal: stop.signal,
      onCloned: (branch, tookMs) =>
        checks.push({ name: 'clone', ...good(`${printable(branch)} (${inWords(tookMs)})`) }),
      onEvent: reporter(context, checks),
    });
    const conclusions = conclusionsOf(rehearsal, repositoryText(repository));
    return { checks: [...checks, ...conclusions.checks], settings: conclusions.settings, config: home.config };
  } finally {
    process.off('SIGINT', onSignal).off('SIGTERM', onSignal);
    await sandbox.close();
    if (sandbox.isInPlace) await removeIfEmpty(scratch);
  }
}

/** Shows progress, and adds a check for each command. */
function reporter({ err, isTerminal }: Context, checks: Check[]): (event: ShellEvent) => void {
  let shownAt = 0;
  return (event) => {
    const name = printable(placed(event.command.name, event.command.folder));
    if (event.type === 'output') {
      if (!isTerminal || event.line.trim() === '' || performance.now() - shownAt < progressEveryMs) return;
      err(`  ${oneLine(event.line, 100)}`);
    } else if (event.type === 'started') {
      err(`${name} …`);
    } else {
      const { stage, failure, tookMs } = event;
      const took = `(${inWords(tookMs)})`;
      const isEmpty = stage === 'test' && failure?.code === noTestsCode;
      if (failure === null || isEmpty) checks.push({ name: stage, ...good(`${name} ${took}`) });
      else if (stage === 'install') checks.push({ name: stage, ...warning(`${name} ${failure.how} ${took}`) });
      else checks.push({ name: stage, ...bad(`${name} ${failure.how} ${took}`) });
      if (failure?.tail && !isEmpty)
        err(
          failure.tail
            .split('\n')
            .slice(-shownLines)
            .map((line) => `  ${line}`)
            .join('\n'),
        );
    }
    shownAt = performance.now();
  };
}
