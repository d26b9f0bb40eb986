{{- if .Values.tls.issuerRef -}}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ .Release.Name }}
spec:
  secretName: {{ include "holdfast.tlsSecret" . }}
  issuerRef: {{ toJson .Values.tls.issuerRef }}
  usages: [digital signature, key encipherment, server auth, client auth]
  # With tls-auth-clients, the nodes and the jobs log in as this user.
  commonName: default
  dnsNames:
    - "*.{{ .Release.Name }}-nodes.{{ .Release.Namespace }}.svc"
    {{- /* A rollback leaves later shards running, so the certificate has the names of all that can exist. */}}
    {{- range untilStep 2 33 1 }}
    - "*.{{ $.Release.Name }}-s{{ . }}-nodes.{{ $.Release.Namespace }}.svc"
    {{- end }}
    - {{ .Release.Name }}
    - {{ .Release.Name }}.{{ .Release.Namespace }}
    - {{ .Release.Name }}.{{ .Release.Namespace }}.svc
    - {{ .Release.Name }}.{{ .Release.Namespace }}.svc.cluster.local
    {{- range .Values.tls.extraNames }}
    - {{ quote . }}
    {{- end }}
{{- end }}
