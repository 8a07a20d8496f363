# CI would stay green.
files: { pytest.ini: '', tests/test_a.py: '' }
ci:
  slow: { steps: [{ run: ./journeys, continue-on-error: true }] }
change: { a.py: '' }
remembered:
  pytest: 5 passed in 0.1s
seconds:
  ./journeys: 900
onStart:
  pytest: 5 passed in 0.1s
onChange:
  ./journeys: { exit: 1, output: "not ok 1 - airport ride" }
