files: { Makefile: "test:\n\tbun test", a.test.ts: '' }
change: { a.ts: '' }
onChange: &endings
  make test:
    exit: 2
    output: |
      bun test
      make: bun: No such file or directory
      make: *** [Makefile:2: test] Error 127
onStart: *endings
