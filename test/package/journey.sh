#!/bin/sh
# journey.sh: uses an installed weave on a fresh host with systemd, with the commands that start programs of the host. Run it as
# root on a machine that you then discard.
set -eux
cd /tmp

weave launch
weave status --ready --wait 60s
for container in one two; do ip netns add $container; done
first=$(weave attach one)
address=$(weave attach --label app=closed two)
ip netns exec one ping -c1 -w30 "$address"
weave expose
systemctl restart weave
weave status --ready --wait 60s
ping -c1 -w30 "$address"
cat >policy.yaml <<END
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: closed }
spec: { podSelector: { matchLabels: { app: closed } } }
END
weave apply -f policy.yaml
timeout 60 sh -c "while ip netns exec one ping -c1 -w3 $address; do sleep 1; done"
weave status --ready --wait 60s
ip netns exec two ping -c1 -w30 "$first"
# An older kernel causes warnings.
weave doctor | tee findings
grep -E "^0 failures|no problems found" findings
weave report report.tar.gz
tar -xzOf report.tar.gz --wildcards '*/bridge.txt' | grep 'master weave'
weave reset --force

weave lab up --hosts 2
weave lab ping
weave lab exec h1c1 ping -c1 -w30 h2c1
[ "$(weave lab exec h1 pwd)" = /tmp ]
weave lab down
