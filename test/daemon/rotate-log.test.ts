import {
  appendFileSync,
  closeSync,
  ftruncateSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { maxLogBytes, rotateIfTooLarge, startLogRotation } from '../../src/daemon/log/rotate-log.ts';
import { stderrWriter } from '../../src/daemon/log/stderr-writer.ts';

let folder = '';
let log = '';
let fd = 0;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'log-'));
  log = join(folder, 'peer.log');
  fd = openSync(log, 'a');
});
afterEach(() => {
  closeSync(fd);
  rmSync(folder, { recursive: true });
});

it('the log of a peer in the background never takes more than two full files', () => {
  const [most, line] = [500, 'day 0 '.repeat(10)];
  for (let day = 0; day < 100; day += 1) {
    writeSync(fd, line.replaceAll('0', String(day % 10)));
    const bytes = readdirSync(folder).reduce((sum, name) => sum + statSync(join(folder, name)).size, 0);
    // A file is full once it is larger than the limit, which is noticed after the line.
    expect(bytes).toBeLessThanOrEqual(2 * (most + line.length));
    rotateIfTooLarge(log, fd, most);
  }
  writeSync(fd, 'now');
  expect(readFileSync(log, 'utf8')).toMatch(/^day 9 .*day 9 now$/);
  expect(readFileSync(`${log}.1`, 'utf8')).toMatch(/^day 0 .*day 8 $/);
});

it('another file is left alone', () => {
  const other = join(folder, 'other');
  appendFileSync(other, 'x'.repeat(1_000));
  rotateIfTooLarge(other, fd, 500);
  expect(readFileSync(other, 'utf8')).toHaveLength(1_000);
  rotateIfTooLarge(join(folder, 'none'), fd, 500);
});

it('the log that launchd keeps of the service is cut too', () => {
  ftruncateSync(fd, maxLogBytes + 1);
  const written = vi.spyOn(stderrWriter(), 'fd', 'get').mockReturnValue(fd);
  vi.useFakeTimers();
  const end = startLogRotation(join(folder, 'unused.log'), log);
  vi.advanceTimersToNextTimer();
  end();
  vi.useRealTimers();
  written.mockRestore();
  expect([statSync(log).size, statSync(`${log}.1`).size]).toEqual([0, maxLogBytes + 1]);
});
