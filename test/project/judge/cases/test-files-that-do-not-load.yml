files:
  package.json: { scripts: { test: vitest } }
change: { a.js: '' }
onChange: &endings
  npm test:
    exit: 1
    output: |
      ⎯⎯⎯⎯⎯⎯ Failed Suites 2 ⎯⎯⎯⎯⎯⎯⎯
       FAIL  src/chat.test.tsx [ src/chat.test.tsx ]
       FAIL  |web| src/input.test.tsx [ src/input.test.tsx ]
      Error: Cannot find module '@testing-library/dom'
       Test Files  2 failed | 9 passed (11)
            Tests  223 passed (223)
onStart: *endings
