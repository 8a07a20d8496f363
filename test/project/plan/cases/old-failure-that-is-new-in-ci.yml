# The same test fails in CI's command, but with another error, and not on the base commit.
files: { pytest.ini: '', test_a.py: '' }
ci:
  unit: { steps: [pytest --with-db] }
change: { a.py: '' }
onStart:
  pytest: { exit: 1, output: "E   OSError: no database\nFAILED test_a.py::test_a\n1 failed, 5 passed in 1s" }
  pytest --with-db: 6 passed in 1s
onChange:
  pytest --with-db: { exit: 1, output: "E   AssertionError: 1 != 2\nFAILED test_a.py::test_a\n1 failed, 5 passed in 1s" }
