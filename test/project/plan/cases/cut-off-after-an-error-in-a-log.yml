# That line is no failed test, and costs no further run.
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
  ./journeys: { exit: 1, output: "ERROR no such ride" }
