{{/* ebb.releaseLabels selects everything in the release. It takes the root context. */}}
{{- define "ebb.releaseLabels" -}}
app.kubernetes.io/name: ebb
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* ebb.selector selects the pods of one component. It takes root and component. */}}
{{- define "ebb.selector" -}}
{{ include "ebb.releaseLabels" .root }}
app.kubernetes.io/component: {{ .component }}
{{- end }}

{{/* ebb.labels labels a resource or a pod. A selector must not have the version. It takes root and component. */}}
{{- define "ebb.labels" -}}
{{ include "ebb.selector" . }}
app.kubernetes.io/version: {{ .root.Chart.AppVersion | quote }}
{{- end }}

{{/*
ebb.metadata names and labels a resource. It takes root and component, and optionally a suffix for the name and more
labels.
*/}}
{{- define "ebb.metadata" -}}
name: {{ list .root.Release.Name .component .suffix | compact | join "-" }}
namespace: {{ .root.Release.Namespace | quote }}
labels:
  {{- include "ebb.labels" . | nindent 2 }}
  app.kubernetes.io/managed-by: {{ .root.Release.Service }}
  {{- /* Flux adds each commit to the chart's version, so a pod with this label would be replaced at every commit. */}}
  helm.sh/chart: {{ print .root.Chart.Name "-" .root.Chart.Version | replace "+" "_" | trunc 63 | trimAll "-_." | quote }}
  {{- with merge (dict) (.labels | default dict) .root.Values.commonLabels }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end }}

{{/*
ebb.hookAnnotations makes a resource a hook. It takes events and weight. Hooks run in the order of their weights, and
Argo CD reads the same annotations.
*/}}
{{- define "ebb.hookAnnotations" -}}
helm.sh/hook: {{ .events }}
helm.sh/hook-weight: {{ .weight | quote }}
helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end }}

{{/*
ebb.files returns the project's files as JSON, such as {"sources": {"orders.yaml": "…"}, "consumers": {}}. It takes
the root context.
*/}}
{{- define "ebb.files" -}}
{{- $directories := dict }}
{{- range $directory, $inline := .Values.files }}
  {{- $files := dict }}
  {{- range $path, $text := $.Files.Glob (printf "%s/*.{yaml,yml}" $directory) }}
    {{- if not (regexMatch "^[-._A-Za-z0-9]+$" (base $path)) }}
      {{- fail (printf "rename %s: the key of a ConfigMap can have only letters, digits, '-', '_' and '.'" $path) }}
    {{- end }}
    {{- /* Helm follows symbolic links, so this may be a secret under another name. */}}
    {{- $key := ternary "aggregate" "destination" (eq $directory "sources") }}
    {{- if not (regexMatch (printf "\\b%s[\"']? *:" $key) (toString $text)) }}
      {{- fail (printf "%s lacks the key `%s`: correct it, or move it out of %s/" $path $key $directory) }}
    {{- end }}
    {{- $_ := set $files (base $path) (toString $text) }}
  {{- end }}
  {{- range $name, $text := $inline }}
    {{- if hasKey $files (printf "%s.yaml" $name) }}
      {{- fail (printf "remove either the value files.%s.%s or the file %s/%s.yaml" $directory $name $directory $name) }}
    {{- end }}
    {{- $_ := set $files (printf "%s.yaml" $name) $text }}
  {{- end }}
  {{- $_ := set $directories $directory $files }}
{{- end }}
{{- toJson $directories }}
{{- end }}

{{/*
ebb.configMaps renders the project's files as the ConfigMaps RELEASE-COMPONENT-sources and RELEASE-COMPONENT-consumers.
It takes root and component, and optionally annotations.
*/}}
{{- define "ebb.configMaps" -}}
{{- range $directory, $files := include "ebb.files" .root | fromJson }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "ebb.metadata" (dict "root" $.root "component" $.component "suffix" $directory) | nindent 2 }}
  {{- with $.annotations }}
  annotations:
    {{- . | nindent 4 }}
  {{- end }}
{{- with $files }}
data:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}

{{/* ebb.relayReplicas returns the number of the relay's pods. */}}
{{- define "ebb.relayReplicas" }}2{{ end }}
