{{/* The pod template of the StatefulSet. */}}
{{- define "busbar.pod" -}}
{{- $v := .Values -}}
{{- $layout := include "busbar.layout" . | fromJson -}}
metadata:
  labels:
    {{- toYaml (merge (dict "app" $v.name) $v.podLabels) | nindent 4 }}
  {{- with $v.podAnnotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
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
  # A stop takes at most twice stopTimeoutSeconds and 11 s, after the delay.
  {{- $stop := 10 }}
  {{- range prepend (values $v.cellConfig) $v.config }}{{ $stop = max $stop (.stopTimeoutSeconds | default 0) }}{{ end }}
  terminationGracePeriodSeconds: {{ max 60 (add 15 (max 5 $layout.stopDelay) (mul 2 $stop)) }}
  securityContext:
    {{- include "busbar.podSecurity" . | nindent 4 }}
  containers:
    {{- range $layout.cells }}
    {{- include "busbar.container" (dict "root" $ "layout" $layout "cell" .) | nindent 4 }}
    {{- end }}
  volumes:
    - name: files
      projected:
        defaultMode: 0440
        sources:
          - configMap: {name: {{ include "busbar.configMap" . }}}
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
{{- end -}}
