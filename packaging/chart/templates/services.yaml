# For clients. It leads only to nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "holdfast.name" . }}
  {{- $service := .Values.service | default dict }}
  {{- include "holdfast.labels" (list .) | indent 2 | trimAll " " }}
  {{- with $service.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  {{- range $key := list "type" "loadBalancerSourceRanges" "ipFamilyPolicy" }}
  {{- with get $service $key }}
  {{ $key }}: {{ toJson . }}
  {{- end }}
  {{- end }}
  {{- $readsLocally := eq (get .Values.settings "read-mode" | toString) "local" }}
  {{- $prefersZone := kindIs "bool" $service.preferSameZone | ternary $service.preferSameZone $readsLocally }}
  {{- if and $prefersZone (semverCompare ">=1.31-0" .Capabilities.KubeVersion.Version) }}
  trafficDistribution: {{ semverCompare ">=1.35-0" .Capabilities.KubeVersion.Version | ternary "PreferSameZone" "PreferClose" }}
  {{- end }}
  selector: {holdfast/store: {{ include "holdfast.name" . }}}
  ports:
    - {name: redis, port: {{ $service.port | default 6379 | int }}, targetPort: 6379{{ with $service.nodePort }}, nodePort: {{ int . }}{{ end }}}
{{- include "holdfast.forEachShard" (list . "holdfast.names") }}

{{- define "holdfast.names" -}}
# Gives each pod its host name. No node is ready before the nodes have found each other, so the names
# must exist before that.
apiVersion: v1
kind: Service
metadata:
  name: {{ .name }}-nodes
  {{- include "holdfast.labels" (list . (dict "app.kubernetes.io/name" (include "holdfast.name" .) "app.kubernetes.io/component" "nodes")) | indent 2 | trimAll " " }}
  {{- include "holdfast.shardAnnotations" . }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: {{ .name }}}
  ports:
    - {name: redis, port: 6379}
    - {name: peers, port: 16379}
    - {name: http, port: 8379}
{{- end }}
