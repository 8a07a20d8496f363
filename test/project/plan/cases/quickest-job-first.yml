# A job that has finished here keeps its turn after it was cut off, and comes last.
files: { pytest.ini: '', tests/test_a.py: '' }
ci:
  busy: { steps: [pylint a] }
  slow: { steps: [mypy .] }
  quick: { steps: [ruff check] }
change: { a.py: '' }
onStart: &base
  pytest: 5 passed in 0.1s
remembered: *base
knownJobs:
  busy: { durationMs: 1, cutOffAtMs: -1 }
  slow: { durationMs: 280000 }
  quick: { durationMs: 10 }
