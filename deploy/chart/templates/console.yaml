{{- $console := .Values.console }}
{{- $names := dict "root" $ "component" "console" }}

{{- $env := dict "EBB_HTTP" "127.0.0.1:8080" }}
{{- $ports := dict }}
{{- if $console.usersSecret }}
  {{- $ports = dict "http" 8080 }}
  {{- $env = dict "EBB_HTTP" "0.0.0.0:8080" "EBB_USERS" "/etc/ebb/users/users.yaml" }}
  {{- /* The console refuses a request for an unknown hostname. It knows those that end with .svc. */}}
  {{- $service := printf "%s-console.%s" .Release.Name .Release.Namespace }}
  {{- $hosts := list $service (print $service ".svc.cluster.local") $console.ingress.host .Values.env.EBB_HOSTS }}
  {{- $_ := set $env "EBB_HOSTS" ($hosts | compact | join ",") }}
{{- end }}

{{- include "ebb.deployment" (merge (dict
  "args" (list "run" "console" "--by=anonymous")
  "role" "console"
  "secrets" (list "shared" "encryption")
  "env" $env
  "ports" $ports
  "users" $console.usersSecret
  "replicas" $console.replicas
  "service" true
) $names) }}

{{- with $console.ingress }}
{{- if .host }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  {{- include "ebb.metadata" $names | nindent 2 }}
  {{- with .annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with .className }}
  ingressClassName: {{ . | quote }}
  {{- end }}
  {{- if .tlsSecret }}
  tls:
    - hosts: [{{ .host | quote }}]
      secretName: {{ .tlsSecret | quote }}
  {{- end }}
  rules:
    - host: {{ .host | quote }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: {{ $.Release.Name }}-console
                port: { name: http }
{{- end }}
{{- end }}
