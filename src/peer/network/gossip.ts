import { type GossipSub, type GossipsubOpts, TopicValidatorResult } from '@chainsafe/libp2p-gossipsub';
import { createTopicScoreParams } from '@chainsafe/libp2p-gossipsub/score';
import type { Libp2p } from '@libp2p/interface';
import type { PeerId } from '../../protocol/values/ids.ts';
import type { NetworkHandler } from './network.ts';

/**
 * The score of a neighbour that exceeds its rate limit. It is far below the threshold at which gossipsub ignores a
 * neighbour.
 */
const rateLimitedScore = -1_000;

/**
 * Penalizes invalid messages only. All other weights are zero, because they are meant for networks of untrusted peers.
 */
const topicScoreParams = createTopicScoreParams({
  topicWeight: 1,
  timeInMeshWeight: 0,
  firstMessageDeliveriesWeight: 0,
  meshMessageDeliveriesWeight: 0,
  meshFailurePenaltyWeight: 0,
  invalidMessageDeliveriesWeight: -1,
  // After a flood of invalid messages, the neighbour's score recovers in about 30 s.
  invalidMessageDeliveriesDecay: 0.6,
});

/**
 * Builds gossipsub's score parameters. gossipsub drops a low-scoring neighbour's messages before the expensive
 * signature check. Two things lower the score: forged messages, which no healthy peer sends or forwards, and exceeding
 * the rate limit.
 */
export const createScoreParams = (
  mayGossip: (peer: PeerId) => boolean,
  topics: readonly string[],
): GossipsubOpts['scoreParams'] => ({
  topics: Object.fromEntries(topics.map((topic) => [topic, topicScoreParams])),
  // The default would wake an idle peer every second.
  decayInterval: 5_000,
  appSpecificScore: (peer) => (mayGossip(peer as PeerId) ? 0 : rateLimitedScore),
  // Disable the penalty for shared IP addresses. With it, 12 or more peers behind one address would get no messages.
  IPColocationFactorWeight: 0,
});

/** Ignores gossip from authors over their rate limit. Ignored messages are not forwarded to other peers either. */
export function rateLimitGossip(
  node: Libp2p<{ pubsub: GossipSub }>,
  handler: Pick<NetworkHandler, 'mayGossip'>,
  topics: readonly string[],
): void {
  for (const topic of topics) {
    node.services.pubsub.topicValidators.set(topic, (_neighbour, message) =>
      message.type === 'signed' && handler.mayGossip(message.from.toString() as PeerId)
        ? TopicValidatorResult.Accept
        : TopicValidatorResult.Ignore,
    );
  }
}
