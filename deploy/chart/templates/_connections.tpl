{{/*
ebb.connections returns the most connections that each component opens to Ebb's database, as JSON such as
[{"name": "consumers", "pods": 4, "each": 11}]. It takes the root context. The sizes are those of
docs/reference/configuration.md#connections. Of the monitor's 13 additional connections, 8 are for a recovery, and 3
for retrying a connector.

A rolling update can double a component's pods, whatever its maxSurge: Kubernetes does not count a pod that is
stopping, but that pod keeps its connections until its calls have finished.
*/}}
{{- define "ebb.connections" -}}
{{- $values := .Values }}
{{- $autoscaling := $values.consumers.autoscaling }}
{{- $consumers := ternary $autoscaling.maxReplicas $values.consumers.replicas $autoscaling.enabled }}
{{- $services := list
  (dict "name" "consumers" "pods" (mul 2 $consumers) "pool" 8 "additional" 3)
  (dict "name" "compensator" "pods" (mul 2 $values.compensator.replicas) "pool" 8 "additional" 3)
  (dict "name" "console" "pods" (mul 2 $values.console.replicas) "pool" 8 "additional" 3)
  (dict "name" "relay" "pods" (mul 2 (include "ebb.relayReplicas" .)) "pool" 2 "additional" 2)
  (dict "name" "monitor" "pods" 1 "pool" 4 "additional" 13)
}}
{{- range $name, $handler := $values.handlers }}
  {{- $pods := mul 2 (dig "replicas" 1 $handler) }}
  {{- $services = append $services (dict "name" (print "handler-" $name) "pods" $pods "pool" 8 "additional" 4 "env" $handler.env) }}
{{- end }}

{{- $rows := list }}
{{- range $services }}
  {{- /* A size of 0 selects the service's default. */}}
  {{- $size := dig "EBB_POOL_SIZE" $values.env.EBB_POOL_SIZE (.env | default dict) | int | default .pool }}
  {{- $rows = append $rows (dict "name" .name "pods" .pods "each" (add $size .additional)) }}
{{- end }}
{{- /* These run one command at a time, which ignores EBB_POOL_SIZE. */}}
{{- $rows = append $rows (dict "name" "cli" "pods" 1 "each" 8) }}
{{- $rows = append $rows (dict "name" "Jobs" "pods" 1 "each" 8) }}
{{- toJson $rows }}
{{- end }}
