{{- if not .Values.maintenance }}
  {{- $owner := dict "root" $ "role" "owner" "secrets" (list "shared" "encryption" "sources") }}

  {{- /* The services of the previous release keep working with the new schema. */}}
  {{- include "ebb.job" (merge (dict
    "component" "migrate"
    "args" (list "admin" "migrate" (print "--partitions=" .Values.partitions))
    "events" "pre-install,pre-upgrade"
    "weight" 1
    "retries" 2
  ) $owner) }}

  {{- /*
  An invalid file, a missing secret or a missing Go handler fails the release before any service has changed. The
  release's ConfigMaps do not have the new files yet, so these Jobs have their own. The consumers lack the sources'
  secrets, so each kind of file is checked with only its own.
  */}}
  {{- $before := "pre-install,pre-upgrade,pre-rollback" }}
  {{- $served := .Values.externalHandlers }}
  {{- range $name, $handler := .Values.handlers }}
    {{- $served = concat $served ($handler.destinations | default (list $name)) }}
  {{- end }}
  {{- $annotations := include "ebb.hookAnnotations" (dict "events" $before "weight" 0) }}
  {{- include "ebb.configMaps" (dict "root" $ "component" "check" "annotations" $annotations) }}
  {{- range $kind := list "sources" "destinations" }}
    {{- $args := list "check" (print "--deployment=" $kind) }}
    {{- if and $served (eq $kind "destinations") }}
      {{- $args = append $args (print "--handlers=" (join "," $served)) }}
    {{- end }}
    {{- include "ebb.job" (dict
      "root" $
      "component" (print "check-" $kind)
      "args" $args
      "role" "pipeline"
      "secrets" (list "shared" "encryption" $kind)
      "files" "check"
      "events" $before
      "weight" 2
      "retries" 0
    ) }}
  {{- end }}

  {{- /*
  A program may write events that need the new files, so no pod is replaced before they are in effect. For the same
  reason, a rollback replaces the pods first, and leaves it to the Job "verify" to apply the old files.
  */}}
  {{- $apply := list "apply" (print "--partitions=" .Values.partitions) (print "--by=Helm release " .Release.Name) }}
  {{- include "ebb.job" (merge (dict
    "component" "apply"
    "args" $apply
    "files" "check"
    "events" "pre-install,pre-upgrade"
    "weight" 3
    "retries" 1
  ) $owner) }}

  {{- /* This applies the files of a rollback, and fails if a destination has no consumer or Go handler that is ready. */}}
  {{- include "ebb.job" (merge (dict
    "component" "verify"
    "args" (append $apply "--wait=2m")
    "files" "files"
    "events" "post-install,post-upgrade,post-rollback"
    "weight" 0
    "retries" 1
  ) $owner) }}
{{- end }}
