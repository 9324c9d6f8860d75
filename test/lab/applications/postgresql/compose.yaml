x-service: &service
  image: postgres
  restart: unless-stopped
  labels: { org.opencontainers.image.version: "${VERSION}" }
  environment: { TZ: "${TZ}", PGDATA: /var/lib/postgresql/data, PGPASSWORD: example }
  user: postgres
  stop_signal: SIGINT
  # Each host has its own volume of this name.
  volumes: ["./start.sh:/start.sh:ro", "data:/var/lib/postgresql"]

services:
  primary:
    <<: *service
    command: sh /start.sh primary
  standby:
    <<: *service
    command: sh /start.sh standby
  client:
    image: postgres
    restart: unless-stopped
    command: sh /repeat.sh /client.sh /journals/postgresql.journal
    volumes: ["../repeat.sh:/repeat.sh:ro", "./client.sh:/client.sh:ro", "${JOURNALS}:/journals"]
    environment: { PGUSER: postgres, PGPASSWORD: example }

volumes:
  data:

networks:
  default: { name: weave, external: true }
