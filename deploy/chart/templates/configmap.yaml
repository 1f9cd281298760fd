{{- include "busbar.checkValues" . -}}
{{- include "busbar.checkUpgrade" . -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Values.name }}
data:
  {{- include "busbar.files" . | nindent 2 }}
