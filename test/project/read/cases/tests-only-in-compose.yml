files: { requirements.txt: '', manage.py: '' }
ci:
  ci: { steps: [docker compose build, docker compose run web pytest] }
change: { a.py: '' }
