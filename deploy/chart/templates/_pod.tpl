{{/*
ebb.pod renders the template of every pod. It takes:

  root         The root context.
  component    The pod's name within the release, such as relay.
  args         The container's arguments.
  role         The pod's database role: owner, pipeline, console or cdc.
  secrets      The groups of secrets that the pod may read, such as sources.
  handler      The name of the Go handler whose own secrets the pod may also read, or nothing.
  files        The component whose ConfigMaps of source and destination files to mount, or nothing.
  service      Whether the pod serves health checks and metrics.
  caller       Whether the pod calls destinations.
  hook         Whether the pod belongs to a Job.
  users        The Secret with the users of a console that listens outside its pod, or nothing.
  ports        The ports of the pod's Service, such as {"http": 8080}, or nothing.
  env          More environment variables.
  image        An image other than Ebb's.
  resources    Overrides of the default resources.
  annotations  More annotations.
*/}}
{{- define "ebb.pod" -}}
{{- $values := include "ebb.podValues" . | fromYaml -}}
metadata:
  labels:
    {{- include "ebb.labels" . | nindent 4 }}
    {{- if .caller }}
    ebb/caller: "true"
    {{- end }}
    {{- if .hook }}
    ebb/hook: "true"
    {{- end }}
    {{- with merge (dict) $values.podLabels $values.commonLabels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- $annotations := merge (dict) (.annotations | default dict) $values.podAnnotations }}
  {{- if .files }}
  {{- /* Replaces the pod when a file changes. A mounted ConfigMap would take minutes to update. */}}
  {{- $_ := set $annotations "ebb/files-sha256" (include "ebb.files" .root | sha256sum) }}
  {{- end }}
  {{- with include "ebb.references" . }}
  {{- /* Replaces the pod when a file refers to a new secret. A running pod never receives a new variable. */}}
  {{- $_ := set $annotations "ebb/references-sha256" (sha256sum .) }}
  {{- end }}
  {{- with $annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- if .hook }}
  restartPolicy: Never
  {{- else if .service }}
  {{- /* Covers the longest timeout that a call can have. An idle service exits at once. */}}
  terminationGracePeriodSeconds: 660
  topologySpreadConstraints:
    {{- range list "topology.kubernetes.io/zone" "kubernetes.io/hostname" }}
    - topologyKey: {{ . }}
      maxSkew: 1
      whenUnsatisfiable: ScheduleAnyway
      matchLabelKeys: [pod-template-hash]
      labelSelector:
        matchLabels:
          {{- include "ebb.selector" $ | nindent 10 }}
    {{- end }}
  {{- end }}
  automountServiceAccountToken: false
  {{- /* The variables for a Service named ebb-console would look like Ebb's own settings. */}}
  enableServiceLinks: false
  {{- range $name, $value := pick $values "serviceAccountName" "priorityClassName" "nodeSelector" "tolerations" "affinity" }}
  {{- if $value }}
  {{- dict $name $value | toYaml | nindent 2 }}
  {{- end }}
  {{- end }}
  {{- with $values.imagePullSecrets }}
  imagePullSecrets:
    {{- range . }}
    - name: {{ . | quote }}
    {{- end }}
  {{- end }}
  securityContext:
    {{- toYaml $values.podSecurityContext | nindent 4 }}
  {{- $initContainers := list }}
  {{- range $values.extraContainers }}
    {{- /* As a sidecar, a container lets a Job finish, and outlives the calls that run during a shutdown. */}}
    {{- $initContainers = append $initContainers (merge (dict "restartPolicy" "Always") .) }}
  {{- end }}
  {{- with concat $initContainers $values.extraInitContainers }}
  initContainers:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  containers:
    - {{ include "ebb.container" . | indent 6 | trim }}
  volumes:
    {{- include "ebb.volumes" . | nindent 4 }}
    {{- with $values.extraVolumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}

{{/* ebb.podValues returns the values as YAML, with the overrides for one component. It takes root and component. */}}
{{- define "ebb.podValues" -}}
{{- $overrides := get .root.Values.components .component | default dict }}
{{- mergeOverwrite (omit .root.Values "files" | deepCopy) $overrides | toYaml }}
{{- end }}

{{/*
ebb.references returns the distinct references, such as ${env:NAME}, of the files whose secrets a pod reads. It takes
root and secrets.
*/}}
{{- define "ebb.references" -}}
{{- $files := include "ebb.files" .root | fromJson }}
{{- $filesByGroup := dict "sources" $files.sources "destinations" $files.consumers }}
{{- $references := list }}
{{- range $group := .secrets }}
  {{- range $text := get $filesByGroup $group | default dict }}
    {{- $references = concat $references (regexFindAll "\\$\\{(env|file):[^}]+\\}" $text -1) }}
  {{- end }}
{{- end }}
{{- $references | uniq | sortAlpha | join " " }}
{{- end }}

{{- define "ebb.container" -}}
{{- $values := include "ebb.podValues" . | fromYaml -}}
{{- $overrides := .resources | default (get $values.resources .component) | default dict -}}
name: ebb
image: {{ .image | default $values.image | quote }}
imagePullPolicy: {{ $values.imagePullPolicy }}
{{- with .args }}
args: {{ toJson . }}
{{- end }}
{{- with include "ebb.secrets" (dict "pod" . "kind" "env") | fromJsonArray }}
envFrom:
  {{- range . }}
  - secretRef: { name: {{ .name | quote }} }
  {{- end }}
{{- end }}
env:
  {{- include "ebb.env" . | nindent 2 }}
{{- if .service }}
{{ include "ebb.portsAndProbes" . }}
{{- end }}
resources:
  {{- mergeOverwrite (deepCopy $values.resources.default) $overrides | toYaml | nindent 2 }}
securityContext:
  {{- toYaml $values.securityContext | nindent 2 }}
volumeMounts:
  {{- range $i, $secret := include "ebb.secrets" (dict "pod" . "kind" "files") | fromJsonArray }}
  - { name: secrets-{{ $i }}, mountPath: /etc/ebb/secrets/{{ $secret.group }}, readOnly: true }
  {{- end }}
  {{- if .files }}
  - { name: sources, mountPath: /etc/ebb/sources, readOnly: true }
  - { name: consumers, mountPath: /etc/ebb/consumers, readOnly: true }
  {{- end }}
  {{- if .users }}
  - { name: users, mountPath: /etc/ebb/users, readOnly: true }
  {{- end }}
  {{- with $values.extraVolumeMounts }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end }}

