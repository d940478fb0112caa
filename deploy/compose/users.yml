# Requires sign-in to the console and its API, for the users in secrets/users/users.yaml.
# See docs/guides/security.md#list-your-users.
#
#   COMPOSE_FILE=docker-compose.yml:deploy/compose/users.yml deploy/compose/deploy

x-sign-in: &sign-in
  environment:
    EBB_USERS: /etc/ebb/users/users.yaml
    EBB_ALLOW_ANYONE: "false"
  volumes:
    - { type: bind, source: ./secrets/users, target: /etc/ebb/users, read_only: true }

services:
  console: *sign-in
  all: *sign-in # serves the console under all.yml
