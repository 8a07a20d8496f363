# The base commit has had the PC to itself, so nothing is retried. Its run also answers for CI's command, which fails alike.
files: { pytest.ini: '', test_a.py: '' }
ci:
  unit: { steps: [coverage run -m pytest] }
change: { a.py: '' }
overlapping: [check]
onStart:
  pytest: &red { exit: 1, output: "E   OSError: no Docker\nFAILED test_a.py::test_a - OSError: no Docker\n1 failed, 5 passed in 1s" }
  coverage run -m pytest: *red
