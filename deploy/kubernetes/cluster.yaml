# Three cells on three machines, behind one address. docs/operations/kubernetes.md says how to make the certificates and secrets first.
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
    - from:
        - podSelector:
            matchLabels: {app: busbar}
    - ports:
        - {protocol: TCP, port: monitoring-a}
        - {protocol: TCP, port: monitoring-b}
        - {protocol: TCP, port: monitoring-c}
      from:                      # the namespace of Prometheus, and the updater
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: "monitoring"}
        - podSelector:
            matchLabels: {app: busbar-updater}
---
# A drain of machines takes one pod at a time, so that a quorum keeps running.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: busbar
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: busbar}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: busbar
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: busbar-updater
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: busbar
data:
  busbar-0-a.yaml: |
    admin:
      host: 127.0.0.1
      port: 9091
      users:
      - name: admin
        role: operator
        tokenFile: /etc/busbar/admin.token
    cell:
      members:
        a-0: busbar-0.busbar-nodes:7401
        a-1: busbar-1.busbar-nodes:7401
        a-2: busbar-2.busbar-nodes:7401
      name: a
      preferredLeader: a-0
    data: /var/lib/busbar/a
    encryption:
      rootKey:
        file: /etc/busbar/root.key
    gateway:
      enabled: true
    gossip:
      host: busbar-0
      keyRing: /etc/busbar/gossip.keys
      port: 7501
      seeds:
      - busbar-0.busbar-nodes:7402
      - busbar-1.busbar-nodes:7402
      - busbar-2.busbar-nodes:7402
    identities:
      file: /var/lib/busbar/a/identities.json
      sealingKeyFile: /etc/busbar/identities.key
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
      port: 9101
    node: a-0
    peers:
      certificate: /etc/busbar/a-0.pem
      host: 0.0.0.0
      key: /etc/busbar/a-0.key
      port: 7401
      roots: /etc/busbar/ca.pem
    trustDomain: example.com
  busbar-0-b.yaml: |
    admin:
      host: 127.0.0.1
      port: 9092
      users:
      - name: admin
        role: operator
        tokenFile: /etc/busbar/admin.token
    cell:
      members:
        b-0: busbar-0.busbar-nodes:7402
        b-1: busbar-1.busbar-nodes:7402
        b-2: busbar-2.busbar-nodes:7402
      name: b
      preferredLeader: b-1
    data: /var/lib/busbar/b
    encryption:
      rootKey:
        file: /etc/busbar/root.key
    gossip:
      host: busbar-0
      keyRing: /etc/busbar/gossip.keys
      port: 7502
      seeds:
      - busbar-0.busbar-nodes:7403
      - busbar-1.busbar-nodes:7403
      - busbar-2.busbar-nodes:7403
    identities:
      file: /var/lib/busbar/b/identities.json
      sealingKeyFile: /etc/busbar/identities.key
    listeners:
    - host: 127.0.0.1
      port: 8082
    log:
      format: json
    monitoring:
      host: 0.0.0.0
      port: 9102
    node: b-0
    peers:
      certificate: /etc/busbar/b-0.pem
      host: 0.0.0.0
      key: /etc/busbar/b-0.key
      port: 7402
      roots: /etc/busbar/ca.pem
    trustDomain: example.com
  busbar-0-c.yaml: |
    admin:
      host: 127.0.0.1
      port: 9093
      users:
      - name: admin
        role: operator
        tokenFile: /etc/busbar/admin.token
    cell:
      members:
        c-0: busbar-0.busbar-nodes:7403
        c-1: busbar-1.busbar-nodes:7403
        c-2: busbar-2.busbar-nodes:7403
      name: c
      preferredLeader: c-2
    data: /var/lib/busbar/c
    encryption:
      rootKey:
        file: /etc/busbar/root.key
    gossip:
      host: busbar-0
      keyRing: /etc/busbar/gossip.keys
      port: 7503
      seeds:
      - busbar-0.busbar-nodes:7401
      - busbar-1.busbar-nodes:7401
      - busbar-2.busbar-nodes:7401
    identities:
      file: /var/lib/busbar/c/identities.json
      sealingKeyFile: /etc/busbar/identities.key
    listeners:
    - host: 127.0.0.1
      port: 8083
    log:
      format: json
    monitoring:
      host: 0.0.0.0
      port: 9103
    node: c-0
    peers:
      certificate: /etc/busbar/c-0.pem
      host: 0.0.0.0
      key: /etc/busbar/c-0.key
      port: 7403
      roots: /etc/busbar/ca.pem
    trustDomain: example.com
  busbar-1-a.yaml: |
    admin:
      host: 127.0.0.1
      port: 9091
      users:
      - name: admin
        role: operator
        tokenFile: /etc/busbar/admin.token
    cell:
      members:
        a-0: busbar-0.busbar-nodes:7401
        a-1: busbar-1.busbar-nodes:7401
        a-2: busbar-2.busbar-nodes:7401
      name: a
      preferredLeader: a-0
    data: /var/lib/busbar/a
    encryption:
      rootKey:
        file: /etc/busbar/root.key
    gateway:
      enabled: true
    gossip:
      host: busbar-1
      keyRing: /etc/busbar/gossip.keys
      port: 7501
      seeds:
      - busbar-0.busbar-nodes:7402
      - busbar-1.busbar-nodes:7402
      - busbar-2.busbar-nodes:7402
    identities:
      file: /var/lib/busbar/a/identities.json
      sealingKeyFile: /etc/busbar/identities.key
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
      port: 9101
    node: a-1
    peers:
      certificate: /etc/busbar/a-1.pem
      host: 0.0.0.0
      key: /etc/busbar/a-1.key
      port: 7401
      roots: /etc/busbar/ca.pem
    trustDomain: example.com
  busbar-1-b.yaml: |
    admin:
      host: 127.0.0.1
      port: 9092
      users:
      - name: admin
        role: operator
        tokenFile: /etc/busbar/admin.token
    cell:
      members:
        b-0: busbar-0.busbar-nodes:7402
        b-1: busbar-1.busbar-nodes:7402
        b-2: busbar-2.busbar-nodes:7402
      name: b
      preferredLeader: b-1
    data: /var/lib/busbar/b
    encryption:
      rootKey:
        file: /etc/busbar/root.key
    gossip:
      host: busbar-1
      keyRing: /etc/busbar/gossip.keys
      port: 7502
      seeds:
      - busbar-0.busbar-nodes:7403
      - busbar-1.busbar-nodes:7403
      - busbar-2.busbar-nodes:7403
    identities:
      file: /var/lib/busbar/b/identities.json
      sealingKeyFile: /etc/busbar/identities.key
    listeners:
    - host: 127.0.0.1
      port: 8082
    log:
      format: json
    monitoring:
      host: 0.0.0.0
      port: 9102
    node: b-1
    peers:
      certificate: /etc/busbar/b-1.pem
      host: 0.0.0.0
      key: /etc/busbar/b-1.key
      port: 7402
      roots: /etc/busbar/ca.pem
    trustDomain: example.com
  busbar-1-c.yaml: |
    admin:
      host: 127.0.0.1
      port: 9093
      users:
      - name: admin
        role: operator
        tokenFile: /etc/busbar/admin.token
    cell:
      members:
        c-0: busbar-0.busbar-nodes:7403
        c-1: busbar-1.busbar-nodes:7403
        c-2: busbar-2.busbar-nodes:7403
      name: c
      preferredLeader: c-2
    data: /var/lib/busbar/c
    encryption:
      rootKey:
        file: /etc/busbar/root.key
    gossip:
      host: busbar-1
      keyRing: /etc/busbar/gossip.keys
      port: 7503
      seeds:
      - busbar-0.busbar-nodes:7401
      - busbar-1.busbar-nodes:7401
      - busbar-2.busbar-nodes:7401
    identities:
      file: /var/lib/busbar/c/identities.json
      sealingKeyFile: /etc/busbar/identities.key
    listeners:
    - host: 127.0.0.1
      port: 8083
    log:
      format: json
    monitoring:
      host: 0.0.0.0
      port: 9103
    node: c-1
    peers:
      certificate: /etc/busbar/c-1.pem
      host: 0.0.0.0
      key: /etc/busbar/c-1.key
      port: 7403
      roots: /etc/busbar/ca.pem
    trustDomain: example.com
  busbar-2-a.yaml: |
    admin:
      host: 127.0.0.1
      port: 9091
      users:
      - name: admin
        role: operator
        tokenFile: /etc/busbar/admin.token
    cell:
      members:
        a-0: busbar-0.busbar-nodes:7401
        a-1: busbar-1.busbar-nodes:7401
        a-2: busbar-2.busbar-nodes:7401
      name: a
      preferredLeader: a-0
    data: /var/lib/busbar/a
    encryption:
      rootKey:
        file: /etc/busbar/root.key
    gateway:
      enabled: true
    gossip:
      host: busbar-2
      keyRing: /etc/busbar/gossip.keys
      port: 7501
      seeds:
      - busbar-0.busbar-nodes:7402
      - busbar-1.busbar-nodes:7402
      - busbar-2.busbar-nodes:7402
    identities:
      file: /var/lib/busbar/a/identities.json
      sealingKeyFile: /etc/busbar/identities.key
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
      port: 9101
    node: a-2
    peers:
      certificate: /etc/busbar/a-2.pem
      host: 0.0.0.0
      key: /etc/busbar/a-2.key
      port: 7401
      roots: /etc/busbar/ca.pem
    trustDomain: example.com
  busbar-2-b.yaml: |
    admin:
      host: 127.0.0.1
      port: 9092
      users:
      - name: admin
        role: operator
        tokenFile: /etc/busbar/admin.token
    cell:
      members:
        b-0: busbar-0.busbar-nodes:7402
        b-1: busbar-1.busbar-nodes:7402
        b-2: busbar-2.busbar-nodes:7402
      name: b
      preferredLeader: b-1
    data: /var/lib/busbar/b
    encryption:
      rootKey:
        file: /etc/busbar/root.key
    gossip:
      host: busbar-2
      keyRing: /etc/busbar/gossip.keys
      port: 7502
      seeds:
      - busbar-0.busbar-nodes:7403
      - busbar-1.busbar-nodes:7403
      - busbar-2.busbar-nodes:7403
    identities:
      file: /var/lib/busbar/b/identities.json
      sealingKeyFile: /etc/busbar/identities.key
    listeners:
    - host: 127.0.0.1
      port: 8082
    log:
      format: json
    monitoring:
      host: 0.0.0.0
      port: 9102
    node: b-2
    peers:
      certificate: /etc/busbar/b-2.pem
      host: 0.0.0.0
      key: /etc/busbar/b-2.key
      port: 7402
      roots: /etc/busbar/ca.pem
    trustDomain: example.com
  busbar-2-c.yaml: |
    admin:
      host: 127.0.0.1
      port: 9093
      users:
      - name: admin
        role: operator
        tokenFile: /etc/busbar/admin.token
    cell:
      members:
        c-0: busbar-0.busbar-nodes:7403
        c-1: busbar-1.busbar-nodes:7403
        c-2: busbar-2.busbar-nodes:7403
      name: c
      preferredLeader: c-2
    data: /var/lib/busbar/c
    encryption:
      rootKey:
        file: /etc/busbar/root.key
    gossip:
      host: busbar-2
      keyRing: /etc/busbar/gossip.keys
      port: 7503
      seeds:
      - busbar-0.busbar-nodes:7401
      - busbar-1.busbar-nodes:7401
      - busbar-2.busbar-nodes:7401
    identities:
      file: /var/lib/busbar/c/identities.json
      sealingKeyFile: /etc/busbar/identities.key
    listeners:
    - host: 127.0.0.1
      port: 8083
    log:
      format: json
    monitoring:
      host: 0.0.0.0
      port: 9103
    node: c-2
    peers:
      certificate: /etc/busbar/c-2.pem
      host: 0.0.0.0
      key: /etc/busbar/c-2.key
      port: 7403
      roots: /etc/busbar/ca.pem
    trustDomain: example.com
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: busbar-updater
rules:
  - {apiGroups: [apps], resources: [statefulsets], resourceNames: [busbar], verbs: [get]}
  - {apiGroups: [apps], resources: [statefulsets/status], resourceNames: [busbar], verbs: [patch]}
  - {apiGroups: [""], resources: [pods], resourceNames: ["busbar-0","busbar-1","busbar-2"], verbs: [get]}
  - {apiGroups: [""], resources: [pods/eviction], resourceNames: ["busbar-0","busbar-1","busbar-2"], verbs: [create]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: busbar-updater
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: busbar-updater}
subjects:
  - {kind: ServiceAccount, name: busbar-updater}
