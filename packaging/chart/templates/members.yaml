{{- if and .Values.replicas (not .Values.restore.file) -}}
# Adds new shards, and removes the members whose pods were scaled away, the highest id first. The
# template of a job can't change, so its name has a hash of the values.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-members-{{ include "holdfast.jobSuffix" . }}
  {{- if not (include "holdfast.isRelease" .) }}
  annotations: {argocd.argoproj.io/hook: Sync}  # otherwise Argo CD would miss the finished job
  {{- end }}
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
              {{- if rest $names }}
              pods_of() { seq -s, -f "$1-%g.$1-nodes.$POD_NAMESPACE.svc:6379" 0 2; }
              slots_of_last() { holdfast shard status | sed -n 's/^{{ len $names }}  *\([0-9]*\) .*/\1/p'; }
              holdfast member list >/dev/null  # fails until the store answers
              before=$(slots_of_last)
              {{- range $name := rest $names }}
              until holdfast shard add --no-rebalance "$(pods_of {{ $name }})"; do
                # The next attempt of the job would not know that the last shard is new.
                [ -z "$before" ] && [ -n "$(slots_of_last)" ] || exit 1
                sleep 2
              done
              {{- end }}
              # Slots move only if the store has just grown.
              until after=$(slots_of_last) && [ -n "$after" ]; do sleep 2; done
              if [ -z "$before" ] && [ "$after" = 0 ]; then
                # After `holdfast shard cancel`, the shard has some slots, and the job ends.
                until holdfast shard rebalance; do
                  [ $? = 4 ] || [ "$(slots_of_last)" = 0 ] || break
                  sleep 10
                done
              fi
              {{- end }}
              {{- range $at, $name := $names }}
              {{- if $at }}
              export HOLDFAST_ENDPOINTS="$(pods_of {{ $name }})"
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
