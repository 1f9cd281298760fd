{{- $v := .Values -}}
{{- if $v.prometheus.podMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $v.name }}
  labels: {{ toJson $v.prometheus.labels }}
spec:
  selector:
    matchLabels: {app: {{ $v.name }}}
  podMetricsEndpoints:
    {{- range (include "busbar.layout" . | fromJson).cells }}
    - port: monitoring{{ .suffix }}
      # The alerts select this job.
      relabelings: [{action: replace, targetLabel: job, replacement: busbar}]
    {{- end }}
{{- end }}
{{- if $v.prometheus.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $v.name }}
  labels: {{ toJson $v.prometheus.labels }}
spec:
  {{- .Files.Get "alerts.yaml" | required "the chart lacks alerts.yaml" | fromYaml | toYaml | nindent 2 }}
{{- end }}
