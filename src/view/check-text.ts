import type { CheckReason, CheckResult } from '../protocol/checks.ts';

const resultTexts: Readonly<Record<string, string>> = {
  failed: 'fails',
  removed: 'the change takes part of it away',
  'not-comparable': 'fails without the change too, and cannot be compared',
  'fails-on-base': 'fails without the change too',
  'not-run': 'not run',
  'no-tests': 'ran no test',
  passed: 'passes',
  'ci-only': 'only CI can run it',
  untouched: 'not run, because the change does not touch it',
} satisfies Record<CheckResult, string>;

const reasonTexts: Readonly<Record<string, string>> = {
  'blocked-host': 'the sandbox blocks a host',
  'local-service': 'the sandbox hides a service',
  'hidden-path': 'the sandbox hides a file',
  'missing-program': 'a program is missing',
  'missing-version': 'a version is missing',
  'no-route': 'the sandbox has no route to an address',
  'ci-service': 'CI provides a service',
  'ci-variable': 'CI provides a variable',
  'ci-step': 'CI runs another step first',
  'fails-on-base': 'it does not work without the change either',
  'no-sandbox': 'steps of a workflow need a sandbox',
  secret: 'it needs a secret',
  sudo: 'it needs sudo',
  expression: 'it needs a value that only CI knows',
  action: 'it is an action',
  publishes: 'it publishes',
  'other-system': 'it needs another system or version',
  unreadable: 'the workflow cannot be read',
} satisfies Record<CheckReason, string>;

/** Says how a check ended, in the same words wherever it is shown. */
export function checkResultText(result: string, reason: string | null): string {
  const text = resultTexts[result] ?? 'only a later version of issue-mesh knows the result';
  const reasonText = reasonTexts[reason ?? ''];
  return reasonText === undefined ? text : `${text}: ${reasonText}`;
}
