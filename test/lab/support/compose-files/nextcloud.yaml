# Shaped like Nextcloud behind a reverse proxy: the proxy's network is external, and the database is on an internal network.
services:
  app:
    image: nginx
    container_name: nextcloud
    depends_on: [db, redis]
    networks: [proxy-tier, default]
  db:
    image: nginx
  redis:
    image: nginx
  proxy:
    image: nginx
    ports: ["80:80"]
    networks: [proxy-tier]

networks:
  proxy-tier:
    name: weave
    external: true
  default:
    driver: weave
    ipam: { driver: "null" }
    internal: true
    attachable: true
    enable_ipv6: true
    labels: { tier: data }
    driver_opts:
      com.docker.network.driver.mtu: 1300
