{{- $v := .Values -}}
{{- $hours := mul 24 $v.certManager.days -}}
{{- /* Renewing after a third of the lifetime leaves time before BusbarCertificateNotRenewed fires. */ -}}
{{- $common := dict "duration" (printf "%dh0m0s" $hours) "renewBefore" (printf "%dh0m0s" (div (mul 2 $hours) 3))
      "privateKey" (dict "algorithm" "ECDSA" "size" 256 "rotationPolicy" "Always") -}}
{{- with $v.certManager.api.issuerRef }}
{{- $service := printf "%s.%s.svc" $v.name $.Release.Namespace }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $v.name }}-api
spec:
  secretName: {{ include "busbar.apiSecret" $ }}
  issuerRef: {{ toJson . }}
  {{- $names := $v.certManager.api.dnsNames | default (list $service $v.name "localhost") }}
  {{- if le (len (first $names)) 64 }}
  commonName: {{ first $names | quote }}
  {{- end }}
  dnsNames: {{ toJson $names }}
  usages: [digital signature, server auth]
  {{- toYaml $common | nindent 2 }}
{{- end }}
{{- $peers := $v.certManager.peers }}
{{- if $peers.issuerRef }}
{{- range $cell := (include "busbar.layout" . | fromJson).cells }}
{{- range .nodes }}
{{- $secret := include "busbar.peerSecret" (dict "name" $v.name "node" .name) }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $secret }}
spec:
  secretName: {{ $secret }}
  issuerRef: {{ toJson $peers.issuerRef }}
  commonName: {{ .name }}
  uris: ["spiffe://{{ $v.trustDomain }}/cell/{{ $cell.name }}/node/{{ .name }}"]
  dnsNames:
    {{- range $peers.accounts }}
    - "{{ . }}.account.{{ $v.trustDomain }}"
    {{- end }}
    {{- range $peers.organizations }}
    - "{{ . }}.organization.{{ $v.trustDomain }}"
    {{- end }}
    {{- if and (eq $v.mode "cluster") (not $cell.index) }}
    - gateway.role.{{ $v.trustDomain }}
    {{- end }}
  usages: [digital signature, server auth, client auth]
  {{- toYaml $common | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}
