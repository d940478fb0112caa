{{- /* The rules that values.schema.json cannot state, or cannot explain. A failure here stores no release record. */}}

{{- /* This holds even if .helmignore is missing or incomplete. */}}
{{- $needed := "^((sources|consumers)/[^/]+\\.ya?ml|(deploy/prometheus/)?alerts\\.yml)$" }}
{{- $unneeded := list }}
{{- range $path, $_ := .Files }}
  {{- if not (regexMatch $needed $path) }}
    {{- $unneeded = append $unneeded $path }}
  {{- end }}
{{- end }}
{{- if $unneeded }}
  {{- $first := slice $unneeded 0 (min 10 (len $unneeded)) | join ", " }}
  {{- fail (printf "Helm would store files in the cluster that the chart does not need, such as %s. List them or their directories in .helmignore. If that file is missing, run `ebb init .`" $first) }}
{{- end }}

{{- $reserved := dict
  "EBB_DSN" "put the connection strings in the Secret that secrets.database names"
  "EBB_ENCRYPTION_KEY" "put it in the Secret that secrets.encryption.env names"
  "PGPASSWORD" "put it in the Secret that secrets.shared.env names"
  "OTEL_EXPORTER_OTLP_HEADERS" "put it in the Secret that secrets.shared.env names"
  "EBB_DEPLOYMENT" "the chart sets it to the namespace"
  "EBB_BY" "each operator passes --by instead"
  "EBB_OPS" "the chart sets it for its probes"
  "EBB_HTTP" "set console.usersSecret to expose the console"
  "EBB_USERS" "set console.usersSecret instead"
}}
{{- $environments := dict "env" .Values.env }}
{{- range $name, $handler := .Values.handlers }}
  {{- $_ := set $environments (printf "handlers.%s.env" $name) $handler.env }}
{{- end }}
{{- range $path, $env := $environments }}
  {{- $secret := ternary "secrets.shared.env" ($path | trimSuffix "env" | printf "%ssecrets.env") (eq $path "env") }}
  {{- range $name, $value := $env }}
    {{- with get $reserved $name }}
      {{- fail (printf "remove %s.%s: %s" $path $name .) }}
    {{- end }}
    {{- /* Kubernetes replaces $(NAME) with a variable from a Secret. */}}
    {{- if regexMatch "://[^/:@]*:[^$/@][^/@]*@|password *= *'?[^$' ]" (toString $value) }}
      {{- fail (printf "%s.%s has a password: write $(EBB_PASSWORD) in its place, and put EBB_PASSWORD in the Secret that %s names" $path $name $secret) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- $hasHandlerPorts := false }}
{{- range $name, $handler := .Values.handlers }}
  {{- with $handler.ports }}
    {{- $hasHandlerPorts = true }}
    {{- if or (hasKey . "ops") (has "8081" (values . | toStrings)) }}
      {{- fail (printf "handlers.%s.ports cannot have the name ops or the port 8081, which serve the health checks" $name) }}
    {{- end }}
    {{- if ne (len .) (values . | toStrings | uniq | len) }}
      {{- fail (printf "handlers.%s.ports has the same port twice" $name) }}
    {{- end }}
    {{- $service := printf "%s-handler-%s" $.Release.Name $name }}
    {{- if gt (len $service) 63 }}
      {{- fail (printf "shorten the name of handlers.%s: that of its Service, %s, can have at most 63 characters" $name $service) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- range $role, $secret := .Values.secrets.roles }}
  {{- if regexMatch "://|user *=|password *=" ($secret.dsn | default "") }}
    {{- fail (printf "write secrets.roles.%s.dsn as `host=HOST dbname=NAME`, without a user or password" $role) }}
  {{- end }}
{{- end }}

{{- $components := list "cli" "compensator" "console" "consumers" "monitor" "relay" }}
{{- $jobs := list "migrate" "check-sources" "check-destinations" "apply" "verify" }}
{{- $components = concat $components $jobs }}
{{- range $name, $_ := .Values.handlers }}
  {{- $components = append $components (print "handler-" $name) }}
{{- end }}
{{- $labels := keys .Values.commonLabels .Values.podLabels }}
{{- range $name, $overrides := .Values.components }}
  {{- if not (has $name $components) }}
    {{- fail (printf "components.%s is not one of %s" $name (join ", " $components)) }}
  {{- end }}
  {{- if and $overrides.jobDeadlineSeconds (not (has $name $jobs)) }}
    {{- fail (printf "remove components.%s.jobDeadlineSeconds: only %s are Jobs" $name (join ", " $jobs)) }}
  {{- end }}
  {{- $labels = concat $labels (keys ($overrides.podLabels | default dict)) }}
{{- end }}

{{- range $labels }}
  {{- if regexMatch "^(app\\.kubernetes\\.io/(name|instance|component|version|managed-by)$|helm\\.sh/chart$|ebb/)" . }}
    {{- fail (printf "remove the label %s: the chart sets it, or selects pods by it" .) }}
  {{- end }}
{{- end }}

{{- with .Values.consumers.autoscaling }}
  {{- if gt (int .minReplicas) (int .maxReplicas) }}
    {{- fail "consumers.autoscaling.minReplicas cannot exceed maxReplicas" }}
  {{- end }}
{{- end }}

{{- /* The longest name is that of a Job, which must fit in a label of 63 characters. */}}
{{- if gt (len .Release.Name) 35 }}
  {{- fail "the release's name can have at most 35 characters" }}
{{- end }}

{{- $ingress := .Values.console.ingress }}
{{- if and $ingress.host (not .Values.console.usersSecret) }}
  {{- fail "console.ingress.host requires console.usersSecret, or anyone could cancel and refund orders" }}
{{- end }}
{{- if and (not $ingress.host) (or $ingress.className $ingress.tlsSecret $ingress.tlsEndsUpstream $ingress.annotations) }}
  {{- fail "set console.ingress.host, or remove the other values of console.ingress" }}
{{- end }}

{{- with .Values.networkPolicy }}
  {{- if and (not .enabled) (or .consoleFrom .handlersFrom .metricsFrom) }}
    {{- fail "set networkPolicy.enabled, or consoleFrom, handlersFrom and metricsFrom restrict nothing" }}
  {{- end }}
  {{- if and .handlersFrom (not $hasHandlerPorts) }}
    {{- fail "set handlers.NAME.ports, or networkPolicy.handlersFrom allows nothing" }}
  {{- end }}
  {{- if and .enabled $ingress.host (not .consoleFrom) }}
    {{- fail "list your ingress controller in networkPolicy.consoleFrom, or it cannot reach the console" }}
  {{- end }}
  {{- if and .enabled $.Values.monitoring.podMonitor (not .metricsFrom) }}
    {{- fail "list Prometheus in networkPolicy.metricsFrom, or it cannot read the metrics" }}
  {{- end }}
{{- end }}

{{- if and $ingress.host (not $ingress.tlsSecret) (not $ingress.tlsEndsUpstream) }}
  {{- fail "set console.ingress.tlsSecret, or tokens would be sent unencrypted. If a load balancer ends TLS, set console.ingress.tlsEndsUpstream instead" }}
{{- end }}
