import type { PeerEvent } from './io.ts';

/** How important an event is to a reader of the log. */
export function levelOf(event: PeerEvent, startedAtMs: number): 'debug' | 'info' | 'warn' {
  switch (event.type) {
    case 'story':
      // After a start, other peers send older events of the story. A reader of the log has seen them.
      // Nobody needs to know who leads a task.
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
