import { expect, it } from 'vitest';
import { formatMetrics } from '../../../src/peer/control/metrics.ts';
import { assign, initialState } from '../../../src/protocol/state.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import { beta, FakeService, makeView } from './fake-service.ts';

const service = new FakeService(
  makeView('one', { state: assign(initialState, beta, wallMs(1)) }),
  makeView('two', { stalled: { type: 'unreachable', unreachable: 2, electors: 3 } }),
);
const text = formatMetrics(service, new Date(90_000));
const lines = text.trimEnd().split('\n');

it('the metrics include peers, tasks, attempts, cost, uptime and traffic', () => {
  expect(lines).toEqual(
    expect.arrayContaining([
      'issue_mesh_peers{connected="true"} 1',
      'issue_mesh_peers{connected="false"} 1',
      'issue_mesh_tasks{state="open"} 1',
      'issue_mesh_tasks{state="assigned"} 1',
      'issue_mesh_tasks{state="done"} 0',
      'issue_mesh_tasks_waiting 1',
      'issue_mesh_attempts_running 0',
      'issue_mesh_attempts_capacity 1',
      'issue_mesh_agent_available{agent="command"} 1',
      'issue_mesh_cost_today_dollars 1.5',
      'issue_mesh_uptime_seconds 90',
      'issue_mesh_network_sent_bytes_total 1',
      'issue_mesh_network_received_bytes_total 2',
    ]),
  );
});

it("the metrics follow Prometheus' format and naming conventions", () => {
  const metrics = text.split(/^(?=# HELP )/m);
  const names = metrics.map((metric) => {
    const [, name = '', type = ''] = /^# HELP (\w+) \S.*\.\n# TYPE \1 (gauge|counter)\n/.exec(metric) ?? [];
    const samples = metric.trimEnd().split('\n').slice(2);
    for (const sample of samples) {
      expect(sample).toMatch(new RegExp(`^${name}(?:\\{(?:[a-z]+="(?:[^"\\\\\\n]|\\\\.)*",?)+\\})? \\d+(?:\\.\\d+)?$`));
    }
    expect(samples).not.toEqual([]);
    expect(name).toMatch(/^(?:issue_mesh|process)(?:_[a-z]+)+$/);
    expect(name.endsWith('_total'), name).toBe(type === 'counter');
    return name;
  });
  expect(new Set(names).size).toBe(names.length);
});

it('the metrics escape special characters in the name of a PC', () => {
  const odd = Object.assign(new FakeService(), { name: 'a"b\\c\nd' });
  expect(formatMetrics(odd, new Date())).toContain('name="a\\"b\\\\c\\nd"');
});
