# Each pod becomes ready when its own check has passed, so no check needs a connection to a kubelet.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: web }
spec:
  podSelector: { matchLabels: { app: web } }
  ingress:
    - ports: [{ port: 80 }]
    - from: [{ podSelector: { matchLabels: { app: web } } }]
---
apiVersion: v1
kind: Service
metadata: { name: web }
spec:
  selector: { app: web }
  clusterIP: 10.43.0.80
  publishNotReadyAddresses: true
  ports: [{ name: public, port: 80 }, { name: private, port: 81 }]
---
# Reaches the private port of all three nodes' pods through the Service.
apiVersion: apps/v1
kind: DaemonSet
metadata: { name: web }
spec:
  selector: { matchLabels: { app: web } }
  template:
    metadata: { labels: { app: web } }
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: web
          image: BUSYBOX
          ports: [{ containerPort: 80, hostPort: 8080 }]
          readinessProbe: { tcpSocket: { port: 82 }, periodSeconds: 2 }
          command:
            - sh
            - -c
            - |
              cd /tmp; hostname >index.html; touch seen
              httpd -p 80; httpd -p 81
              until [ "$(sort -u seen | wc -l)" = 3 ]; do timeout 5 wget -qO- 10.43.0.80:81 >>seen; sleep 1; done
              exec httpd -f -p 82
---
# Reaches the public port of all three, and then not the private one.
apiVersion: v1
kind: Pod
metadata: { name: stranger }
spec:
  restartPolicy: Never
  terminationGracePeriodSeconds: 1
  containers:
    - name: stranger
      image: BUSYBOX
      readinessProbe: { tcpSocket: { port: 82 }, periodSeconds: 2 }
      command:
        - sh
        - -c
        - |
          cd /tmp; touch seen
          until [ "$(sort -u seen | wc -l)" = 3 ]; do timeout 5 wget -qO- 10.43.0.80 >>seen; sleep 1; done
          for attempt in 1 2 3 4 5; do timeout 3 wget -qO- 10.43.0.80:81 && exit 1; done
          exec httpd -f -p 82
