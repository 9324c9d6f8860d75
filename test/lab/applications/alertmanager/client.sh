# One round: sends a new alert to all Alertmanagers at once, as Prometheus does.
alert='[{ "labels": { "alertname": "Test", "round": "'$1'" } }]'
for member in alertmanager1 alertmanager2 alertmanager3; do
  timeout 3 wget -qO /dev/null --header 'Content-Type: application/json' --post-data "$alert" "http://$member:9093/api/v2/alerts" &
  requests="$requests $!"
done
for request in $requests; do wait "$request"; done
