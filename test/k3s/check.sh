#!/bin/sh
# check.sh CHART BUSYBOX-IMAGE SERVER ADDRESS: follows step 2 of docs/guides/k3s.md on the three nodes of $KUBECONFIG, as a user who at first
# gives Weave Net's range, which contains k3s's Services. Then checks a Service, a policy, and a hostPort at ADDRESS, which is the public one of the node SERVER.
set -eux
chart=$1 image=$2 server=$3 address=$4
here=$(dirname "$0")
steps=$(sed -nE "s|oci://CHART|$chart|; s/server=203.0.113.1/$server=$address/; s/^server# ((kubectl|helm) )/\1/p" "$here/../../docs/guides/k3s.md")
value=$(echo "$steps" | grep -o -- '--set options.*')

sh -ec "$(echo "$steps" | sed '/ wait /d; s|--set options.*|--set options.ipalloc-range=10.32.0.0/12|')"
kubectl wait nodes --all --for=condition=NetworkUnavailable --timeout=10m
kubectl wait nodes --all --timeout=5m --for='jsonpath={.status.conditions[?(@.type=="NetworkUnavailable")].reason}=WeaveRangeRefused'
kubectl describe nodes | grep -F -- "$value"
sh -ec "$(echo "$steps" | sed '/ create /d')"
kubectl wait nodes --all --for=condition=NetworkUnavailable=False --timeout=5m

sed "s|BUSYBOX|$image|" "$here/pods.yaml" | kubectl apply --filename=- --request-timeout=5m
kubectl rollout status daemonset/web --timeout=10m
kubectl wait pod/stranger --for=condition=Ready --timeout=5m
[ "$(kubectl get pods --selector=app=web --output=jsonpath='{.items[*].status.hostIP}' | grep -o '10\.42\.' | wc -l)" = 3 ]
curl --fail --silent --show-error --noproxy '*' --max-time 20 "http://$address:8080"
