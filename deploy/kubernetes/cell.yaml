# A cell of three nodes that keep the same data. docs/operations/kubernetes.md says how to make the certificates and secrets first.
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
      ports: [{protocol: TCP, port: peers}]
    - ports:
        - {protocol: TCP, port: monitoring}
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
  busbar-0.yaml: |
    admin:
      host: 127.0.0.1
      port: 9090
      users:
      - name: admin
        role: operator
        tokenFile: /etc/busbar/admin.token
    cell:
      members:
        busbar-0: busbar-0.busbar-nodes:7401
        busbar-1: busbar-1.busbar-nodes:7401
        busbar-2: busbar-2.busbar-nodes:7401
      name: main
    data: /var/lib/busbar/main
    encryption:
      rootKey:
        file: /etc/busbar/root.key
    identities:
      file: /var/lib/busbar/main/identities.json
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
      port: 9091
    node: busbar-0
    peers:
      certificate: /etc/busbar/busbar-0.pem
      host: 0.0.0.0
      key: /etc/busbar/busbar-0.key
      port: 7401
      roots: /etc/busbar/ca.pem
    trustDomain: example.com
  busbar-1.yaml: |
    admin:
      host: 127.0.0.1
      port: 9090
      users:
      - name: admin
        role: operator
        tokenFile: /etc/busbar/admin.token
    cell:
      members:
        busbar-0: busbar-0.busbar-nodes:7401
        busbar-1: busbar-1.busbar-nodes:7401
        busbar-2: busbar-2.busbar-nodes:7401
      name: main
    data: /var/lib/busbar/main
    encryption:
      rootKey:
        file: /etc/busbar/root.key
    identities:
      file: /var/lib/busbar/main/identities.json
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
      port: 9091
    node: busbar-1
    peers:
      certificate: /etc/busbar/busbar-1.pem
      host: 0.0.0.0
      key: /etc/busbar/busbar-1.key
      port: 7401
      roots: /etc/busbar/ca.pem
    trustDomain: example.com
  busbar-2.yaml: |
    admin:
      host: 127.0.0.1
      port: 9090
      users:
      - name: admin
        role: operator
        tokenFile: /etc/busbar/admin.token
    cell:
      members:
        busbar-0: busbar-0.busbar-nodes:7401
        busbar-1: busbar-1.busbar-nodes:7401
        busbar-2: busbar-2.busbar-nodes:7401
      name: main
    data: /var/lib/busbar/main
    encryption:
      rootKey:
        file: /etc/busbar/root.key
    identities:
      file: /var/lib/busbar/main/identities.json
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
      port: 9091
    node: busbar-2
    peers:
      certificate: /etc/busbar/busbar-2.pem
      host: 0.0.0.0
      key: /etc/busbar/busbar-2.key
      port: 7401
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
    - {name: peers, port: 7401, targetPort: peers}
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
            - {name: BUSBAR_UPDATE_TEMPLATE, value: "1e9143e25823ad6a2cfd26852aa20b4210aba8de5c47d68a0e265609ff2a38e9"}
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
    checksum/template: "1e9143e25823ad6a2cfd26852aa20b4210aba8de5c47d68a0e265609ff2a38e9"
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
        - name: "busbar"
          image: busbar:latest
          imagePullPolicy: IfNotPresent
          args: [serve, --config, /etc/busbar/$(POD_NAME).yaml]
          env:                   # for `kubectl exec busbar-0 -c busbar -- busbar ...`
            - name: POD_NAME
              valueFrom: {fieldRef: {apiVersion: v1, fieldPath: metadata.name}}
            - {name: BUSBAR_CONFIG, value: /etc/busbar/$(POD_NAME).yaml}
            - {name: BUSBAR_ADMIN, value: "http://127.0.0.1:9090"}
          ports:
            - {name: api, containerPort: 8443}
            - {name: monitoring, containerPort: 9091}
            - {name: peers, containerPort: 7401}
          startupProbe:          # a large store may take minutes to open after a crash
            httpGet: {path: /livez, port: monitoring}
            periodSeconds: 5
            failureThreshold: 720
          livenessProbe:         # a member that becomes active opens its store first
            httpGet: {path: /livez, port: monitoring}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 60
          readinessProbe:
            httpGet: {path: /readyz, port: monitoring}
            periodSeconds: 5
            timeoutSeconds: 5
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
          requests: {storage: 20Gi}
      status: {phase: Pending}
