global: { scrape_interval: 2s }
scrape_configs:
  - job_name: shop
    docker_sd_configs:
      - host: unix:///discovery/docker.sock
        refresh_interval: 2s
        filters:
          - { name: status, values: [running] }
          - { name: label, values: [com.docker.compose.service=web] }
    relabel_configs:
      - { source_labels: [__meta_docker_container_name], target_label: container }
      - { source_labels: [__meta_docker_network_name], target_label: network }
