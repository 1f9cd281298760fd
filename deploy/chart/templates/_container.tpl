{{/* The container of one cell. Takes `root`, `layout` and `cell`. */}}
{{- define "busbar.container" -}}
{{- $v := .root.Values -}}
{{- $cell := .cell -}}
{{- $file := printf "/etc/busbar/$(POD_NAME)%s.yaml" $cell.suffix -}}
- name: {{ $cell.container | quote }}
  image: {{ include "busbar.image" .root }}
  imagePullPolicy: {{ $v.image.pullPolicy }}
  {{- if .layout.replicated }}
  args: [serve, --config, {{ $file }}]
  {{- end }}
  env:                   # for `kubectl exec {{ $v.name }}-0 -c {{ $cell.container }} -- busbar ...`
    {{- if .layout.replicated }}
    - name: POD_NAME
      valueFrom: {fieldRef: {apiVersion: v1, fieldPath: metadata.name}}
    - {name: BUSBAR_CONFIG, value: {{ $file }}}
    {{- end }}
    - {name: BUSBAR_ADMIN, value: "http://127.0.0.1:{{ $cell.admin }}"}
    {{- if $cell.index }}
    # A container that exits, or that a probe kills, would take the gateway of its pod out of the service.
    - {name: BUSBAR_SUPERVISE, value: "1"}
    {{- else if rest .layout.cells }}
    {{- $ports := list }}
    {{- range rest .layout.cells }}{{ $ports = append $ports (toString .monitoring) }}{{ end }}
    {{- $hosts := list }}
    {{- range .layout.pods }}{{ $hosts = append $hosts (printf "%s.%s-nodes" . $v.name) }}{{ end }}
    # The readiness of this container covers all cells of the pod.
    - {name: BUSBAR_POD_PORTS, value: {{ join " " $ports | quote }}}
    - {name: BUSBAR_POD_HOSTS, value: {{ join " " $hosts | quote }}}
    {{- end }}
    {{- range $v.env }}
    - {{ toJson . }}
    {{- end }}
  ports:
    {{- if not $cell.index }}
    - {name: api, containerPort: 8443}
    {{- range $v.service.extraPorts }}
    - {name: {{ .name }}, containerPort: {{ .port }}}
    {{- end }}
    {{- end }}
    - {name: monitoring{{ $cell.suffix }}, containerPort: {{ $cell.monitoring }}}
    {{- if .layout.replicated }}
    - {name: peers{{ $cell.suffix }}, containerPort: {{ $cell.peers }}}
    {{- end }}
    {{- if $cell.gossip }}
    - {name: gossip{{ $cell.suffix }}, containerPort: {{ $cell.gossip }}, protocol: UDP}
    {{- end }}
  startupProbe:          # a large store may take minutes to open after a crash
    httpGet: {path: /livez, port: monitoring{{ $cell.suffix }}}
    periodSeconds: 5
    failureThreshold: 720
  {{- if not $cell.index }}
  livenessProbe:{{ if .layout.replicated }}         # a member that becomes active opens its store first{{ end }}
    httpGet: {path: /livez, port: monitoring{{ $cell.suffix }}}
    periodSeconds: 10
    timeoutSeconds: 10
    failureThreshold: {{ ternary 60 6 .layout.replicated }}
  readinessProbe:
    httpGet: {path: /readyz, port: monitoring{{ $cell.suffix }}}
    periodSeconds: 5
    timeoutSeconds: 5
    {{- if rest .layout.cells }}
    failureThreshold: 4  # a cell that has lost its leader ceases to count within this time
    {{- end }}
  {{- end }}
  {{- with .layout.stopDelay }}
  lifecycle:             # new connections still arrive until the service's endpoints have changed everywhere
    preStop: {sleep: {seconds: {{ . }}}}
  {{- end }}
  resources:
    {{- include "busbar.resources" (dict "values" $v "cell" $cell) | nindent 4 }}
  securityContext:
    allowPrivilegeEscalation: false
    readOnlyRootFilesystem: true
    capabilities: {drop: [ALL]}
  volumeMounts:
    - {name: files, mountPath: /etc/busbar, readOnly: true}
    - {name: data, mountPath: /var/lib/busbar}
{{- end -}}

{{/* The resources of a container. Without a memory limit, a node would size itself for the whole machine. Takes `values` and `cell`. */}}
{{- define "busbar.resources" -}}
{{- $resources := deepCopy .values.resources -}}
{{- $limits := $resources.limits | default dict -}}
{{- if not $limits.memory -}}
  {{- $request := toString (get ($resources.requests | default dict) "memory" | default 0) -}}
  {{- $unit := regexFind "[kKMGT]i?$" $request -}}
  {{- $bytes := dict "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 -}}
  {{- $requested := divf (mulf (trimSuffix $unit $request | float64) (get $bytes $unit)) 1048576 | ceil -}}
  {{- $own := get (get .values.cellConfig .cell.name | default dict) "memoryMegabytes" | default .values.config.memoryMegabytes -}}
  {{- $megabytes := max 2048 $requested ($own | default 0) -}}
  {{- /* The API server's spelling, so that tools see no difference. */ -}}
  {{- $_ := set $limits "memory" (ternary (printf "%dGi" (div $megabytes 1024)) (printf "%dMi" $megabytes) (eq (mod $megabytes 1024) 0)) -}}
{{- end -}}
{{- toYaml (set $resources "limits" $limits) -}}
{{- end -}}

{{- define "busbar.image" -}}
{{- $image := .Values.image -}}
{{ $image.repository }}{{ ternary (printf ":%s" ($image.tag | default .Chart.AppVersion)) (printf "@%s" $image.digest) (empty $image.digest) }}
{{- end -}}

{{/* The security context of a pod. */}}
{{- define "busbar.podSecurity" -}}
{{- $user := .Values.user | default 65532 -}}
runAsNonRoot: true
{{- if ne (toString $user) "platform" }}
runAsUser: {{ int64 $user }}
runAsGroup: {{ int64 $user }}
fsGroup: {{ int64 $user }}
{{- end }}
fsGroupChangePolicy: OnRootMismatch
seccompProfile: {type: RuntimeDefault}
{{- end -}}
