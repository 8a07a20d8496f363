only the first conflict is repaired:
  entries:
    - { number: 1, merge: { stage: ready }, repair: { stage: needed, since: 0 } }
    - { number: 2, merge: { stage: ready }, repair: { stage: needed, since: -600 } }
  expected: { places: [1, 2], turn: 1, repair: 1 }

a repair keeps the turn against a recheck and an earlier approval:
  entries:
    - { number: 1, merge: { stage: ready }, repair: { stage: needed, since: -90 } }
    - { number: 2, merge: { stage: retested } }
    - { number: 3, merge: { stage: repaired, stallsAt: 1 } }
  expected: { places: [3, 1, 2], turn: 3 }

a repair that no PC starts lets a merge pass, but no second repair:
  entries:
    - { number: 1, merge: { stage: repaired, stallsAt: -4 }, repair: { stage: started, since: -5 } }
    - { number: 2, merge: { stage: ready }, repair: { stage: needed, since: -5 } }
    - { number: 3, merge: { stage: ready } }
  expected: { places: [3, 2, 1], turn: 3 }

a stalled pull request keeps the turn that nobody else wants:
  entries:
    - { number: 1, merge: { stage: retested, stallsAt: 0 } }
  expected: { places: [1], turn: 1 }

the repair of an unapproved pull request delays an approved one:
  entries:
    - { number: 1, repair: { stage: started, since: -59 } }
    - { number: 2, merge: { stage: ready }, repair: { stage: needed, since: -59 } }
  expected: { places: [2] }

that delay ends after an hour:
  entries:
    - { number: 1, repair: { stage: started, since: -60 } }
    - { number: 2, merge: { stage: ready }, repair: { stage: needed, since: -60 } }
  expected: { places: [2], turn: 2, repair: 2 }

a repair that waits for an agent lets a routine repair pass, but no other:
  entries:
    - { number: 1, merge: { stage: repaired, stallsAt: -4 }, repair: { stage: started, since: -5, awaitsAgent: true } }
    - { number: 2, merge: { stage: ready }, repair: { stage: needed, since: -5 } }
    - { number: 3, merge: { stage: ready }, repair: { stage: needed, since: -5, isRoutine: true } }
  expected: { places: [3, 2, 1], turn: 3, repair: 3 }

a routine repair waits behind a repair that no PC has tried:
  entries:
    - { number: 1, merge: { stage: repaired, stallsAt: -4 }, repair: { stage: started, since: -5 } }
    - { number: 2, merge: { stage: ready }, repair: { stage: needed, since: -5, isRoutine: true } }
  expected: { places: [1, 2], turn: 1 }
