{{/* The pods, their containers and their nodes, as JSON. All other templates take names and ports from here. */}}
{{- define "busbar.layout" -}}
{{- $v := .Values -}}
{{- $isCluster := eq $v.mode "cluster" -}}
{{- $replicated := or $isCluster (eq $v.mode "cell") -}}
{{- $pods := list -}}
{{- range until (ternary (int $v.members) 1 $replicated) -}}
  {{- $pods = append $pods (printf "%s-%d" $v.name .) -}}
{{- end -}}
{{- $cells := list -}}
{{- range $index, $name := ternary $v.cells (list $v.cell) $isCluster -}}
  {{- $cell := dict "name" $name "index" $index "container" "busbar" "suffix" "" "admin" 9090 "monitoring" 9091 "peers" 7401 -}}
  {{- if $isCluster -}}
    {{- $cell = dict "name" $name "index" $index "container" $name "suffix" (printf "-%s" $name) "admin" (add 9091 $index)
          "monitoring" (add 9101 $index) "peers" (add 7401 $index) "gossip" (add 7501 $index) -}}
  {{- end -}}
  {{- $nodes := list -}}
  {{- range $number, $pod := $pods -}}
    {{- $nodes = append $nodes (dict "pod" $pod "name" (ternary (printf "%s-%d" $name $number) $pod $isCluster)
          "file" (ternary (printf "%s%s.yaml" $pod $cell.suffix) "main.yaml" $replicated)
          "address" (printf "%s.%s-nodes:%v" $pod $v.name $cell.peers)) -}}
  {{- end -}}
  {{- $cells = append $cells (set $cell "nodes" $nodes) -}}
{{- end -}}
{{- /* With `helm upgrade --reuse-values`, the values that an earlier chart lacked have no defaults. */ -}}
{{- $updater := and $replicated (dig "enabled" true ($v.updater | default dict)) -}}
{{- $anyHost := ternary "0.0.0.0" "::" (eq ($v.ipFamily | default "IPv4") "IPv4") -}}
{{- $sleeps := and $replicated (semverCompare ">=1.30-0" .Capabilities.KubeVersion.Version) -}}
{{- $stopDelay := ternary (int (dig "stopDelaySeconds" 5 (merge (dict) $v))) 0 $sleeps -}}
{{- toJson (dict "stopDelay" $stopDelay "replicated" $replicated "pods" $pods "cells" $cells "updater" $updater "anyHost" $anyHost) -}}
{{- end -}}

{{- define "busbar.apiSecret" -}}
{{ .Values.secrets.api | default (printf "%s-api" .Values.name) }}
{{- end -}}

{{/* The secret that cert-manager writes for a node. Takes the release's name and the node's. */}}
{{- define "busbar.peerSecret" -}}
{{ .name }}-peer-{{ trimPrefix (printf "%s-" .name) .node }}
{{- end -}}
