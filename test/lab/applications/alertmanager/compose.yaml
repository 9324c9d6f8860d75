x-service: &service
  image: alertmanager
  restart: unless-stopped
  labels: { org.opencontainers.image.version: "${VERSION}" }
  environment: { TZ: "${TZ}" }
  command:
    - prometheus-alertmanager
    - --config.file=/etc/alertmanager.yml
    - --storage.path=/data
    - --cluster.peer=alertmanager1:9094
    - --cluster.peer=alertmanager2:9094
    - --cluster.peer=alertmanager3:9094
  # Each host has its own volume of this name.
  volumes: ["./alertmanager.yml:/etc/alertmanager.yml:ro", "data:/data"]

services:
  alertmanager1: *service
  alertmanager2: *service
  alertmanager3: *service
  client:
    image: alertmanager
    restart: unless-stopped
    command: sh /repeat.sh /client.sh /journals/alertmanager.journal
    volumes: ["../repeat.sh:/repeat.sh:ro", "./client.sh:/client.sh:ro", "${JOURNALS}:/journals"]

volumes:
  data:

networks:
  default: { name: weave, external: true }
