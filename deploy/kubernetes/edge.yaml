# An edge of the cell in the namespace `events`. docs/operations/kubernetes.md#install-with-helm says how to make the certificate and secrets first.
# Generated from the Helm chart by deploy/manifests.
# Who may connect. The admin address is on loopback, so nobody can reach it from outside of the pod.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: busbar
spec:
  podSelector:
    matchLabels: {app: busbar}
  policyTypes: [Ingress]
  ingress:
    - ports: [{protocol: TCP, port: api}]
    - ports:
        - {protocol: TCP, port: monitoring}
      from:                      # the namespace of Prometheus
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: "monitoring"}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: busbar
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: busbar
data:
  main.yaml: |
    accounts:
    - id: "444455556666"
      keys:
      - id: AKIAEXAMPLEEDGE00000
        secretFile: /etc/busbar/shop.secret
    admin:
      host: 127.0.0.1
      port: 9090
      users:
      - name: admin
        role: operator
        tokenFile: /etc/busbar/admin.token
    cell: shop-7
    data: /var/lib/busbar/shop-7
    encryption:
      rootKey:
        file: /etc/busbar/root.key
    endpoints:
      sealingKeyFile: /etc/busbar/sealing.key
    listeners:
    - host: 0.0.0.0
      port: 8443
      tls:
        certificate: /etc/busbar/api.pem
        key: /etc/busbar/api.key
    log:
      format: json
    monitoring:
      host: 0.0.0.0
      port: 9091
    node: busbar-0
    peers:
      certificate: /etc/busbar/busbar-0.pem
      key: /etc/busbar/busbar-0.key
      roots: /etc/busbar/ca.pem
    trustDomain: example.com
    uplink:
      retentionHours: 336
      seeds:
      - busbar-0.busbar-nodes.events.svc:7401
      - busbar-1.busbar-nodes.events.svc:7401
      - busbar-2.busbar-nodes.events.svc:7401
---
# For clients. A node with a full disk is not ready, but its consumers must reach it to make room.
apiVersion: v1
kind: Service
metadata:
  name: busbar
spec:
  selector: {app: busbar}
  publishNotReadyAddresses: true
  ports:
    - {name: api, port: 443, targetPort: api}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: busbar
spec:
  serviceName: busbar
  replicas: 1
  selector:
    matchLabels: {app: busbar}
  template:
    metadata:
      labels:
        app: busbar
    spec:
      serviceAccountName: busbar
      automountServiceAccountToken: true
      enableServiceLinks: false
      # A stop takes at most twice stopTimeoutSeconds and 11 s, after the delay.
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: "busbar"
          image: busbar:latest
          imagePullPolicy: IfNotPresent
          env:                   # for `kubectl exec busbar-0 -c busbar -- busbar ...`
            - {name: BUSBAR_ADMIN, value: "http://127.0.0.1:9090"}
          ports:
            - {name: api, containerPort: 8443}
            - {name: monitoring, containerPort: 9091}
          startupProbe:          # a large store may take minutes to open after a crash
            httpGet: {path: /livez, port: monitoring}
            periodSeconds: 5
            failureThreshold: 720
          livenessProbe:
            httpGet: {path: /livez, port: monitoring}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: monitoring}
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 500m
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: files, mountPath: /etc/busbar, readOnly: true}
            - {name: data, mountPath: /var/lib/busbar}
      volumes:
        - name: files
          projected:
            defaultMode: 0440
            sources:
              - configMap: {name: busbar}
              - secret: {name: busbar}
              - secret:
                  name: busbar-api
                  items: [{key: tls.crt, path: api.pem}, {key: tls.key, path: api.key}]
  volumeClaimTemplates:          # with all defaults, so that `kubectl apply` changes nothing when nothing has changed
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        volumeMode: Filesystem
        resources:
          requests: {storage: 20Gi}
      status: {phase: Pending}
