# Copy this file to every host, and start only the services that belong there. See ../application.md.
name: shop

services:
  # On home and office
  web:
    image: python:3.15-alpine
    command: python3 /app.py
    restart: unless-stopped
    environment:
      VERSION: ${VERSION:-1}
    volumes: ["./app.py:/app.py:ro"]
    healthcheck:
      test: wget -qO /dev/null http://127.0.0.1:8000/
      interval: 3s
    labels:
      weave.service: web
      weave.share-labels: "true"
      traefik.enable: "true"
      traefik.http.routers.web.rule: PathPrefix(`/`)
      traefik.http.services.web.loadbalancer.server.port: "8000"

  # On home. The policy in mesh.yaml protects it.
  db:
    image: redis:7-alpine
    command: redis-server --appendonly yes --protected-mode no
    restart: unless-stopped
    volumes: ["db:/data"]

  # On vps
  traefik:
    image: traefik:v3.7
    command:
      - --entrypoints.web.address=:80
      - --providers.docker.endpoint=unix:///discovery/docker.sock
      - --providers.docker.exposedByDefault=false
      # By default, Traefik may take 2 seconds to remove a replica that is stopping.
      - --providers.providersThrottleDuration=100ms
    restart: unless-stopped
    ports: ["80:80"]
    volumes: ["/run/weave/discovery/weave:/discovery:ro"]

  # On vps, as an alternative to Traefik
  nginx:
    image: nginx:1.28-alpine
    restart: unless-stopped
    ports: ["8080:80"]
    volumes: ["./nginx.conf:/etc/nginx/conf.d/default.conf:ro"]

  # On vps
  prometheus:
    image: prom/prometheus
    restart: unless-stopped
    ports: ["127.0.0.1:9090:9090"]
    volumes:
      - ./prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ./alerts.yml:/etc/prometheus/alerts.yml:ro
      - prometheus:/prometheus

volumes:
  db:
  prometheus:

networks:
  default:
    name: weave
    external: true
