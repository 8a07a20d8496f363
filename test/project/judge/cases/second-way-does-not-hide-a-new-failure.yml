files: { pytest.ini: '' }
ci:
  unit: { steps: [pytest tests/unit] }
change: { a.py: '' }
onChange:
  pytest: { exit: 1, output: "FAILED a.py::test_old\nFAILED a.py::test_new\n2 failed, 4 passed in 0.1s" }
  pytest tests/unit: 5 passed in 0.1s
onStart:
  pytest: { exit: 1, output: "FAILED a.py::test_old\n1 failed, 5 passed in 0.1s" }
