{{/*
ebb.deployment renders a Deployment, and a Service if its pods have ports. It takes the arguments of ebb.pod, and one of
these:

  single      Never run two pods, not even during an upgrade.
  replicas    Run this many pods, with a disruption budget.
  autoscaled  Leave the number to an autoscaler, with a disruption budget.
*/}}
{{- define "ebb.deployment" }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "ebb.metadata" . | nindent 2 }}
spec:
  {{- if and .service .root.Values.maintenance }}
  replicas: 0
  {{- else if .single }}
  replicas: 1
  {{- else if not .autoscaled }}
  replicas: {{ .replicas }}
  {{- end }}
  {{- if .single }}
  strategy: { type: Recreate }
  {{- end }}
  selector:
    matchLabels:
      {{- include "ebb.selector" . | nindent 6 }}
  template:
    {{- include "ebb.pod" . | nindent 4 }}
{{- if not .single }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "ebb.metadata" . | nindent 2 }}
spec:
  maxUnavailable: 1
  {{- /* No pod is ready during an outage of the database, which must not block the draining of a node. */}}
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "ebb.selector" . | nindent 6 }}
{{- end }}
{{- if .ports }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "ebb.metadata" . | nindent 2 }}
spec:
  selector:
    {{- include "ebb.selector" . | nindent 4 }}
  ports:
    {{- range $name, $port := .ports }}
    - { name: {{ $name | quote }}, port: {{ int $port }}, targetPort: {{ $name | quote }} }
    {{- end }}
{{- end }}
{{- end }}

{{/*
ebb.job renders a Job that is a hook. It takes the arguments of ebb.pod and ebb.hookAnnotations, and retries.

`kubectl apply` knows nothing of hooks, and cannot change an existing Job. So the name changes with the pod, and a
finished Job expires.
*/}}
{{- define "ebb.job" }}
{{- $pod := include "ebb.pod" (merge (dict "hook" true) .) }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "ebb.metadata" (dict "root" .root "component" .component "suffix" (sha256sum $pod | trunc 8)) | nindent 2 }}
  annotations:
    {{- include "ebb.hookAnnotations" . | nindent 4 }}
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: {{ .retries }}
  activeDeadlineSeconds: {{ (include "ebb.podValues" . | fromYaml).jobDeadlineSeconds | int }}
  ttlSecondsAfterFinished: 3600
  template:
    {{- $pod | nindent 4 }}
{{- end }}
