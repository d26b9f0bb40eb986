{{/* Formats a value as text. Helm reads numbers as floats, which would otherwise be printed with an exponent. */}}
{{- define "holdfast.text" -}}
{{ if kindIs "float64" . }}{{ int64 . }}{{ else }}{{ . }}{{ end }}
{{- end }}

{{/* Converts a quantity of Kubernetes, such as 2Gi or 500M, to bytes. Other forms give 0. */}}
{{- define "holdfast.quantity" -}}
{{- $units := dict "" 1 "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 }}
{{- $text := include "holdfast.text" . }}
{{- $unit := regexFind "[A-Za-z]*$" $text }}
{{- mulf (trimSuffix $unit $text) (get $units $unit | default 0) | int64 }}
{{- end }}

{{/*
Converts a Holdfast size, such as 1300mb, to bytes. As in Redis, 1m is 1000k, and 1mb is 1024kb.
Arguments: (list NAME_FOR_ERRORS SIZE).
*/}}
{{- define "holdfast.size" -}}
{{- $text := include "holdfast.text" (last .) | lower | nospace }}
{{- if not (regexMatch `^(\d+b?|\d*\.?\d+[kmgt]i?b?)$` $text) }}
{{- fail (print (first .) " is " (last .) ", which is not a size such as 64mb or 1.5gb") }}
{{- end }}
{{- $power := get (dict "" 0 "k" 1 "m" 2 "g" 3 "t" 4) (regexFind "[kmgt]" $text) }}
{{- $bytes := regexFind `^[\d.]+` $text | float64 }}
{{- range until $power }}{{ $bytes = mulf $bytes (ternary 1000 1024 (regexMatch "[kmgt]$" $text)) }}{{ end }}
{{- $bytes | int64 }}
{{- end }}

{{/* A node's resources. The memory request is capped at the limit, because Kubernetes rejects a higher one. */}}
{{- define "holdfast.resources" -}}
{{- $memory := .Values.memory }}
{{- $fits := le (include "holdfast.quantity" $memory.request | int64) (include "holdfast.quantity" $memory.limit | int64) -}}
requests: {cpu: {{ .Values.cpu }}, memory: {{ ternary $memory.request $memory.limit $fits }}}
limits: {memory: {{ $memory.limit }}}
{{- end }}

{{/*
The highest maxmemory that a node accepts, in MiB. This follows src/config/memory_limit.cpp and the limits of the settings,
and a test compares the results with the server's.
*/}}
{{- define "holdfast.highestMaxmemory" -}}
{{- $mib := 1048576 }}
{{- /* Round down to whole pages, as a cgroup does. */}}
{{- $limit := mul (div (include "holdfast.quantity" .Values.memory.limit) 4096) 4096 }}
{{- if lt $limit (mul 128 $mib) }}
{{- fail (print "memory.limit is " .Values.memory.limit ", but a node needs at least 128Mi") }}
{{- end }}
{{- $given := dict }}
{{- $percent := 0 }}
{{- $most := mul 1024 1024 $mib }}
{{- range $key, $range := dict "max-key-bytes" (list 1 (mul 512 $mib)) "max-value-bytes" (list 1 (mul 512 $mib))
    "max-pending-bytes" (list 2 $most) "maxmemory-clients" (list 1 $most) "segment-bytes" (list $mib (mul 1024 $mib))
    "snapshot-log-bytes" (list $mib (mul 1024 $most)) }}
{{- if hasKey $.Values.settings $key }}
{{- $value := get $.Values.settings $key }}
{{- if and (eq $key "maxmemory-clients") (regexMatch `^([1-9]\d?|100)%$` (toString $value)) }}
{{- $percent = trimSuffix "%" $value | int }}
{{- else }}
{{- $bytes := include "holdfast.size" (list (print "settings." $key) $value) | int64 }}
{{- if or (lt $bytes (first $range | int64)) (gt $bytes (last $range)) }}
{{- fail (printf "settings.%s must be from %d to %d bytes" $key (first $range) (last $range)) }}
{{- end }}
{{- $_ := set $given $key $bytes }}
{{- end }}
{{- end }}
{{- end }}
{{- $pending := get $given "max-pending-bytes" | default (mul 256 $mib) }}
{{- $value := get $given "max-value-bytes" | default (min (mul 64 $mib) (div $limit 64) (div $pending 2)) }}
{{- $pending = get $given "max-pending-bytes" | default (min $pending (max (div $limit 32) (mul 2 $value))) }}
{{- $clients := get $given "maxmemory-clients" | default (min (mul 1024 $mib) (max (div $limit 16) (mul 2 $value))) }}
{{- if gt (get $given "max-key-bytes" | int64) $value }}
{{- fail (print "settings.max-key-bytes must not be above max-value-bytes, which is " $value) }}
{{- else if lt $pending (mul 2 $value) }}
{{- fail "settings.max-pending-bytes must be at least twice settings.max-value-bytes" }}
{{- else if lt $clients (min $mib (mul 2 $value)) }}
{{- fail "settings.maxmemory-clients must be at least 1mb" }}
{{- end }}
{{- $others := add (mul 64 $mib) (mul 3 (min (div $limit 16) (mul 1024 $mib))) (mul 2 $pending) (ternary 0 $clients (gt $percent 0)) }}
{{- $highest := div (mul (div (sub $limit $others) $mib) 100) (add 140 $percent) }}
{{- if lt $highest 1 }}
{{- fail (print "memory.limit " .Values.memory.limit " leaves no room for data beside settings.maxmemory-clients, max-pending-bytes and max-value-bytes") }}
{{- end }}
{{- $highest }}
{{- end }}

{{/*
The maxmemory setting. Empty if memory.limit is too low for the default of 1300mb, so that the node derives maxmemory
itself.
*/}}
{{- define "holdfast.maxmemory" -}}
{{- $highest := include "holdfast.highestMaxmemory" . | int64 }}
{{- with .Values.memory.maxmemory }}
{{- $bytes := include "holdfast.size" (list "memory.maxmemory" .) | int64 }}
{{- $fits := and (gt $bytes 0) (le $bytes (mul $highest 1048576)) }}
{{- if eq (toString .) "1300mb" }}
{{- if and $fits (ge (include "holdfast.quantity" $.Values.memory.limit | int64) (mul 2750 1048576)) }}{{ . }}{{ end }}
{{- else if $fits }}{{ include "holdfast.text" . | quote }}
{{- else }}
{{- fail (printf "memory.maxmemory %v does not fit into memory.limit %v: it can be at most %dmb, which an empty value gives" . $.Values.memory.limit $highest) }}
{{- end }}
{{- end }}
{{- end }}
