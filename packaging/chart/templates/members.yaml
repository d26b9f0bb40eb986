{{- if and .Values.replicas (not .Values.restore.file) -}}
# Removes the members whose pods were scaled away, the highest id first. The template of a job can't
# change, so its name has a hash of the values.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-members-{{ include "holdfast.jobSuffix" . }}
spec:
  {{- /* Helm's --wait needs each object to exist until all are ready. The next revision deletes the job. */}}
  {{- if not (include "holdfast.isRelease" .) }}
  ttlSecondsAfterFinished: 0  # so that the next `kubectl apply` can make it anew
  {{- end }}
  backoffLimit: 1000
  template:
    spec:
      {{- include "holdfast.pod" . | nindent 6 }}
      restartPolicy: OnFailure
      containers:
        - name: members
          {{- include "holdfast.container" . | nindent 10 }}
          command:
            - /bin/sh
            - -ec
            - |
              {{- $names := splitList " " (include "holdfast.shards" .) }}
              {{- range $name := rest $names }}
              holdfast shard add --no-rebalance "{{ $name }}-0.{{ $name }}-nodes.$POD_NAMESPACE.svc:6379"
              {{- end }}
              {{- if rest $names }}
              holdfast shard rebalance
              {{- end }}
              {{- range $at, $name := $names }}
              {{- if $at }}
              export HOLDFAST_ENDPOINTS="{{ $name }}-0.{{ $name }}-nodes.$POD_NAMESPACE.svc:6379"
              {{- end }}
              members=$(holdfast member list)
              of_pods=$(echo "$members" | sed -n 's/^ *\([0-9][0-9]*\) .* {{ $name }}-[0-9]*\.{{ $name }}-nodes\..*/\1/p')
              for id in $(echo "$of_pods" | sort -rn); do
                if [ "$id" -gt "$REPLICAS" ]; then holdfast member remove "$id"; fi
              done
              {{- end }}
          env:
            {{- include "holdfast.client" . | nindent 12 }}
            - name: REPLICAS  # is read at each attempt, so that a late one undoes no later change
              valueFrom: {configMapKeyRef: {name: {{ .Release.Name }}-size, key: replicas}}
          resources:
            requests: {cpu: 10m, memory: 64Mi}
            limits: {memory: 256Mi}
      {{- if include "holdfast.tlsSecret" . }}
          volumeMounts:
            {{- include "holdfast.tlsMount" . | nindent 12 }}
      volumes:
        {{- include "holdfast.tlsVolume" . | nindent 8 }}
      {{- end }}
{{- end }}
