# Mesh settings for compose.yaml. See ../application.md.
version: 1
hosts:
  vps:
    # Let Traefik discover the containers on these hosts.
    discovery:
      weave: { approve: [home, office] }
  # Only these hosts may use the names web and db.
  home:
    names: { web: [], db: [] }
  office:
    names: { web: [] }

policies:
  - apiVersion: networking.k8s.io/v1
    kind: NetworkPolicy
    metadata: { name: db, namespace: shop }
    spec:
      podSelector: { matchLabels: { com.docker.compose.service: db } }
      ingress:
        - from:
            - podSelector: { matchLabels: { com.docker.compose.service: web, weave.host: home } }
            - podSelector: { matchLabels: { com.docker.compose.service: web, weave.host: office } }
          ports: [{ port: 6379 }]
