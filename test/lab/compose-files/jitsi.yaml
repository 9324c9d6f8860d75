# Shaped like jitsi/docker-jitsi-meet: the services find the XMPP server by an alias with dots.
services:
  web:
    image: nginx
    ports: ["8000:80"]
    networks:
      meet.jitsi:
  prosody:
    image: nginx
    expose: [5222, 5280]
    networks:
      meet.jitsi:
        aliases: [xmpp.meet.jitsi]
  jicofo:
    image: nginx
    ports: ["127.0.0.1:8888:80"]
    depends_on: [prosody]
    networks:
      meet.jitsi:
  jvb:
    image: nginx
    ports: ["10000:10000/udp"]
    depends_on: [prosody]
    networks:
      meet.jitsi:

networks:
  meet.jitsi:
    driver: weave
    ipam: { driver: weave }
