people's approvals come first, by their time, and then automatic ones:
  entries:
    - { number: 1, approval: { by: automation, at: -90 }, merge: { stage: ready } }
    - { number: 2, approval: { by: person, at: -1 }, merge: { stage: ready } }
    - { number: 3, approval: { by: person, at: -2 }, merge: { stage: ready } }
    - { number: 4, approval: { by: person, at: -1 }, merge: { stage: ready } }
  expected: { places: [3, 2, 4, 1], turn: 3 }

a pull request whose first CI still runs is passed:
  entries:
    - { number: 1, merge: { stage: preparing } }
    - { number: 2, merge: { stage: ready } }
  expected: { places: [2, 1], turn: 2 }

an approving review comes before age:
  entries:
    - { number: 1, repair: { stage: needed, since: 0, isFirst: true } }
    - { number: 2, approval: { by: person, at: -30 }, repair: { stage: needed, since: 0, isFirst: true } }
  expected: { repair: 2 }
