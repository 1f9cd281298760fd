{{/* The configuration of one node. Takes `values`, `layout`, `cell` and `node`. */}}
{{- define "busbar.configuration" -}}
{{- $v := .values -}}
{{- $cell := .cell -}}
{{- $own := mergeOverwrite (deepCopy $v.config) (deepCopy (get $v.cellConfig $cell.name | default dict)) -}}
{{- $data := printf "/var/lib/busbar/%s" $cell.name -}}
{{- $user := dict "name" "admin" "role" "operator" "tokenFile" "/etc/busbar/admin.token" -}}
{{- $api := dict "host" .layout.anyHost "port" 8443 "tls" (dict "certificate" "/etc/busbar/api.pem" "key" "/etc/busbar/api.key") -}}
{{- if $cell.index -}}
  {{- $api = dict "host" "127.0.0.1" "port" (add 8081 $cell.index) -}}
{{- else if $v.trustedProxies -}}
  {{- $_ := set $api "trustedProxies" $v.trustedProxies -}}
{{- end -}}
{{- $c := dict "cell" $cell.name "node" .node.name "data" $data "listeners" (list $api) "log" (dict "format" "json")
      "admin" (dict "host" "127.0.0.1" "port" $cell.admin "users" (list $user))
      "monitoring" (dict "host" .layout.anyHost "port" $cell.monitoring) -}}
{{- if not (dig "encryption" "rootKey" "" $own) -}}
  {{- $_ := set $c "encryption" (dict "rootKey" (dict "file" "/etc/busbar/root.key")) -}}
{{- end -}}
{{- if ne $v.mode "node" -}}
  {{- $_ := set $c "trustDomain" $v.trustDomain -}}
  {{- $_ = set $c "peers" (dict "certificate" (printf "/etc/busbar/%s.pem" .node.name) "key" (printf "/etc/busbar/%s.key" .node.name)
        "roots" "/etc/busbar/ca.pem") -}}
{{- end -}}
{{- if .layout.replicated -}}
  {{- $members := dict -}}
  {{- range $cell.nodes }}{{ $_ := set $members .name .address }}{{ end -}}
  {{- $_ := set $c "cell" (dict "name" $cell.name "members" $members) -}}
  {{- $_ = merge $c.peers (dict "host" .layout.anyHost "port" $cell.peers) -}}
  {{- $_ = set $c "identities" (dict "file" (printf "%s/identities.json" $data) "sealingKeyFile" "/etc/busbar/identities.key") -}}
{{- else -}}
  {{- $_ := set $c "endpoints" (dict "sealingKeyFile" "/etc/busbar/sealing.key") -}}
{{- end -}}
{{- if eq $v.mode "edge" -}}
  {{- $_ := set $c "uplink" (dict "retentionHours" 336) -}}
{{- end -}}
{{- if eq $v.mode "cluster" -}}
  {{- $_ := set $c.cell "preferredLeader" (index $cell.nodes (int (mod $cell.index (len $cell.nodes)))).name -}}
  {{- $seeds := list -}}
  {{- range (index .layout.cells (int (mod (add1 $cell.index) (len .layout.cells)))).nodes -}}
    {{- $seeds = append $seeds .address -}}
  {{- end -}}
  {{- $_ = set $c "gossip" (dict "host" .node.pod "port" $cell.gossip "keyRing" "/etc/busbar/gossip.keys" "seeds" $seeds) -}}
  {{- if not $cell.index }}{{ $_ = set $c "gateway" (dict "enabled" true) }}{{ end -}}
{{- end -}}
{{- toYaml (mergeOverwrite $c $own) -}}
{{- end -}}

{{/* The data of the ConfigMap. */}}
{{- define "busbar.files" -}}
{{- $layout := include "busbar.layout" . | fromJson -}}
{{- $files := dict -}}
{{- range $cell := $layout.cells -}}
  {{- range .nodes -}}
    {{- $text := include "busbar.configuration" (dict "values" $.Values "layout" $layout "cell" $cell "node" .) -}}
    {{- $_ := set $files .file (printf "%s\n" $text) -}}
  {{- end -}}
{{- end -}}
{{- toYaml $files -}}
{{- end -}}

{{/* The ConfigMap that new pods mount. With a name of its own, a faulty configuration reaches only the pods that an update replaces. */}}
{{- define "busbar.configMap" -}}
{{ .Values.name }}{{ if .Values.restartOnConfigChange }}-{{ include "busbar.files" . | sha256sum | trunc 10 }}{{ end }}
{{- end -}}
