/** Reads test counts from reports in JUnit's XML format, for a runner that prints none. */
import { closeSync, fstatSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { globInside } from '../../../base/files/glob.ts';
import { openRegularFile } from '../../../base/files/inside.ts';
import { ecosystems } from '../../../ecosystems/table.ts';
import type { Counted } from './test-count.ts';

/** The counts are attributes of the first element. The rest of a report has the tests' output, which can be huge. */
const headBytes = 16 * 1024;

/** Returns the counts of each report. A report of an earlier command, written before `sinceMs`, does not count. */
export function readTestReports(ecosystem: string, clone: string, sinceMs: number): readonly Counted[] {
  const globs = ecosystems.find(({ name }) => name === ecosystem)?.reportFiles ?? [];
  return globInside(clone, '', globs).flatMap((path) => toCounted(readHead(clone, path, sinceMs)) ?? []);
}

function readHead(clone: string, path: string, sinceMs: number): string {
  const fd = openRegularFile(join(clone, path), clone);
  if (fd === null) return '';
  try {
    if (fstatSync(fd).mtimeMs < sinceMs) return '';
    const head = Buffer.alloc(headBytes);
    return head.toString('utf8', 0, readSync(fd, head));
  } finally {
    closeSync(fd);
  }
}

function toCounted(xml: string): Counted | null {
  const element = /<testsuite(?:\s+\w+="[^"]*")+/.exec(xml)?.[0];
  if (element === undefined) return null;
  const count = (name: string): number => Number(new RegExp(`\\s${name}="(\\d+)"`).exec(element)?.[1] ?? 0);
  const [skipped, failed] = [count('skipped'), count('failures') + count('errors')];
  return { passed: count('tests') - skipped - failed, skipped, failed };
}
