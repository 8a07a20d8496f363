# Each case gives what differs from the defaults in setup.test.ts.
cleaning:
  a check keeps current packages, and nothing that was built:
    given: { installs: { web: current, api: outdated, docs: edited } }
    expected: { cleans: true, droppedIds: [api, docs] }
  the agent keeps the build, and packages that it has edited:
    given: { purpose: agent, installs: { web: edited } }
    expected: { cleans: false, droppedIds: [] }
  the agent loses a build from old packages:
    given: { purpose: agent, installs: { web: outdated, api: edited } }
    expected: { cleans: true, droppedIds: [web, api] }
  the agent loses the output of a deleted file:
    given: { purpose: agent, hasLostFiles: true }
    expected: { cleans: true, droppedIds: [] }
  unpublished work is never cleaned, but gets new packages:
    given: { purpose: agent, canClean: false, isTrusted: false, installs: { web: outdated } }
    expected: { cleans: false, droppedIds: [web] }

steps:
  all projects get their packages before a script runs:
    given: { projects: { web: { origin: first, hasOwnScripts: true }, api: { origin: first } } }
    expected: [install web, install api, own-scripts web]
  the part that all jobs share has nothing from the sources:
    given: { goal: installed, projects: { web: { hasOwnScripts: true } } }
    expected: [install web]
  own packages are built again, also after a renewed install:
    given: { projects: { api: { stage: installed }, cli: { stage: installed, origin: renewed } } }
    expected: [refresh api, refresh cli]
  tests compile by themselves:
    given: { projects: { core: { stage: installed, isCompiling: true } } }
    expected: []
  the agent's build is brought up to date, unless it is new:
    given:
      purpose: agent
      projects:
        core: { stage: installed, isCompiling: true }
        cli: { stage: installed, isCompiling: true, origin: renewed }
    expected: [refresh core]
  nothing follows a failure, and nothing runs twice:
    given: { projects: { web: { stage: stopped, hasOwnScripts: true }, api: { stage: ready, hasOwnScripts: true } } }
    expected: []

saves:
  a few changed files are not worth a save:
    given: { purpose: agent, behindCount: 3, maxBehindCount: 100 }
    expected: { base: nothing, change: false }
  a failed build is resumed later:
    given: { purpose: agent, hasRunCommands: true, failures: [build] }
    expected: { base: working-copy, change: false }
  a killed command may have left half a file:
    given: { packages: new, failures: [killed] }
    expected: { base: nothing, change: false }
  a failed first install does not cost the packages of another project:
    given: { packages: new, failures: [first-install] }
    expected: { base: working-copy, change: true }
  the only install has failed:
    given: { purpose: agent, hasRunCommands: true, packages: none, failures: [first-install] }
    expected: { base: nothing, change: false }
  a check does not replace a built checkout with the same packages:
    given: { packages: same, behindCount: 3 }
    expected: { base: nothing, change: true }
  a check advances a checkout that has only packages:
    given: { isBaseBuilt: false, behindCount: 3 }
    expected: { base: working-copy, change: false }
  a new browser is added to a built checkout:
    given: { hasNewBrowsers: true }
    expected: { base: downloads, change: true }
  the last job of a change does not copy a quick install:
    given: { packages: same, lastJobInstallMs: 30000 }
    expected: { base: nothing, change: false }
  the last job keeps a slow install for its retry:
    given: { packages: same, lastJobInstallMs: 30001 }
    expected: { base: nothing, change: true }
