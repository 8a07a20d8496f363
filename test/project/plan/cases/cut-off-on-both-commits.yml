# The runner prints no count, and a prefix. Only one of its two failures is new.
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
  ./journeys: { exit: 1, output: "web:e2e: ✖ night ride (3ms)" }
onChange:
  ./journeys: { exit: 1, output: "web:e2e: ✖ night ride (5ms)\nweb:e2e: ✖ airport ride (2ms)" }
