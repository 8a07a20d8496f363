# Five peers on one machine. docs/guides/containers.md says how to start and use them.

x-peer: &peer
  build:
    context: .
    # CLAUDE_CODE=latest in .env installs Claude Code too.
    args: [CLAUDE_CODE]
  image: issue-mesh
  restart: unless-stopped
  # The mesh key, GITHUB_TOKEN, and what else a peer reads from its environment.
  env_file: .env
  environment:
    PEER_MESH_KEY: ${PEER_MESH_KEY:?is missing in .env, see docs/guides/containers.md}
  # Agents run in a sandbox, which needs system calls that containers may not use by default. In return, nothing in the
  # container can become root.
  security_opt: [seccomp=unconfined, apparmor=unconfined, systempaths=unconfined, no-new-privileges]
  cap_drop: [ALL]
  healthcheck:
    test: peer status --check
    start_period: 20s

services:
  backend:
    <<: *peer
    command: [start, --peer, backend, --name, backend, --specialties, backend]
    volumes: ['backend:/data']
  frontend:
    <<: *peer
    command: [start, --peer, backend, --name, frontend, --specialties, frontend]
    volumes: ['frontend:/data']
  testing:
    <<: *peer
    command: [start, --peer, backend, --name, testing, --specialties, testing]
    volumes: ['testing:/data']
  devops:
    <<: *peer
    command: [start, --peer, backend, --name, devops, --specialties, devops]
    volumes: ['devops:/data']
  general:
    <<: *peer
    command: [start, --peer, backend, --name, general, --specialties, general, --http, '0.0.0.0:8001']
    # The HTTP API. Only this machine can reach it, although the peer warns of the open address.
    ports: ['127.0.0.1:8001:8001']
    volumes: ['general:/data']

volumes:
  backend:
  frontend:
  testing:
  devops:
  general:
