import type { Step } from './syntax.ts';

const programs = new Map([
  ['pre-commit/action', 'pre-commit'],
  ['j178/prek-action', 'prek'],
]);

/** These actions only install a program and run it, so a script can do the same. Any other step stays as it is. */
export function withoutHookAction(step: Step): Step {
  const { uses = '', ...rest } = step;
  const program = programs.get(uses.toLowerCase().replaceAll(/^https:\/\/[^/]+\/|@.*/g, ''));
  if (program === undefined) return step;
  const args = String(step.with['extra-args'] ?? step.with.extra_args ?? '--all-files').trim();
  const install = `which ${program} > /dev/null || python -m pip install ${program}`;
  return {
    ...rest,
    run:
      String(step.with['install-only']) === 'true'
        ? install
        : `${install}\n${program} run --show-diff-on-failure ${args}`,
    // A job's defaults do not apply to an action.
    shell: 'bash',
    'working-directory': String(step.with['working-directory'] ?? '.'),
  };
}
