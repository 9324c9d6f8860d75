x-service: &service
  image: nginx
  restart: unless-stopped
  labels: { org.opencontainers.image.version: "${VERSION}" }
  environment: { TZ: "${TZ}" }

services:
  proxy:
    <<: *service
    ports: ["80:80"]
    volumes: ["./proxy.conf:/etc/nginx/nginx.conf:ro"]
  backend:
    <<: *service
    volumes: ["./backend.conf:/etc/nginx/nginx.conf:ro"]

networks:
  default: { name: weave, external: true }
