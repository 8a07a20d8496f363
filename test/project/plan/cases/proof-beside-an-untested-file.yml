# The tests have run, so the result says what has passed.
files: { pytest.ini: '', tests/test_a.py: '' }
change: { a.py: '', tests/test_a.py: new, web/package.json: '{}', web/a.js: '' }
onStart: &base
  pytest: 5 passed in 0.1s
remembered: *base
onProof:
  pytest: { exit: 1, output: "FAILED tests/test_a.py::test_a\n1 failed, 4 passed in 0.1s" }
