files: { pytest.ini: "[pytest]\naddopts = -x" }
ci:
  unit: { steps: [pytest tests/unit] }
change: { a.py: '' }
onChange: &endings
  pytest: { exit: 1, output: "FAILED tests/a.py::test_a\n1 failed, 9 passed in 0.1s" }
  pytest tests/unit: 5 passed in 0.1s
onStart: *endings
