# The own command never has a database. The change makes CI's job lose its own, with the same error.
files: { pytest.ini: '', test_a.py: '' }
ci:
  unit: { steps: [pytest --with-db] }
change: { a.py: '' }
onStart:
  pytest: &none { exit: 1, output: "E   OSError: no database\nFAILED test_a.py::test_a\n1 failed, 5 passed in 1s" }
  pytest --with-db: 6 passed in 1s
onChange:
  pytest --with-db: *none
