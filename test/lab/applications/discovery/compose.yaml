# The clients of the discovery socket, and a site that names its host.
x-client: &client
  user: "65534"
  volumes: ["/run/weave/discovery/weave:/discovery:ro"]

services:
  traefik:
    <<: *client
    image: traefik
    command:
      - traefik
      - --entrypoints.web.address=:8000
      - --providers.docker.endpoint=unix:///discovery/docker.sock
      - --providers.docker.exposedByDefault=false
    ports: ["127.0.0.1:8001:8000"]

  # It does not poll, so it depends on events. It finds its network by inspecting itself.
  caddy:
    <<: *client
    image: caddy
    environment:
      DOCKER_HOST: unix:///discovery/docker.sock
      CADDY_DOCKER_POLLING_INTERVAL: 1h
    labels: { weave.share-labels: "true" }
    ports: ["127.0.0.1:8002:8000"]

  # It polls so often that it sends requests during every restart of the router.
  polling-caddy:
    <<: *client
    image: caddy
    environment:
      DOCKER_HOST: unix:///discovery/docker.sock
      CADDY_DOCKER_POLLING_INTERVAL: 1s
      CADDY_INGRESS_NETWORKS: weave
    ports: ["127.0.0.1:8003:8000"]

  prometheus:
    <<: *client
    image: prometheus
    command: [prometheus, --config.file=/prometheus.yml, --storage.tsdb.path=/tmp/data]
    volumes: ["/run/weave/discovery/weave:/discovery:ro", "./prometheus.yml:/prometheus.yml:ro"]
    ports: ["127.0.0.1:9090:9090"]

  # As process 1, httpd ignores SIGTERM, so it keeps serving while it is being stopped.
  web:
    image: busybox
    command: [sh, -c, "echo ${HOST} >/www/index.html; echo visits 1 >/www/metrics; exec httpd -f -h /www"]
    expose: ["80"]
    healthcheck: { test: [CMD, test, "!", -e, /tmp/sick], interval: 2s, timeout: 1m, retries: 1 }
    labels:
      weave.share-labels: "true"
      traefik.enable: "true"
      traefik.docker.network: weave
      traefik.http.routers.shop.rule: Host(`shop.test`)
      caddy: http://shop.test:8000
      caddy.reverse_proxy: "{{upstreams 80}}"
      caddy.reverse_proxy.lb_policy: round_robin

networks:
  default: { name: weave, external: true }
