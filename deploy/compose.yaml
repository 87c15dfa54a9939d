# Three regions on one machine, each with its own PostgreSQL and Redis; see docs/operations/containers.md.
#   docker compose -f deploy/compose.yaml up --wait
# This is a demo: the regions share one volume of secrets, and only this machine can reach the published ports.
name: globalstate

x-hardened: &hardened
  image: globalstate
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-node: &node
  <<: *hardened
  pull_policy: never
  restart: unless-stopped
  tmpfs: [/tmp]

x-settings: &settings
  GS_TRUST_FILE: /secrets/trust
  JWT_SECRET_FILE: /secrets/jwt-secret
  PGPASSFILE: /secrets/pgpass
  # After a reboot, a region keeps its writer id if the other regions start within this time.
  GS_START_WAIT: "15000"

x-postgres: &postgres
  # pg_dump in the node's image has version 15, and cannot back up a newer server.
  image: docker.io/library/postgres:15
  restart: unless-stopped
  environment:
    POSTGRES_USER: globalstate
    POSTGRES_PASSWORD_FILE: /secrets/postgres-password
  depends_on:
    secrets: {condition: service_completed_successfully}
  healthcheck:
    test: [CMD, pg_isready, --host, 127.0.0.1, --username, globalstate]
    interval: 2s
    retries: 60

x-redis: &redis
  image: docker.io/library/redis:7
  restart: unless-stopped
  command: [redis-server, --save, "", --maxmemory, 256mb, --maxmemory-policy, allkeys-lru]

services:
  # Builds the image, creates the secrets on the first start, renews the admin token, and exits.
  secrets:
    <<: *hardened
    build: {context: .., dockerfile: Containerfile}
    pull_policy: build
    entrypoint: [/usr/lib/globalstate/demo-secrets.sh, /secrets, eu-west, us-east, ap-south]
    healthcheck: {disable: true}
    volumes: ["secrets:/secrets"]

  eu-west:
    <<: *node
    environment:
      <<: *settings
      GS_REGION: eu-west
      GS_LOCATION: 53.3,-6.3 Dublin
      GS_KEY_FILE: /secrets/eu-west.key
      SERVER_ADDR: ":8087"
      GS_ADVERTISE_ADDR: eu-west:8089
      GS_SEEDS: us-east:8089,ap-south:8089
      DATABASE_URL: postgres://globalstate@eu-west-postgres/globalstate
      REDIS_URL: redis://eu-west-redis
    ports: ["127.0.0.1:8087:8087"]
    volumes:
      - eu-west:/data
      - secrets:/secrets:ro
      # The host's /dev/shm outlives the container, so the region keeps its writer id.
      - /dev/shm:/dev/shm
    depends_on:
      secrets: {condition: service_completed_successfully}
      eu-west-postgres: {condition: service_healthy}
      eu-west-redis: {condition: service_started}
  eu-west-postgres:
    <<: *postgres
    volumes: ["eu-west-postgres:/var/lib/postgresql/data", "secrets:/secrets:ro"]
  eu-west-redis: *redis

  us-east:
    <<: *node
    environment:
      <<: *settings
      GS_REGION: us-east
      GS_LOCATION: 39.0,-77.5 Virginia
      GS_KEY_FILE: /secrets/us-east.key
      SERVER_ADDR: ":8097"
      GS_ADVERTISE_ADDR: us-east:8089
      GS_SEEDS: eu-west:8089,ap-south:8089
      DATABASE_URL: postgres://globalstate@us-east-postgres/globalstate
      REDIS_URL: redis://us-east-redis
    ports: ["127.0.0.1:8097:8097"]
    volumes:
      - us-east:/data
      - secrets:/secrets:ro
      - /dev/shm:/dev/shm
    depends_on:
      secrets: {condition: service_completed_successfully}
      us-east-postgres: {condition: service_healthy}
      us-east-redis: {condition: service_started}
  us-east-postgres:
    <<: *postgres
    volumes: ["us-east-postgres:/var/lib/postgresql/data", "secrets:/secrets:ro"]
  us-east-redis: *redis

  ap-south:
    <<: *node
    environment:
      <<: *settings
      GS_REGION: ap-south
      GS_LOCATION: 19.1,72.9 Mumbai
      GS_KEY_FILE: /secrets/ap-south.key
      SERVER_ADDR: ":8107"
      GS_ADVERTISE_ADDR: ap-south:8089
      GS_SEEDS: eu-west:8089,us-east:8089
      DATABASE_URL: postgres://globalstate@ap-south-postgres/globalstate
      REDIS_URL: redis://ap-south-redis
    ports: ["127.0.0.1:8107:8107"]
    volumes:
      - ap-south:/data
      - secrets:/secrets:ro
      - /dev/shm:/dev/shm
    depends_on:
      secrets: {condition: service_completed_successfully}
      ap-south-postgres: {condition: service_healthy}
      ap-south-redis: {condition: service_started}
  ap-south-postgres:
    <<: *postgres
    volumes: ["ap-south-postgres:/var/lib/postgresql/data", "secrets:/secrets:ro"]
  ap-south-redis: *redis

volumes:
  secrets:
  eu-west:
  eu-west-postgres:
  us-east:
  us-east-postgres:
  ap-south:
  ap-south-postgres:
