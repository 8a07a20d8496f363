# The only test of the change skips itself, as it would without a GPU.
files: { pytest.ini: '', tests/test_a.py: '' }
change: { a.py: '', tests/test_b.py: new }
onStart: { pytest: 4 passed in 0.1s }
onChange: { pytest: '4 passed, 1 skipped in 0.1s' }
