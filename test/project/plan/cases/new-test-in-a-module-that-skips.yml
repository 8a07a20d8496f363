# A module that skips at import counts as one skipped test, however many it has.
files: { pytest.ini: '', test_a.py: '', test_b.py: '' }
change: { a.py: '', test_a.py: new }
onStart: { pytest: '9 passed, 1 skipped in 1s' }
narrowOnChange: { pytest: { exit: 5, output: 1 skipped in 1s } }
