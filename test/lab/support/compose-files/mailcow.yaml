# Shaped like mailcow/mailcow-dockerized: fixed addresses, aliases, IPv6, and a resolver of its own that the other services ask.
# The subnet comes from a variable, which is set to a part of the mesh's range.
services:
  unbound-mailcow:
    image: nginx
    networks:
      mailcow-network:
        ipv4_address: ${IPV4_NETWORK:-172.22.1}.254
        aliases: [unbound]
  redis-mailcow:
    image: nginx
    ports: ["127.0.0.1:7654:80"]
    networks:
      mailcow-network:
        ipv4_address: ${IPV4_NETWORK:-172.22.1}.249
        aliases: [redis]
  postfix-mailcow:
    image: nginx
    dns: ["${IPV4_NETWORK:-172.22.1}.254"]
    ports: ["25:80"]
    networks:
      mailcow-network:
        ipv4_address: ${IPV4_NETWORK:-172.22.1}.253
        aliases: [postfix]
  rspamd-mailcow:
    image: nginx
    hostname: rspamd
    dns: ["${IPV4_NETWORK:-172.22.1}.254"]
    networks:
      mailcow-network:
        aliases: [rspamd]

networks:
  mailcow-network:
    driver: weave
    driver_opts:
      com.docker.network.bridge.name: br-mailcow
    enable_ipv6: true
    ipam:
      driver: weave
      config:
        - subnet: ${IPV4_NETWORK:-172.22.1}.0/24
          ip_range: ${IPV4_NETWORK:-172.22.1}.0/25
