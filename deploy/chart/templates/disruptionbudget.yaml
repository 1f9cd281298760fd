{{- if and .Values.disruptionBudget.enabled (include "busbar.layout" . | fromJson).replicated -}}
# A drain of machines takes one pod at a time, so that a quorum keeps running.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Values.name }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: {{ .Values.name }}}
{{- end }}
