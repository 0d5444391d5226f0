# The shop of the playground (docs/tutorial.md). Every two seconds an order passes customer → web → api → db.
apiVersion: v1
kind: Namespace
metadata: {name: shop}
---
# All servers are the httpd of busybox. Each answers with its name and the answer of its backend.
apiVersion: v1
kind: ConfigMap
metadata: {name: server, namespace: shop}
data:
  serve: |
    #!/bin/sh
    mkdir -p /tmp/www/cgi-bin
    ln -s /server/answer /tmp/www/cgi-bin/index.cgi
    echo "listening on $LISTEN"
    exec httpd -f -p "$LISTEN" -h /tmp/www
  answer: |
    #!/bin/sh
    answer=ok
    if [ -n "$BACKEND" ]; then answer=$(/server/ask); fi
    printf 'Content-Type: text/plain\r\n\r\n%s: %s\n' "$NAME" "$answer"
  # A caller waits longer than its backend, so that only the broken connection fails.
  ask: |
    #!/bin/sh
    exec 2>/dev/null
    timeout "$TIMEOUT" wget -qO- "$BACKEND" || echo "no answer from $BACKEND"
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: customer
  namespace: shop
  labels: {app: customer}
spec:
  selector:
    matchLabels: {app: customer}
  template:
    metadata:
      labels: {app: customer}
    spec:
      terminationGracePeriodSeconds: 2
      containers:
        - name: customer
          image: localhost/busybox:1
          command: [sh, -c, 'while true; do answer=$(/server/ask); echo "$(date +%T) $answer"; sleep 2; done']
          env:
            - {name: BACKEND, value: "http://web"}
            - {name: TIMEOUT, value: "7"}
          volumeMounts: [{name: server, mountPath: /server}]
      volumes: [{name: server, configMap: {name: server, defaultMode: 0555}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec:
  replicas: 2
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
    spec:
      terminationGracePeriodSeconds: 2
      containers:
        - name: web
          image: localhost/busybox:1
          command: [/server/serve]
          env:
            - {name: NAME, value: web}
            - {name: LISTEN, value: "8080"}
            - {name: BACKEND, value: "http://api"}
            - {name: TIMEOUT, value: "5"}
          ports: [{containerPort: 8080}]
          volumeMounts: [{name: server, mountPath: /server}]
      volumes: [{name: server, configMap: {name: server, defaultMode: 0555}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: api, namespace: shop}
spec:
  replicas: 2
  selector:
    matchLabels: {app: api}
  template:
    metadata:
      labels: {app: api}
    spec:
      terminationGracePeriodSeconds: 2
      containers:
        - name: api
          image: localhost/busybox:1
          command: [/server/serve]
          env:
            - {name: NAME, value: api}
            - {name: LISTEN, value: "8080"}
            - {name: BACKEND, value: "http://db:5432"}
            - {name: TIMEOUT, value: "3"}
          ports: [{containerPort: 8080}]
          volumeMounts: [{name: server, mountPath: /server}]
      volumes: [{name: server, configMap: {name: server, defaultMode: 0555}}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, namespace: shop}
spec:
  serviceName: db
  selector:
    matchLabels: {app: db}
  template:
    metadata:
      labels: {app: db}
    spec:
      terminationGracePeriodSeconds: 2
      affinity:
        nodeAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              preference:
                matchExpressions: [{key: dedicated, operator: In, values: [db]}]
      tolerations: [{key: dedicated, value: db}]
      containers:
        - name: db
          image: localhost/busybox:1
          command: [/server/serve]
          env:
            - {name: NAME, value: db}
            - {name: LISTEN, value: "5432"}
          ports: [{containerPort: 5432}]
          volumeMounts: [{name: server, mountPath: /server}]
      volumes: [{name: server, configMap: {name: server, defaultMode: 0555}}]
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: shop}
spec:
  selector: {app: web}
  ipFamilyPolicy: PreferDualStack
  ports: [{port: 80, targetPort: 8080}]
---
apiVersion: v1
kind: Service
metadata: {name: api, namespace: shop}
spec:
  selector: {app: api}
  ports: [{port: 80, targetPort: 8080}]
---
apiVersion: v1
kind: Service
metadata: {name: db, namespace: shop}
spec:
  selector: {app: db}
  ports: [{port: 5432, targetPort: 5432}]
---
# Every pod may reach web, only web may reach api, and only api may reach db.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: api, namespace: shop}
spec:
  podSelector:
    matchLabels: {app: api}
  ingress:
    - from: [{podSelector: {matchLabels: {app: web}}}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: db, namespace: shop}
spec:
  podSelector:
    matchLabels: {app: db}
  ingress:
    - from: [{podSelector: {matchLabels: {app: api}}}]
      ports: [{port: 5432}]
