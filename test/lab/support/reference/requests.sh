#!/bin/sh
# requests.sh NAME: requests the page of NAME until /tmp/stop exists, and writes one line for each request to /tmp/responses.
# A server that stops breaks the request in flight on a bridge too. So curl tries all addresses, and a request is repeated once, at once.
fetch() { /usr/bin/curl --silent --fail --noproxy '*' --connect-timeout 4 --max-time 5 "http://$1"; }
while [ ! -e /tmp/stop ]; do
  fetch "$1" || fetch "$1" || echo failed
  sleep 0.1
done >/tmp/responses
touch /tmp/stopped