{{/*
ebb.secrets returns the Secrets that a pod may read as JSON, such as [{"group": "sources", "name": "ebb-sources"}]. It
takes pod, and env or files as kind.
*/}}
{{- define "ebb.secrets" -}}
{{- $values := .pod.root.Values }}
{{- $secrets := list }}
{{- range $group := .pod.secrets }}
  {{- with index $values.secrets $group $.kind }}
    {{- $secrets = append $secrets (dict "group" $group "name" .) }}
  {{- end }}
{{- end }}
{{- with $handler := .pod.handler }}
  {{- with dig $handler "secrets" $.kind "" $values.handlers }}
    {{- $secrets = append $secrets (dict "group" (print "handlers/" $handler) "name" .) }}
  {{- end }}
{{- end }}
{{- toJson $secrets }}
{{- end }}

{{- define "ebb.env" -}}
{{- $values := .root.Values }}
{{- $env := dict "EBB_REQUIRE_BY" "true" }}
{{- if .service }}
  {{- $env = mergeOverwrite $env (dict "EBB_OPS" "0.0.0.0:8081" "EBB_LOG_JSON" "true") }}
{{- end }}
{{- with .root.Values.console.ingress }}
  {{- if .host }}
    {{- $_ := set $env "EBB_CONSOLE_URL" (print "https://" .host) }}
  {{- end }}
{{- end }}
{{- $env = mergeOverwrite $env (deepCopy $values.env) }}
{{- /* A merge would combine two valueFroms of the same variable. */}}
{{- range $name, $value := .env }}
  {{- $_ := set $env $name (deepCopy $value) }}
{{- end }}
{{- range $group := .secrets }}
  {{- $env = mergeOverwrite $env (dig $group "variables" dict $values.secrets | deepCopy) }}
{{- end }}
{{- with .handler }}
  {{- $env = mergeOverwrite $env (dig . "secrets" "variables" dict $values.handlers | deepCopy) }}
{{- end }}
{{- /* A host name can mean another database in each namespace, so this tells a copy from the original. */ -}}
- name: EBB_DEPLOYMENT
  valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
{{ include "ebb.databaseEnv" . }}
{{- /* These come first, because $(NAME) can refer only to an earlier variable. */}}
{{- range $name, $value := $env }}
{{- if kindIs "map" $value }}
- { name: {{ $name | quote }}, valueFrom: {{ toJson $value.valueFrom }} }
{{- end }}
{{- end }}
{{- range $name, $value := $env }}
{{- if kindIs "string" $value }}
- { name: {{ $name | quote }}, value: {{ $value | quote }} }
{{- end }}
{{- end }}
{{- end }}

