/** A mesh with one notice of each kind. The tests of `peer status`, the screen and the page share them. */

import type { StatusJson } from '../../src/peer/control/schemas/peer.ts';
import { statusJson } from '../../src/peer/control/status-json.ts';
import type { PeerId } from '../../src/protocol/values/ids.ts';
import type { MeshNoticeKind } from '../../src/view/notices/mesh-notices.ts';
import type { PeerJson } from '../../src/view/peer-json.ts';
import { alpha, beta, FakeService } from '../peer/control/fake-service.ts';
import { commit, step } from './steps.ts';

/** Two PCs at which nothing is worth a notice. */
export function healthyStatus(): StatusJson {
  const status = statusJson(new FakeService());
  const healthy = { connected: true, unavailable: null, executor: 'claude-code', sandbox: 'bubblewrap' };
  return { ...status, peers: status.peers.map((peer) => ({ ...peer, ...healthy })) };
}

/** The agent of issue 1 has found nothing to do. */
export const answer = step('Round to cents', 1, {
  state: 'done',
  summary: 'The cart rounds already.',
  result: { branch: 'peer/issue-1', commit: commit(1), pullRequest: null, verified: null, nothingToDo: true },
});

export const waitsForAnswer = {
  waitingIssues: [
    { repository: 'Acme/Widgets', blocked: { count: 1, first: [2] }, blockers: { count: 1, first: [1] } },
  ],
} satisfies Partial<StatusJson>;

type Example = readonly [text: string, change: Partial<StatusJson>];

export function listNoticeExamples(nowMs: number): Readonly<Record<MeshNoticeKind, Example>> {
  const { peers, names } = healthyStatus();
  const gamma = '12D3KooWgamma' as PeerId;
  const now = new Date(nowMs).toISOString();
  const onBeta = (change: Partial<PeerJson>) => ({
    peers: peers.map((peer) => (peer.self ? peer : { ...peer, ...change })),
  });
  const ended = { startedAt: now, endedAt: now, outcome: 'done', reason: null, keptIn: null, checkpoints: [] };
  const billed = { ...ended, number: 1, worker: beta, agent: 'claude-code', costUsd: 1.5, extraUsage: true as const };
  return {
    'no-peer': ['No peer is running on this PC', { peers: peers.filter(({ self }) => !self) }],
    problem: ['no PC watches acme/shop', { problems: [{ type: 'watch', text: 'no PC watches acme/shop: log in' }] }],
    'pending-settings': [
      'You have changed capacity',
      { problems: [{ type: 'settings-pending', text: 'You have changed capacity: run `peer restart`' }] },
    ],
    refused: ['ooWgamma: update it', { refused: [{ peer: gamma, reason: 'update it' }] }],
    'no-sandbox': ['no sandbox on beta', onBeta({ sandbox: null })],
    'extra-usage': ['work on beta was billed as extra usage', { tasks: [{ ...answer, attempts: [billed] }] }],
    'waiting-issues': ['Acme/Widgets: #2 waits until #1 is closed', waitsForAnswer],
    unavailable: [
      'beta is unavailable: it has spent the budget for today',
      onBeta({ unavailable: { until: null, reason: '', why: { code: 'daily-budget', budgetUsd: 5 } } }),
    ],
    'duplicate-work': [
      'a disconnected PC may also be working on 1 task',
      { tasks: [step('Fix it', 1, { generation: { number: 1, forced: true } })] },
    ],
    lost: ['gamma unexpectedly disconnected', { lost: [{ peer: gamma, name: 'gamma', lostAt: now }] }],
    claim: [
      'acme/shop#7 was started on gamma',
      { claims: [{ task: 'a', key: 'github:acme/shop#7', peer: gamma, name: 'gamma', isRunning: true }] },
    ],
    'no-login': [
      'beta cannot work on tasks from GitHub',
      onBeta({ noGitHub: { reason: '', why: { code: 'token-rejected' } } }),
    ],
    absent: ['off or out of reach: gamma', { names: { ...names, [gamma]: 'gamma' }, versions: { [gamma]: '0.1.0' } }],
    versions: ['different versions: 0.2.0 on ', { versions: { [alpha]: '0.2.0', [beta]: '0.1.0' } }],
    alone: ['No other PC was found', { peers: peers.filter(({ self }) => self), names: {} }],
  };
}
