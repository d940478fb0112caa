# Requires sign-in to the console and its API, for the users in secrets/users/users.yaml.
# See docs/guides/access-control.md.
#
#   docker compose --file docker-compose.yml --file deploy/compose/users.yml up --detach --wait

services:
  console:
    environment:
      EBB_USERS: /etc/ebb/users/users.yaml
      EBB_ALLOW_ANYONE: "false"
    volumes:
      - { type: bind, source: ./secrets/users, target: /etc/ebb/users, read_only: true }
