import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { beforeAll } from 'vitest';

const root = fileURLToPath(new URL('../../..', import.meta.url));

export interface ReadableCheckout {
  readonly node: string;
  readonly cli: string;
  readonly root: string;
}

/**
 * Node, the built program and the files that `more` names, in a place that every user may read. Root's tests run them as
 * another user, and root's own checkout is often below a folder of mode 700.
 */
export function useReadableCheckout(more: readonly string[] = []): ReadableCheckout {
  const checkout = { node: process.execPath, cli: join(root, 'dist', 'cli.js'), root };
  if (process.getuid?.() !== 0) return checkout;
  beforeAll(() => {
    const copy = mkdtempSync(join(tmpdir(), 'checkout-'));
    Object.assign(checkout, { node: join(copy, 'node'), cli: join(copy, 'dist', 'cli.js'), root: copy });
    cpSync(process.execPath, checkout.node);
    for (const path of ['package.json', 'dist', ...bundledPackages(), ...more])
      cpSync(join(root, path), join(copy, path), { recursive: true });
    execFileSync('chmod', ['-R', 'a+rX', copy]);
    return () => rmSync(copy, { recursive: true });
  });
  return checkout;
}

function bundledPackages(): readonly string[] {
  const lock: { packages: Record<string, { inBundle?: boolean }> } = JSON.parse(
    readFileSync(join(root, 'package-lock.json'), 'utf8'),
  );
  return Object.entries(lock.packages).flatMap(([path, { inBundle }]) => (inBundle ? [path] : []));
}
