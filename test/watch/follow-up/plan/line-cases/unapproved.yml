the first in line gets its first repair at once:
  entries:
    - { number: 1, repair: { stage: needed, since: 0, isFirst: true } }
    - { number: 2, repair: { stage: needed, since: 0, isFirst: true } }
  expected: { repair: 1 }

it stays first after that repair:
  baseMovedAt: -9
  entries:
    - { number: 1, repair: { stage: none } }
    - { number: 2, repair: { stage: needed, since: -59, isFirst: true } }
  expected: {}

its second repair waits:
  entries:
    - { number: 1, repair: { stage: needed, since: 0 } }
  expected: {}

ten quiet minutes end the wait:
  baseMovedAt: -10
  entries:
    - { number: 1, repair: { stage: needed, since: -10 } }
  expected: { repair: 1 }

they do not while the mesh prepares a merge:
  baseMovedAt: -20
  entries:
    - { number: 1, repair: { stage: needed, since: -20 } }
    - { number: 2, approval: { by: person, at: -20 }, merge: { stage: repaired } }
  expected: { places: [2], turn: 2 }

an hour ends the wait on a busy branch:
  entries:
    - { number: 1, repair: { stage: needed, since: -60 } }
  expected: { repair: 1 }

a person who attends goes first:
  entries:
    - { number: 1, repair: { stage: needed, since: -60, isFirst: true } }
    - { number: 2, repair: { stage: needed, since: 0, isAwaited: true } }
  expected: { repair: 2 }

nothing starts beside a running repair:
  entries:
    - { number: 1, repair: { stage: needed, since: -90, isAwaited: true } }
    - { number: 2, repair: { stage: started, since: -70 } }
  expected: {}
