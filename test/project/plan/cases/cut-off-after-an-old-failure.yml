# A new test has shifted the progress that pytest prints.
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
  ./journeys: { exit: 1, output: "e2e/a.py::test_ride FAILED [ 50%]" }
onChange:
  ./journeys: { exit: 1, output: "e2e/a.py::test_ride FAILED [  9%]" }