{{/* ebb.databaseEnv renders the variables with which a pod connects to Ebb's database. It takes root and role. */}}
{{- define "ebb.databaseEnv" -}}
{{- $secrets := .root.Values.secrets }}
{{- $secret := get $secrets.roles .role | default (dict "name" $secrets.database "key" (printf "%s_DSN" (upper .role))) }}
{{- if $secret.key -}}
- name: EBB_DSN
  valueFrom: { secretKeyRef: { name: {{ $secret.name | quote }}, key: {{ $secret.key | quote }} } }
{{- else -}}
{{- /* PGPASSWORD would also be sent to a source whose connection string has no password. */ -}}
- name: EBB_DSN_USER
  valueFrom: { secretKeyRef: { name: {{ $secret.name | quote }}, key: username } }
- name: EBB_DSN_PASSWORD
  valueFrom: { secretKeyRef: { name: {{ $secret.name | quote }}, key: password } }
- name: EBB_DSN
  value: {{ print $secret.dsn " user='$(EBB_DSN_USER)' password='$(EBB_DSN_PASSWORD)'" | quote }}
{{- end }}
{{- end }}

{{- define "ebb.portsAndProbes" -}}
ports:
  - { name: ops, containerPort: 8081 }
  {{- range $name, $port := .ports }}
  - { name: {{ $name | quote }}, containerPort: {{ int $port }} }
  {{- end }}
{{- /* Allows two minutes for a slow database or broker. */}}
startupProbe:
  httpGet: { path: /healthz, port: ops }
  periodSeconds: 2
  failureThreshold: 60
{{- /* Checks only the process, because a restart cannot fix an external outage. */}}
livenessProbe:
  httpGet: { path: /healthz, port: ops }
  periodSeconds: 10
  timeoutSeconds: 5
  failureThreshold: 6
{{- /*
A pod stays in its Service while Ebb is not ready. The console then explains why, and a handler's program keeps writing
orders to its outbox.
*/}}
readinessProbe:
  httpGet: { path: {{ if .ports }}/healthz{{ else }}/readyz{{ end }}, port: ops }
  periodSeconds: 5
  timeoutSeconds: 4
{{- if .ports }}
{{- /* Keeps serving until the Service no longer sends requests to the pod. */}}
lifecycle:
  preStop: { sleep: { seconds: 5 } }
{{- end }}
{{- end }}

{{- define "ebb.volumes" -}}
{{- range $i, $secret := include "ebb.secrets" (dict "pod" . "kind" "files") | fromJsonArray }}
- name: secrets-{{ $i }}
  secret: { secretName: {{ $secret.name | quote }} }
{{- end }}
{{- with .files }}
- name: sources
  configMap: { name: {{ $.root.Release.Name }}-{{ . }}-sources }
- name: consumers
  configMap: { name: {{ $.root.Release.Name }}-{{ . }}-consumers }
{{- end }}
{{- with .users }}
- name: users
  secret: { secretName: {{ . | quote }} }
{{- end }}
{{- end }}
