import type { PeerEvent } from './io.ts';

export function logLevelOf(event: PeerEvent, startedAtMs: number): 'debug' | 'info' | 'warn' {
  switch (event.type) {
    case 'story':
      // A `story` event is an entry of a task's history. Other peers resend entries from before this peer started,
      // which would be duplicates in the log. Leader changes matter only for debugging.
      return event.story.at >= startedAtMs && event.story.event !== 'leader' ? 'info' : 'debug';
    case 'lease':
    case 'generation':
    case 'watches':
      return 'debug';
    case 'never-begun':
      return 'warn';
    default:
      return 'info';
  }
}
