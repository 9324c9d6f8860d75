#!/bin/sh
# The first process of each container. nginx answers with the host name and the client's address.
# It resolves BACK_END once, as most configurations do, and passes /back-end to it. /by-name?to=NAME asks the container's resolver.
# At BOUND_PORT it listens only on the address of the host name, and so does a server for UDP.
set -e
mkdir -p /var/lib/nginx
echo root:x:0: >/etc/group
echo 'hosts: files dns' >/etc/nsswitch.conf
resolver=$(awk '/^nameserver/ { print $2; exit }' /etc/resolv.conf)
bound=
[ -z "${BOUND_PORT:-}" ] || bound="listen $(hostname):$BOUND_PORT;"
back_end=
[ -z "${BACK_END:-}" ] || back_end="location /back-end { proxy_pass http://$BACK_END/; }"
cat >/tmp/nginx.conf <<END
daemon off; master_process off; user root; pid /tmp/nginx.pid; events {}
http {
  access_log off; proxy_connect_timeout 2s; resolver $resolver;
  server {
    listen 80; $bound
    location / { return 200 "\$hostname\n"; }
    location /client { return 200 "\$remote_addr\n"; }
    location ~ /version\$ { return 200 '{"Version":"\$hostname"}'; }
    location /by-name { proxy_pass http://\$arg_to/; }
    $back_end
  }
}
END
[ -z "${UDP_PORT:-}" ] || /usr/bin/python3 -IS /test/udp.py serve "$UDP_PORT" &
[ -z "${BOUND_PORT:-}" ] || UDP_ADDRESS=$(hostname) /usr/bin/python3 -IS /test/udp.py serve "$BOUND_PORT" &
exec /usr/sbin/nginx -e stderr -c /tmp/nginx.conf
