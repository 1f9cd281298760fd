{{/* Refuses values that contradict each other, with better messages than the schema could give. */}}
{{- define "busbar.checkValues" -}}
{{- $v := .Values -}}
{{- $replicated := has $v.mode (list "cell" "cluster") -}}
{{- range $name, $_ := $v.cellConfig -}}
  {{- if not (and (eq $v.mode "cluster") (has $name $v.cells)) -}}
    {{- fail (printf "cellConfig.%s: needs mode cluster, and this name in cells" $name) -}}
  {{- end -}}
{{- end -}}
{{- range $own := prepend (values $v.cellConfig) $v.config -}}
  {{- range list "node" "data" "listeners" "monitoring" "trustDomain" "role" "cell.name" "cell.members" "admin.host" "admin.port"
        "peers.host" "peers.port" "peers.certificate" "peers.key" "gossip.host" "gossip.port" -}}
    {{- $path := splitList "." . -}}
    {{- if hasKey (ternary $own (get $own (first $path) | default dict) (eq (len $path) 1)) (last $path) -}}
      {{- fail (printf "config.%s: the chart sets this key" .) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- if and (not $replicated) (not $v.config.accounts) -}}
  {{- fail (printf "config.accounts: mode %s needs an account" $v.mode) -}}
{{- end -}}
{{- if and (not $replicated) (or $v.peerServices.enabled $v.networkPolicy.peersFrom $v.config.cell) -}}
  {{- fail "peerServices, networkPolicy.peersFrom and config.cell need mode cell or cluster" -}}
{{- end -}}
{{- if ne (eq $v.mode "edge") (not (empty (dig "uplink" "seeds" "" $v.config))) -}}
  {{- fail "config.uplink.seeds: required with mode edge, and only there" -}}
{{- end -}}
{{- if and (eq $v.mode "cluster") $v.config.accounts -}}
  {{- fail "config.accounts: an account lives in one cell, so declare it in cellConfig" -}}
{{- end -}}
{{- $peers := $v.certManager.peers -}}
{{- if and $peers.issuerRef (eq $v.mode "node") -}}
  {{- fail "certManager.peers: mode node has no peers" -}}
{{- end -}}
{{- if or (ne (empty $peers.issuerRef) (empty $peers.accounts)) (and $peers.organizations (not $peers.issuerRef)) -}}
  {{- fail "certManager.peers: needs both issuerRef and accounts" -}}
{{- end -}}
{{- if and (eq $v.mode "edge") (has "*" (concat $peers.accounts $peers.organizations)) -}}
  {{- fail "certManager.peers: with a wildcard, an edge could act for everybody" -}}
{{- end -}}
{{- if and $v.certManager.api.dnsNames (not $v.certManager.api.issuerRef) -}}
  {{- fail "certManager.api.dnsNames: needs issuerRef" -}}
{{- end -}}
{{- if hasKey $v.podLabels "app" -}}
  {{- fail "podLabels.app: the chart sets this label" -}}
{{- end -}}
{{- end -}}

{{/* Each node's name, data directory and peer port, from the data of a ConfigMap. */}}
{{- define "busbar.nodes" -}}
{{- $nodes := list -}}
{{- range $file, $text := . -}}
  {{- $c := fromYaml $text -}}
  {{- if $c.data -}}
    {{- $nodes = append $nodes (printf "%s in %s%s" $c.node $c.data (printf ":%v" (dig "peers" "port" "" $c) | trimSuffix ":")) -}}
  {{- end -}}
{{- end -}}
{{- join ", " $nodes -}}
{{- end -}}

{{/* Refuses an upgrade after which nodes would not find their data or their members. Without a cluster, it checks nothing. */}}
{{- define "busbar.checkUpgrade" -}}
{{- with (lookup "v1" "ConfigMap" .Release.Namespace .Values.name).data -}}
  {{- $installed := include "busbar.nodes" . -}}
  {{- $wanted := include "busbar.nodes" (include "busbar.files" $ | fromYaml) -}}
  {{- if ne $installed $wanted -}}
    {{- fail (printf "mode, cell, cells and members cannot change: the installed nodes are %s, and these values have %s" $installed $wanted) -}}
  {{- end -}}
{{- end -}}
{{- end -}}
