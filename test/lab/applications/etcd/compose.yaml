x-service: &service
  image: etcd
  restart: always
  labels: { org.opencontainers.image.version: "${VERSION}" }
  # Each host has its own volume of this name.
  volumes: ["data:/data"]

x-environment: &environment
  TZ: "${TZ}"
  ETCD_DATA_DIR: /data/etcd
  ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
  ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
  ETCD_INITIAL_CLUSTER: etcd1=http://etcd1:2380,etcd2=http://etcd2:2380,etcd3=http://etcd3:2380

services:
  etcd1:
    <<: *service
    environment: *environment
    command: etcd --name etcd1 --initial-advertise-peer-urls http://etcd1:2380 --advertise-client-urls http://etcd1:2379
  etcd2:
    <<: *service
    environment: *environment
    command: etcd --name etcd2 --initial-advertise-peer-urls http://etcd2:2380 --advertise-client-urls http://etcd2:2379
  etcd3:
    <<: *service
    environment: *environment
    command: etcd --name etcd3 --initial-advertise-peer-urls http://etcd3:2380 --advertise-client-urls http://etcd3:2379
  client:
    image: etcd
    restart: unless-stopped
    command: sh /repeat.sh /client.sh /journals/etcd.journal
    volumes: ["../repeat.sh:/repeat.sh:ro", "./client.sh:/client.sh:ro", "${JOURNALS}:/journals"]

volumes:
  data:

networks:
  default: { name: weave, external: true }
