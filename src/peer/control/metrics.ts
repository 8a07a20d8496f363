import { TaskStates } from '../../view/task-json.ts';
import type { PeerService } from '../service.ts';
import { nodeJson, peersJson } from './status-json.ts';

interface Sample {
  readonly labels?: Readonly<Record<string, string>>;
  readonly value: number;
}

interface Metric {
  readonly name: string;
  readonly type: 'gauge' | 'counter';
  readonly help: string;
  readonly samples: readonly Sample[];
}

export const metricsContentType = 'text/plain; version=0.0.4; charset=utf-8';

/**
 * Formats the response of `GET /metrics` in the Prometheus text format. Each PC reports only its own values, so that
 * sums across PCs are correct.
 */
export const formatMetrics = (service: PeerService, now: Date): string =>
  collectMetrics(service, now).map(formatMetric).join('');

export function collectMetrics(service: PeerService, now: Date): readonly Metric[] {
  const { advert, traffic, name, mesh } = nodeJson(service);
  const { peers, spend, problems } = peersJson(service);
  const tasks = service.view().tasks();
  const startedAtSeconds = service.startedAt.getTime() / 1_000;
  const connectedCount = peers.filter((peer) => peer.connected).length;
  const infoLabels = { peer: service.self, name, mesh, version: advert?.version ?? '' };
  return [
    gauge('issue_mesh_info', 'This peer; always 1.', [{ labels: infoLabels, value: 1 }]),
    gauge('process_start_time_seconds', 'When the peer started, in seconds since the Unix epoch.', startedAtSeconds),
    gauge('issue_mesh_uptime_seconds', 'Seconds since the peer started.', now.getTime() / 1_000 - startedAtSeconds),
    gauge('issue_mesh_peers', 'Peers that this one knows, itself included, by whether they are connected.', [
      { labels: { connected: 'true' }, value: connectedCount },
      { labels: { connected: 'false' }, value: peers.length - connectedCount },
    ]),
    gauge(
      'issue_mesh_tasks',
      'Tasks that this peer knows, by state. Those that ended more than 30 days ago are not counted.',
      TaskStates.map((state) => ({
        labels: { state },
        value: tasks.filter((task) => task.state.phase.name === state).length,
      })),
    ),
    gauge(
      'issue_mesh_tasks_waiting',
      'Open tasks that no PC takes, or whose electors cannot be reached.',
      tasks.filter(({ stalled }) => stalled !== null).length,
    ),
    gauge('issue_mesh_attempts_running', 'Attempts that run on this PC.', advert?.running ?? 0),
    gauge(
      'issue_mesh_attempts_capacity',
      'How many attempts may run on this PC at the same time.',
      advert?.capacity ?? 0,
    ),
    gauge(
      'issue_mesh_available',
      'Whether this PC takes work: 0 while it is paused or has reached a limit.',
      advert !== null && advert.unavailable === null ? 1 : 0,
    ),
    gauge(
      'issue_mesh_agent_available',
      'Whether each agent of this PC may take work: 0 until its usage limit ends.',
      (advert?.agents ?? []).map(({ name: agent, until }) => ({ labels: { agent }, value: until === null ? 1 : 0 })),
    ),
    gauge(
      'issue_mesh_cost_today_dollars',
      'What agents have cost on this PC today (UTC), in US dollars.',
      spend.hereUsd,
    ),
    gauge('issue_mesh_problems', 'Problems that a person has to fix: `peer status` shows them.', problems.length),
    counter('issue_mesh_network_sent_bytes_total', 'Bytes sent to other peers.', traffic.sentBytes),
    counter('issue_mesh_network_received_bytes_total', 'Bytes received from other peers.', traffic.receivedBytes),
  ];
}

const metricFactory =
  (type: Metric['type']) =>
  (name: string, help: string, value: number | readonly Sample[]): Metric => ({
    name,
    type,
    help,
    samples: typeof value === 'number' ? [{ value }] : value,
  });
const gauge = metricFactory('gauge');
const counter = metricFactory('counter');

const formatMetric = ({ name, type, help, samples }: Metric): string =>
  [
    `# HELP ${name} ${help}`,
    `# TYPE ${name} ${type}`,
    ...samples.map((sample) => name + formatSample(sample)),
    '',
  ].join('\n');

function formatSample({ labels = {}, value }: Sample): string {
  const pairs = Object.entries(labels).map(([label, text]) => `${label}="${escapeLabelValue(text)}"`);
  return `${pairs.length === 0 ? '' : `{${pairs.join(',')}}`} ${value}`;
}

const escapeLabelValue = (text: string): string =>
  text.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n');
