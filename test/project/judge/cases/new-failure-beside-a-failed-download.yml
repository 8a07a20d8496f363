# One test needs the internet. Its failed download does not hide the test that the change breaks.
files: { Makefile: 'test:' }
change: { a.c: '' }
onChange:
  make test: { exit: 1, output: "curl: (6) Could not resolve host: api.test\nFAIL net\nFAIL add", blocked: api.test }
onStart:
  make test: { exit: 1, output: "curl: (6) Could not resolve host: api.test\nFAIL net", blocked: api.test }
