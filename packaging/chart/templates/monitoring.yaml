{{- if .Values.monitoring.serviceMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ .Release.Name }}
  labels: {{ toJson .Values.monitoring.labels }}
spec:
  # This service also leads to the nodes that are not ready.
  selector:
    matchLabels: {app.kubernetes.io/name: {{ .Release.Name }}, app.kubernetes.io/component: nodes}
  endpoints:
    - port: http
      interval: 15s
      {{- with include "holdfast.tlsSecret" . }}
      scheme: https
      tlsConfig:
        ca: {secret: {name: {{ . }}, key: ca.crt}}
        serverName: {{ $.Release.Name }}-0.{{ $.Release.Name }}-nodes.{{ $.Release.Namespace }}.svc
      {{- end }}
{{- end }}
{{- if .Values.monitoring.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ .Release.Name }}
  labels: {{ toJson .Values.monitoring.labels }}
spec:
  {{- .Files.Get "alerts.yml" | required "the chart has no alerts.yml" | nindent 2 }}
{{- end }}
