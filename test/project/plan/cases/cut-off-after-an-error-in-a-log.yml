# Those lines are no failed tests, and cost no further run.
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
  ./journeys: { exit: 1, output: "ERROR payment FAILED for order 7\njob state: FAILED\nFAILED to connect" }
