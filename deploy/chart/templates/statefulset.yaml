{{- $v := .Values -}}
{{- $layout := include "busbar.layout" . | fromJson -}}
{{- $annotations := deepCopy $v.podAnnotations -}}
{{- if $v.restartOnConfigChange -}}
  {{- $_ := set $annotations "checksum/configuration" (include "busbar.files" . | sha256sum) -}}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $v.name }}
spec:
  serviceName: {{ $v.name }}{{ if $layout.replicated }}-nodes{{ end }}
  replicas: {{ len $layout.pods }}
  {{- if $layout.replicated }}
  # The cell begins when all nodes have found each other, so none waits for another one to be ready.
  podManagementPolicy: Parallel
  # In an update, a node has this long to catch up before the next one is restarted.
  minReadySeconds: {{ $v.minReadySeconds }}
  {{- end }}
  {{- if $layout.updater }}
  # The controller replaces no pod: {{ $v.name }}-updater does. A change to OnDelete would fail with server-side apply.
  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: {{ len $layout.pods }}}}
  {{- end }}
  selector:
    matchLabels: {app: {{ $v.name }}}
  template:
    metadata:
      labels:
        {{- toYaml (merge (dict "app" $v.name) $v.podLabels) | nindent 8 }}
      {{- with $annotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- if $layout.replicated }}
      affinity:                  # each pod on a machine of its own
        podAntiAffinity:
          {{- if eq $v.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: {{ $v.name }}}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: {{ $v.name }}}
          {{- end }}
      {{- end }}
      {{- range $key, $value := set (pick $v "nodeSelector" "tolerations" "topologySpreadConstraints" "priorityClassName")
            "imagePullSecrets" $v.image.pullSecrets }}
      {{- if $value }}
      {{ $key }}: {{ toJson $value }}
      {{- end }}
      {{- end }}
      serviceAccountName: {{ $v.serviceAccount.name | default $v.name }}
      automountServiceAccountToken: {{ $v.serviceAccount.mountToken }}
      enableServiceLinks: false
      # A stop takes at most twice stopTimeoutSeconds and 11 s.
      {{- $stop := 0 }}
      {{- range prepend (values $v.cellConfig) $v.config }}{{ $stop = max $stop (.stopTimeoutSeconds | default 0) }}{{ end }}
      terminationGracePeriodSeconds: {{ max 60 (add 20 (mul 2 $stop)) }}
      securityContext:
        {{- include "busbar.podSecurity" . | nindent 8 }}
      containers:
        {{- range $layout.cells }}
        {{- include "busbar.container" (dict "root" $ "layout" $layout "cell" .) | nindent 8 }}
        {{- end }}
      volumes:
        - name: files
          projected:
            defaultMode: 0440
            sources:
              - configMap: {name: {{ $v.name }}}
              - secret: {name: {{ $v.secrets.keys | default $v.name }}}
              - secret:
                  name: {{ include "busbar.apiSecret" . }}
                  items: [{key: tls.crt, path: api.pem}, {key: tls.key, path: api.key}]
              {{- if $v.certManager.peers.issuerRef }}
              {{- range $layout.cells }}
              {{- range .nodes }}
              - secret:
                  name: {{ include "busbar.peerSecret" (dict "name" $v.name "node" .name) }}
                  items: [{key: tls.crt, path: {{ .name }}.pem}, {key: tls.key, path: {{ .name }}.key}]
              {{- end }}
              {{- end }}
              {{- end }}
              {{- range $v.secrets.extra }}
              - secret: {name: {{ quote . }}}
              {{- end }}
  volumeClaimTemplates:          # with all defaults, so that `kubectl apply` changes nothing when nothing has changed
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        volumeMode: Filesystem
        {{- with $v.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ $v.storage.size | default (printf "%dGi" (mul 20 (len $layout.cells))) }}}
      status: {phase: Pending}
