{{- if .Values.tls.issuerRef -}}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ include "holdfast.name" . }}
  {{- include "holdfast.labels" (list .) | indent 2 | trimAll " " }}
spec:
  secretName: {{ include "holdfast.tlsSecret" . }}
  issuerRef: {{ toJson .Values.tls.issuerRef }}
  usages: [digital signature, key encipherment, server auth, client auth]
  # With tls-auth-clients, the nodes and the jobs log in as this user.
  commonName: default
  dnsNames:
    - "*.{{ include "holdfast.name" . }}-nodes.{{ .Release.Namespace }}.svc"
    {{- /* A rollback leaves added shards running, so the certificate names every shard that can exist. */}}
    {{- range untilStep 2 33 1 }}
    - "*.{{ include "holdfast.name" $ }}-s{{ . }}-nodes.{{ $.Release.Namespace }}.svc"
    {{- end }}
    - {{ include "holdfast.name" . }}
    - {{ include "holdfast.name" . }}.{{ .Release.Namespace }}
    - {{ include "holdfast.name" . }}.{{ .Release.Namespace }}.svc
    - {{ include "holdfast.name" . }}.{{ .Release.Namespace }}.svc.cluster.local
    {{- range .Values.tls.extraNames }}
    - {{ quote . }}
    {{- end }}
{{- end }}
