# Shaped like pihole-cloudflared-DoH of docker/awesome-compose: port 53, and an upstream server with a fixed address.
services:
  cloudflared:
    image: nginx
    container_name: cloudflared
    ports: ["5054:5054/tcp", "5054:5054/udp"]
    networks:
      dns-net:
        ipv4_address: 10.36.0.2
  pihole:
    image: nginx
    container_name: pihole
    ports: ["53:80/tcp", "53:53/udp", "67:67/udp"]
    cap_add: [NET_ADMIN]
    depends_on: [cloudflared]
    networks: [dns-net]

networks:
  dns-net:
    driver: weave
    ipam:
      driver: weave
      config:
        - subnet: 10.36.0.0/24
