# The count of another step does not hide it.
files:
  test/a_test.exs: ''
  .peer/checks.yml: { jobs: { test: { steps: [run: npm test, run: mix test] } } }
change: { test/a_test.exs: null }
onChange: &endings { npm test: '# pass 1', mix test: '' }
onStart: *endings
