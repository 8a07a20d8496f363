# The base commit finishes, because it gets twice the allowance.
files: { pytest.ini: '', tests/test_a.py: '' }
ci:
  slow: { steps: [./journeys] }
change: { a.py: '' }
remembered:
  pytest: 5 passed in 0.1s
seconds:
  ./journeys: 200
onStart:
  pytest: 5 passed in 0.1s
onChange:
  ./journeys: { exit: 1, output: "not ok 1 - airport ride" }
