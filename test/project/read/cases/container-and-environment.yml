# A job with a database tests, although it has an `environment`.
files: { Gemfile: '', Rakefile: '', test/a_test.rb: '' }
ci:
  ci:
    services: { db: 'postgres:17' }
    environment: test
    container: { image: ruby, env: { HOST: db } }
    steps: ['bin/rails db:test:prepare', 'bin/rails test']
change: { a.rb: '' }
