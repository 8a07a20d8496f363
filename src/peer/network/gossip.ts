import { type GossipSub, type GossipsubOpts, TopicValidatorResult } from '@chainsafe/libp2p-gossipsub';
import { createTopicScoreParams } from '@chainsafe/libp2p-gossipsub/score';
import type { Libp2p } from '@libp2p/interface';
import type { PeerId } from '../../protocol/values/ids.ts';
import type { NetworkHandler } from './network.ts';

/** Far below the score at which gossipsub ignores a neighbour. */
const heldBack = -1_000;

/** All other weights are for networks of strangers. */
const forgeriesOnly = createTopicScoreParams({
  topicWeight: 1,
  timeInMeshWeight: 0,
  firstMessageDeliveriesWeight: 0,
  meshMessageDeliveriesWeight: 0,
  meshFailurePenaltyWeight: 0,
  invalidMessageDeliveriesWeight: -1,
  // After a flood, it takes about half a minute until the neighbour is heard again.
  invalidMessageDeliveriesDecay: 0.9,
});

/**
 * gossipsub ignores a neighbour with a low score before it checks any signature, which takes most of the time. Two things
 * lower the score: forged messages, which no healthy peer sends or passes on, and sending more than is allowed.
 */
export const scoresBy = (
  mayGossip: (peer: PeerId) => boolean,
  topics: readonly string[],
): GossipsubOpts['scoreParams'] => ({
  topics: Object.fromEntries(topics.map((topic) => [topic, forgeriesOnly])),
  appSpecificScore: (peer) => (mayGossip(peer as PeerId) ? 0 : heldBack),
  // Otherwise 12 or more peers behind one address get no messages.
  IPColocationFactorWeight: 0,
});

/** What a peer gossips that sends too much is not passed on either, so the others do not get it through this one. */
export function limitGossip(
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
