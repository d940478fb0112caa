# Adds the booking service and its PostgreSQL server to docker-compose.yml. See README.md in this
# directory.
x-logging: &logging { driver: json-file, options: { max-size: 10m, max-file: "3" } }

services:
  bookings:
    build: examples/bookings
    init: true
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    environment:
      DATABASE_URL: postgres://bookings:bookings@bookings-db:5432/bookings
      BOOKINGS_WEBHOOK_SECRET: whsec_ZXhhbXBsZS1vbmx5LXNpZ25pbmcta2V5
    ports: ["127.0.0.1:${BOOKINGS_PORT:-8000}:8000"]
    logging: *logging
    restart: unless-stopped
    healthcheck:
      test: ["CMD", "bash", "-c", "exec 3<>/dev/tcp/127.0.0.1/8000"]
      start_period: 240s
      start_interval: 500ms
    depends_on: &database
      bookings-db: { condition: service_healthy }

  bookings-db:
    image: ${POSTGRES_IMAGE}
    attach: false
    command: [postgres, -c, wal_level=logical, -c, max_slot_wal_keep_size=1GB]
    environment:
      POSTGRES_PASSWORD: postgres # example only; no port is published
    volumes:
      - ./examples/bookings/schema.sql:/docker-entrypoint-initdb.d/schema.sql:ro
      - bookings:/var/lib/postgresql/data
    logging: *logging
    restart: unless-stopped
    healthcheck:
      test: ["CMD", "pg_isready", "-q", "-h", "127.0.0.1", "-U", "postgres"]
      start_period: 240s
      start_interval: 500ms

  apply: # registers the source, which requires its table
    depends_on: *database

volumes:
  bookings:
