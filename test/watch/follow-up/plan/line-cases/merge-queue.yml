a repair waits for the queue, and a merge does not:
  entries:
    - { number: 1, merge: { stage: in-queue, since: -59 } }
    - { number: 2, merge: { stage: ready }, repair: { stage: needed, since: -120 } }
    - { number: 3, merge: { stage: ready } }
  expected: { places: [1, 3, 2], turn: 3 }

a repair waits an hour at most:
  entries:
    - { number: 1, merge: { stage: in-queue, since: -60 } }
    - { number: 2, merge: { stage: ready }, repair: { stage: needed, since: -5 } }
  expected: { places: [1, 2], turn: 2, repair: 2 }

pull requests that pass do not prolong that hour:
  entries:
    - { number: 1, merge: { stage: ready }, repair: { stage: needed, since: -60 } }
    - { number: 2, merge: { stage: in-queue, since: -1 } }
  expected: { places: [2, 1], turn: 1, repair: 1 }