---
# For clients: leads to all pods that can serve.
apiVersion: v1
kind: Service
metadata:
  name: busbar
spec:
  selector: {app: busbar}
  ports:
    - {name: api, port: 443, targetPort: api}
---
# Gives each pod a name, such as busbar-0.busbar-nodes, also before it is ready.
apiVersion: v1
kind: Service
metadata:
  name: busbar-nodes
spec:
  selector: {app: busbar}
  clusterIP: None
  publishNotReadyAddresses: true
  ports:
    - {name: peers-a, port: 7401, targetPort: peers-a}
    - {name: peers-b, port: 7402, targetPort: peers-b}
    - {name: peers-c, port: 7403, targetPort: peers-c}
---
# Replaces an outdated pod only while its cells can spare it, which the controller of the StatefulSet would not ask.
# It is ready when the update is complete, so Helm and Argo CD wait for that.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: busbar-updater
spec:
  strategy: {type: Recreate}
  progressDeadlineSeconds: 2147483647    # none, because a member may take hours to catch up
  selector:
    matchLabels: {app: busbar-updater}
  template:
    metadata:
      labels:
        app: busbar-updater
    spec:
      serviceAccountName: busbar-updater
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: updater
          image: busbar:latest
          imagePullPolicy: IfNotPresent
          args: [cluster, update-pods, busbar]
          env:
            - {name: BUSBAR_UPDATE_LISTEN, value: "0.0.0.0:9091"}
            - {name: BUSBAR_UPDATE_TEMPLATE, value: "2bdde1a7fd93b8f3ba18297deb971bce83aaa215421d5441ff798107fd8d3de4"}
          readinessProbe:
            tcpSocket: {port: 9091}
            periodSeconds: 2
            failureThreshold: 1
          resources:
            requests: {cpu: 10m, memory: 64Mi}
            limits: {cpu: 500m, memory: 256Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: busbar
  annotations:                   # the updater waits for the StatefulSet with its own checksum
    checksum/template: "2bdde1a7fd93b8f3ba18297deb971bce83aaa215421d5441ff798107fd8d3de4"
spec:
  serviceName: busbar-nodes
  replicas: 3
  # The cell begins when all nodes have found each other, so none waits for another one to be ready.
  podManagementPolicy: Parallel
  # In an update, a pod must stay ready for this long before the next one is replaced.
  minReadySeconds: 30
  # The controller replaces no pod: busbar-updater does. A change to OnDelete would fail with server-side apply.
  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 3}}
  selector:
    matchLabels: {app: busbar}
  template:
    metadata:
      labels:
        app: busbar
    spec:
      affinity:                  # each pod on a machine of its own
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: busbar}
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
        - name: "a"
          image: busbar:latest
          imagePullPolicy: IfNotPresent
          args: [serve, --config, /etc/busbar/$(POD_NAME)-a.yaml]
          env:                   # for `kubectl exec busbar-0 -c a -- busbar ...`
            - name: POD_NAME
              valueFrom: {fieldRef: {apiVersion: v1, fieldPath: metadata.name}}
            - {name: BUSBAR_CONFIG, value: /etc/busbar/$(POD_NAME)-a.yaml}
            - {name: BUSBAR_ADMIN, value: "http://127.0.0.1:9091"}
            # The readiness of this container covers all cells of the pod.
            - {name: BUSBAR_POD_PORTS, value: "9102 9103"}
            - {name: BUSBAR_POD_HOSTS, value: "busbar-0.busbar-nodes busbar-1.busbar-nodes busbar-2.busbar-nodes"}
          ports:
            - {name: api, containerPort: 8443}
            - {name: monitoring-a, containerPort: 9101}
            - {name: peers-a, containerPort: 7401}
            - {name: gossip-a, containerPort: 7501, protocol: UDP}
          startupProbe:          # a large store may take minutes to open after a crash
            httpGet: {path: /livez, port: monitoring-a}
            periodSeconds: 5
            failureThreshold: 720
          livenessProbe:         # a member that becomes active opens its store first
            httpGet: {path: /livez, port: monitoring-a}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 60
          readinessProbe:
            httpGet: {path: /readyz, port: monitoring-a}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 4  # a cell that has lost its leader ceases to count within this time
          lifecycle:             # new connections still arrive until the service's endpoints have changed everywhere
            preStop: {sleep: {seconds: 5}}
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
        - name: "b"
          image: busbar:latest
          imagePullPolicy: IfNotPresent
          args: [serve, --config, /etc/busbar/$(POD_NAME)-b.yaml]
          env:                   # for `kubectl exec busbar-0 -c b -- busbar ...`
            - name: POD_NAME
              valueFrom: {fieldRef: {apiVersion: v1, fieldPath: metadata.name}}
            - {name: BUSBAR_CONFIG, value: /etc/busbar/$(POD_NAME)-b.yaml}
            - {name: BUSBAR_ADMIN, value: "http://127.0.0.1:9092"}
            # A container that exits, or that a probe kills, would take the gateway of its pod out of the service.
            - {name: BUSBAR_SUPERVISE, value: "1"}
          ports:
            - {name: monitoring-b, containerPort: 9102}
            - {name: peers-b, containerPort: 7402}
            - {name: gossip-b, containerPort: 7502, protocol: UDP}
          startupProbe:          # a large store may take minutes to open after a crash
            httpGet: {path: /livez, port: monitoring-b}
            periodSeconds: 5
            failureThreshold: 720
          lifecycle:             # new connections still arrive until the service's endpoints have changed everywhere
            preStop: {sleep: {seconds: 5}}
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
        - name: "c"
          image: busbar:latest
          imagePullPolicy: IfNotPresent
          args: [serve, --config, /etc/busbar/$(POD_NAME)-c.yaml]
          env:                   # for `kubectl exec busbar-0 -c c -- busbar ...`
            - name: POD_NAME
              valueFrom: {fieldRef: {apiVersion: v1, fieldPath: metadata.name}}
            - {name: BUSBAR_CONFIG, value: /etc/busbar/$(POD_NAME)-c.yaml}
            - {name: BUSBAR_ADMIN, value: "http://127.0.0.1:9093"}
            # A container that exits, or that a probe kills, would take the gateway of its pod out of the service.
            - {name: BUSBAR_SUPERVISE, value: "1"}
          ports:
            - {name: monitoring-c, containerPort: 9103}
            - {name: peers-c, containerPort: 7403}
            - {name: gossip-c, containerPort: 7503, protocol: UDP}
          startupProbe:          # a large store may take minutes to open after a crash
            httpGet: {path: /livez, port: monitoring-c}
            periodSeconds: 5
            failureThreshold: 720
          lifecycle:             # new connections still arrive until the service's endpoints have changed everywhere
            preStop: {sleep: {seconds: 5}}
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
          requests: {storage: 60Gi}
      status: {phase: Pending}
