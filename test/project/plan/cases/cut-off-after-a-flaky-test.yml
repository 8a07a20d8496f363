# Another test fails in the retry, so neither counts.
files: { pytest.ini: '', tests/test_a.py: '' }
ci:
  slow: { steps: [./journeys] }
change: { a.py: '' }
remembered:
  pytest: 5 passed in 0.1s
seconds:
  ./journeys: 900
onStart:
  pytest: 5 passed in 0.1s
onChange:
  ./journeys: { exit: 1, output: "not ok 1 - airport ride" }
onRetry:
  ./journeys: { exit: 1, output: "ok 1 - airport ride\nnot ok 2 - night ride" }
