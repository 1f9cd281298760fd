{{- $v := .Values -}}
{{- $layout := include "busbar.layout" . | fromJson -}}
{{- $isDualStack := eq (toString $v.ipFamily) "DualStack" -}}
{{- if $layout.replicated -}}
# For clients: leads to all pods that can serve.
{{- else -}}
# For clients. A node with a full disk is not ready, but its consumers must reach it to make room.
{{- end }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $v.name }}
  {{- with $v.service.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  {{- if ne $v.service.type "ClusterIP" }}
  type: {{ $v.service.type }}
  {{- end }}
  {{- if $isDualStack }}
  ipFamilyPolicy: PreferDualStack
  {{- end }}
  selector: {app: {{ $v.name }}}
  {{- if not $layout.replicated }}
  publishNotReadyAddresses: true
  {{- end }}
  ports:
    - {name: api, port: {{ $v.service.port }}, targetPort: api}
    {{- range $v.service.extraPorts }}
    - {name: {{ .name }}, port: {{ .port }}, targetPort: {{ .name }}}
    {{- end }}
{{- if $layout.replicated }}
---
# Gives each pod a name, such as {{ $v.name }}-0.{{ $v.name }}-nodes, also before it is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $v.name }}-nodes
spec:
  selector: {app: {{ $v.name }}}
  clusterIP: None
  publishNotReadyAddresses: true
  ports:
    {{- range $layout.cells }}
    - {name: peers{{ .suffix }}, port: {{ .peers }}, targetPort: peers{{ .suffix }}}
    {{- end }}
{{- end }}
{{- if $v.peerServices.enabled }}
{{- range $layout.pods }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ . }}-peers
  {{- with $v.peerServices.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  type: {{ $v.peerServices.type }}
  {{- if $isDualStack }}
  ipFamilyPolicy: PreferDualStack
  {{- end }}
  selector: {statefulset.kubernetes.io/pod-name: {{ . }}}
  publishNotReadyAddresses: true
  ports:
    {{- range $layout.cells }}
    - {name: peers{{ .suffix }}, port: {{ .peers }}, targetPort: peers{{ .suffix }}}
    {{- end }}
{{- end }}
{{- end }}
