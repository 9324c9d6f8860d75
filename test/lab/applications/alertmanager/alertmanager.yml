route:
  receiver: pager
  group_by: [round]
  group_wait: 1s
receivers:
  - name: pager
    webhook_configs:
      - url: http://pager.example.com/
        send_resolved: false
