{{- $owner := dict "root" $ "role" "owner" "secrets" (list "shared" "encryption" "sources") }}
{{- $caller := dict "root" $ "role" "pipeline" "service" true "caller" true }}

{{- include "ebb.configMaps" (dict "root" $ "component" "files") }}

{{- /* Checks the pipeline, retries connectors, recovers from failovers and deletes old data. */}}
{{- include "ebb.deployment" (merge (dict
  "component" "monitor"
  "args" (list "run" "monitor")
  "service" true
  "single" true
) $owner) }}

{{- /* Streams Ebb's own outbox, and the sources that Debezium does not. One pod reads each slot, and the other is on standby. */}}
{{- include "ebb.deployment" (dict
  "root" $
  "component" "relay"
  "args" (list "run" "relay")
  "role" "cdc"
  "secrets" (list "shared" "sources")
  "service" true
  "replicas" (include "ebb.relayReplicas" $)
) }}

{{- /*
An autoscaler owns the number of replicas, and Helm 4 refuses to change it. So maintenance deletes the Deployment
instead of scaling it to zero.
*/}}
{{- if not (and .Values.maintenance .Values.consumers.autoscaling.enabled) }}
{{- include "ebb.deployment" (merge (dict
  "component" "consumers"
  "args" (list "run" "consumer")
  "secrets" (list "shared" "encryption" "destinations")
  "replicas" .Values.consumers.replicas
  "autoscaled" .Values.consumers.autoscaling.enabled
) $caller) }}
{{- end }}

{{- /* Sends the undos. It also sends the outcome webhooks, whose secrets belong to the sources. */}}
{{- include "ebb.deployment" (merge (dict
  "component" "compensator"
  "args" (list "run" "compensator")
  "secrets" (list "shared" "encryption" "sources" "destinations")
  "replicas" .Values.compensator.replicas
) $caller) }}

{{- range $name, $handler := .Values.handlers }}
{{- include "ebb.deployment" (merge (dict
  "component" (print "handler-" $name)
  "image" $handler.image
  "secrets" (list "shared" "encryption")
  "handler" $name
  "env" $handler.env
  "ports" $handler.ports
  "replicas" (dig "replicas" 1 $handler)
  "resources" $handler.resources
) $caller) }}
{{- end }}

{{- /*
Operators run commands in this pod, because it keeps running when no service can. It is replaced when maintenance
begins, so that it reads the address of a restored database from the Secret.
*/}}
{{- include "ebb.deployment" (merge (dict
  "component" "cli"
  "args" (list "admin" "idle")
  "annotations" (dict "ebb/maintenance" (toString .Values.maintenance))
  "files" "files"
  "single" true
) $owner) }}
