{{- include "busbar.checkValues" . -}}
{{- include "busbar.checkUpgrade" . -}}
{{- $v := .Values -}}
{{- $files := include "busbar.files" . | printf "%s\n" | fromYaml -}}
{{- $current := include "busbar.configMap" . -}}
{{- /* The next upgrade finds the installed nodes under the plain name. */ -}}
{{- $maps := dict $v.name $files $current $files -}}
{{- /* What the present pods mount stays as it is, because they may restart before their turn. */ -}}
{{- range (include "busbar.layout" . | fromJson).pods -}}
  {{- range dig "spec" "volumes" list (lookup "v1" "Pod" $.Release.Namespace .) -}}
    {{- if eq .name "files" -}}
      {{- $name := (first .projected.sources).configMap.name -}}
      {{- $data := (lookup "v1" "ConfigMap" $.Release.Namespace $name).data -}}
      {{- if and $data (ne $name $current) -}}
        {{- /* Helm takes a field over from kubectl only by changing it, and the next upgrade must be able to change these. */ -}}
        {{- $note := "\n# Kept for the pods that have mounted it.\n" -}}
        {{- if eq $name $v.name -}}
          {{- range $file, $text := $data }}{{ $_ := set $data $file (print (trimSuffix $note $text) $note) }}{{ end -}}
        {{- end -}}
        {{- $_ := set $maps $name $data -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- range $name, $data := $maps }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  {{- if ne $name $v.name }}
  annotations:                   # Argo CD renders without looking at the pods
    argocd.argoproj.io/sync-options: PruneLast=true
  {{- end }}
data:
  {{- toYaml $data | nindent 2 }}
{{- end }}
