# No CI has this job, so it runs beyond the allowance.
files:
  pytest.ini: ''
  tests/test_a.py: ''
  .peer/checks.yml: { jobs: { test: { steps: [run: pytest] }, whole: { steps: [run: pytest whole] } } }
change: { a.py: '' }
onStart:
  pytest: 5 passed in 0.1s
  pytest whole: 2 passed in 0.1s
onChange:
  pytest whole: { exit: 1, output: "FAILED whole/test_b.py::test_b\n1 failed, 1 passed in 0.1s" }
seconds:
  pytest whole: 600
knownJobs:
  whole: { cutOffAtMs: -1 }
