# Shaped like nginx-flask-mysql of docker/awesome-compose: three tiers on two networks.
services:
  db:
    image: nginx
    expose: [3306]
    healthcheck:
      test: [CMD, wget, -qO-, localhost]
      interval: 1s
    networks: [backnet]
  backend:
    image: nginx
    ports: ["8000:80"]
    networks: [backnet, frontnet]
    depends_on:
      db: { condition: service_healthy }
  proxy:
    image: nginx
    ports: ["80:80"]
    networks: [frontnet]
    depends_on: [backend]

networks:
  backnet:
    driver: weave
    ipam: { driver: weave }
  frontnet:
    driver: weave
    ipam: { driver: weave }
