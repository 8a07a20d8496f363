# The suite ignores the edited file, so nothing shows that its tests have run.
files: { pytest.ini: '', test_a.py: '', test_b.py: '' }
change: { a.py: '', test_a.py: new }
onStart: { pytest: 9 passed in 1s }
narrowOnChange: { pytest: { exit: 5, output: no tests ran in 1s } }
