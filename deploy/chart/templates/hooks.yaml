{{- /*
Hooks run before the release's other resources exist or change, so they have their own ConfigMaps and network policy.
*/}}
{{- $before := "pre-install,pre-upgrade" }}

{{- if not .Values.maintenance }}
  {{- $files := include "ebb.files" $ | fromJson }}
  {{- if or $files.sources $files.consumers }}
    {{- /* An invalid file fails the upgrade before anything has changed. */}}
    {{- $annotations := include "ebb.hookAnnotations" (dict "events" $before "weight" 0) }}
    {{- include "ebb.configMaps" (dict "root" $ "component" "check" "annotations" $annotations) }}
    {{- include "ebb.job" (dict
      "root" $
      "component" "check"
      "args" (list "check")
      "files" "check"
      "events" $before
      "weight" 1
      "retries" 0
    ) }}
  {{- end }}

  {{- include "ebb.job" (dict
    "root" $
    "component" "migrate"
    "args" (list "admin" "migrate" (print "--partitions=" .Values.partitions))
    "dsn" "OWNER_DSN"
    "secrets" (list "shared" "encryption" "sources")
    "events" $before
    "weight" 2
    "retries" 2
  ) }}
{{- end }}
