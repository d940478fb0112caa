package chart

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	monitoringv1 "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/yaml"
)

func TestChart_PassesLint(t *testing.T) {
	t.Parallel()
	newProject(t).run(t, "helm", "lint", ".", "--strict", "--kube-version=1.30.0", "--values=values.production.yaml", everything)
}

func TestChart_HasTheVersionOfTheChangelog(t *testing.T) {
	t.Parallel()
	version := regexp.MustCompile(`(?m)^## (\d+\.\d+\.\d+)`).FindStringSubmatch(read(t, "../../CHANGELOG.md"))[1]
	require.Contains(t, read(t, "../../deploy/chart/Chart.yaml"), "\nversion: "+version+"\nappVersion: v"+version+"\n")
}

func TestPods_AreRestrictedAndRunValidCommands(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	for _, flags := range [][]string{nil, {everything}, {everything, "--set=maintenance=true"}} {
		for component, pod := range p.render(t, flags...).pods() {
			container := pod.Spec.Containers[0]
			require.True(t, *pod.Spec.SecurityContext.RunAsNonRoot, component)
			require.False(t, *pod.Spec.AutomountServiceAccountToken, component)
			require.True(t, *container.SecurityContext.ReadOnlyRootFilesystem, component)
			require.Equal(t, "EBB_DEPLOYMENT", container.Env[0].Name, "a copy of %s in another namespace could take over", component)
			require.Len(t, container.VolumeMounts, len(pod.Spec.Volumes), component)
			// An unknown command or flag causes an error before --help is handled.
			p.ebb(t, append(container.Args, "--help")...)
		}
	}
}

func TestPods_ReadOnlyTheSecretsThatTheyNeed(t *testing.T) {
	t.Parallel()
	have := map[string]string{}
	for component, pod := range newProject(t).render(t, everything).pods() {
		have[component] = strings.Join(secretsOf(pod.Spec), " ")
	}
	const (
		owner  = "database/OWNER_DSN encryption encryption-files shared shared-files sources sources-files"
		caller = "database/PIPELINE_DSN destinations destinations-files encryption encryption-files shared shared-files"
	)
	require.Equal(t, map[string]string{
		"check-destinations": caller,
		"check-sources":      "database/PIPELINE_DSN encryption encryption-files shared shared-files sources sources-files",
		"verify":             owner,
		"migrate":            owner,
		"apply":              owner,
		"monitor":            owner,
		"cli":                owner,
		"relay":              "database/CDC_DSN shared shared-files sources sources-files",
		"console":            "database/CONSOLE_DSN encryption encryption-files shared shared-files users",
		"consumers":          caller,
		"compensator":        caller + " sources sources-files", // for outcome webhooks
		"handler-invoices":   "database/PIPELINE_DSN encryption encryption-files invoices invoices-files shared shared-files",
		"handler-paused":     "database/PIPELINE_DSN encryption encryption-files shared shared-files",
	}, have)
}

// A reference such as ${file:secrets/sources/dsn} must resolve as it does in the project's directory.
func TestPods_MountEachSecretInTheDirectoryOfItsGroup(t *testing.T) {
	t.Parallel()
	paths := map[string]string{}
	for _, pod := range newProject(t).render(t, everything).pods() {
		for i, volume := range pod.Spec.Volumes {
			mount := pod.Spec.Containers[0].VolumeMounts[i]
			require.Equal(t, volume.Name, mount.Name)
			if volume.Secret != nil {
				paths[volume.Secret.SecretName] = mount.MountPath
			}
		}
	}
	require.Equal(t, map[string]string{
		"shared-files":       "/etc/ebb/secrets/shared",
		"encryption-files":   "/etc/ebb/secrets/encryption",
		"sources-files":      "/etc/ebb/secrets/sources",
		"destinations-files": "/etc/ebb/secrets/destinations",
		"invoices-files":     "/etc/ebb/secrets/handlers/invoices",
		"users":              "/etc/ebb/users",
	}, paths)
}

// secretsOf returns the sorted names of the Secrets that a pod reads. A single key is named SECRET/KEY.
func secretsOf(pod corev1.PodSpec) []string {
	var names []string
	for _, from := range pod.Containers[0].EnvFrom {
		names = append(names, from.SecretRef.Name)
	}
	for _, variable := range pod.Containers[0].Env {
		if from := variable.ValueFrom; from != nil && from.SecretKeyRef != nil {
			names = append(names, from.SecretKeyRef.Name+"/"+from.SecretKeyRef.Key)
		}
	}
	for _, volume := range pod.Volumes {
		if volume.Secret != nil {
			names = append(names, volume.Secret.SecretName)
		}
	}
	slices.Sort(names)
	return names
}

func TestValues_AreApplied(t *testing.T) {
	t.Parallel()
	all := newProject(t).render(t, everything)
	pods := all.pods()
	for component, pod := range pods {
		require.Equal(t, "payments", pod.Labels["team"], component)
		require.Equal(t, "payments", pod.Annotations["example.com/owner"], component)
		require.Equal(t, "ebb", pod.Spec.ServiceAccountName, component)
		require.Equal(t, "high", pod.Spec.PriorityClassName, component)
		require.Equal(t, "orders", pod.Spec.NodeSelector["pool"], component)
		require.Equal(t, "orders", pod.Spec.Tolerations[0].Key, component)
		require.Equal(t, "registry", pod.Spec.ImagePullSecrets[0].Name, component)
		require.Equal(t, corev1.PullAlways, pod.Spec.Containers[0].ImagePullPolicy, component)
	}
	for component, memory := range map[string]string{"relay": "1Gi", "handler-invoices": "2Gi", "monitor": "512Mi"} {
		resources := pods[component].Spec.Containers[0].Resources
		require.Equal(t, memory, resources.Limits.Memory().String(), component)
		require.Equal(t, "100m", resources.Requests.Cpu().String(), component)
	}
	for component, want := range map[string]*int32{
		"compensator": new(int32(3)), "handler-invoices": new(int32(1)), "handler-paused": new(int32(0)), "consumers": nil,
	} {
		require.Equal(t, want, get[*appsv1.Deployment](t, all, "Deployment/ebb-"+component).Spec.Replicas, component)
		require.Contains(t, all, "PodDisruptionBudget/ebb-"+component)
	}
	require.Contains(t, pods["console"].Spec.Containers[0].Env, corev1.EnvVar{
		Name:  "EBB_HOSTS",
		Value: "ebb-console.shop,ebb-console.shop.svc.cluster.local,ebb.example.com,callbacks.example.com",
	})
}

func TestValues_AreRejected(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	for values, problem := range map[string]string{
		"stopped=true":                       "stopped",
		"consumers.replica=3":                "replica",
		"resources.consumer.limits.cpu=1":    "consumer",
		"handlers.invoices.replicas=1":       "image",
		"env.EBB_BROKERS=":                   "EBB_BROKERS",
		"env.EBB_EVENT_FORMAT=avro":          "EBB_REGISTRY_URL",
		"env.EBB_DSN=postgres://ebb:s3cret@": "put the connection strings in the Secret",
		"files.consumers.echo=text":          "remove either",
		"console.ingress.host=example.com":   "requires console.usersSecret",
		"console.ingress.tlsSecret=tls":      "set console.ingress.host",

		"env.EBB_CONNECT_URL=http://ebb:s3cret@connect":  "has a password",
		`podLabels.app\.kubernetes\.io/name=shop`:        "selects pods by it",
		"consumers.autoscaling.minReplicas=7":            "cannot exceed",
		"networkPolicy.consoleFrom[0].ipBlock.cidr=::/0": "restrict nothing",

		"components.consumer.priorityClassName=high":                                         "is not one of",
		"secrets.roles.owner.name=app,secrets.roles.owner.dsn=postgres://ebb:s3cret@db/ebb":  "without a user or password",
		"env.SHOP_DSN=host=db password=s3cret":                                               "has a password",
		"console.ingress.host=example.com,console.usersSecret=users":                         "tlsEndsUpstream",
		"networkPolicy.enabled=true,monitoring.podMonitor=true":                              "networkPolicy.metricsFrom",
		"networkPolicy.enabled=true,console.ingress.host=example.com,console.usersSecret=us": "networkPolicy.consoleFrom",

		"imagePullPolicy=always":                       "imagePullPolicy",
		"jobDeadlineSeconds=120":                       "jobDeadlineSeconds",
		"components.relay.jobDeadlineSeconds=300":      "are Jobs",
		`commonLabels.app\.kubernetes\.io/version=one`: "the chart sets it",
		`commonLabels.helm\.sh/chart=shop`:             "the chart sets it",
		"env.EBB_POOL_SIZE=many":                       "EBB_POOL_SIZE",

		"handlers.books.image=books,handlers.books.env.EBB_OPS=:9000":                    "remove handlers.books.env.EBB_OPS",
		"handlers.books.image=books,handlers.books.env.DSN=postgres://app:s3cret@db":     "that handlers.books.secrets.env names",
		"handlers.books.image=books,handlers.books.ports.http=8081":                      "serve the health checks",
		"handlers.books.image=books,handlers.books.ports.ops=9000":                       "serve the health checks",
		"handlers.books.image=books,handlers.books.ports.a=80,handlers.books.ports.b=80": "same port twice",
		"networkPolicy.handlersFrom[0].ipBlock.cidr=::/0":                                "restrict nothing",
		"networkPolicy.enabled=true,networkPolicy.handlersFrom[0].ipBlock.cidr=::/0":     "allows nothing",
	} {
		_, err := p.tryTemplate("--set=" + values)
		require.Error(t, err, values)
		_, output, _ := strings.Cut(err.Error(), "exit status")
		require.Contains(t, output, problem)
	}
}

func TestLabels_NameTheVersions(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	const chart = "apiVersion: v2\nname: ebb\nversion: %s\nappVersion: %s\n"
	p.write(t, "Chart.yaml", fmt.Sprintf(chart, "1.0.0+abc", "v1.0.0"))
	all := p.render(t, everything)
	for name, object := range all {
		require.Equal(t, "v1.0.0", object.GetLabels()["app.kubernetes.io/version"], name)
		require.Equal(t, "ebb-1.0.0_abc", object.GetLabels()["helm.sh/chart"], name)
	}
	for component, pod := range all.pods() {
		require.Equal(t, "v1.0.0", pod.Labels["app.kubernetes.io/version"], component)
	}

	p.write(t, "Chart.yaml", fmt.Sprintf(chart, "1.0.0+def", "v1.0.0"))
	require.Equal(t, all.pods(), p.render(t, everything).pods(), "with Flux, every commit would replace the pods")

	// A selector must outlast an upgrade, so each resource's and each pod's own label must be the only mentions.
	text, err := p.tryTemplate(everything)
	require.NoError(t, err)
	require.Equal(t, len(all)+len(all.pods()), strings.Count(text, "app.kubernetes.io/version"))
	require.Equal(t, len(all), strings.Count(text, "helm.sh/chart"))
}

func TestJobs_HaveDeadlines(t *testing.T) {
	t.Parallel()
	deadlines := func(all manifests) map[string]int64 {
		seconds := map[string]int64{}
		for _, object := range all {
			if job, ok := object.(*batchv1.Job); ok {
				seconds[job.Labels["app.kubernetes.io/component"]] = *job.Spec.ActiveDeadlineSeconds
			}
		}
		return seconds
	}
	require.Equal(t, map[string]int64{"migrate": 840, "check-sources": 840, "check-destinations": 840, "apply": 840, "verify": 840},
		deadlines(newProject(t).render(t)))
	require.Equal(t, map[string]int64{"migrate": 1000000, "check-sources": 300, "check-destinations": 300, "apply": 300, "verify": 300},
		deadlines(renderExtended(t)))
}

// A program that is replaced before the files are applied may write events that the old files get wrong.
func TestJobs_ApplyTheCheckedFilesBeforeAnyPodChanges(t *testing.T) {
	t.Parallel()
	all := newProject(t).render(t, everything)
	hooks := map[string]string{}
	for _, object := range all {
		if job, ok := object.(*batchv1.Job); ok {
			hooks[job.Labels["app.kubernetes.io/component"]] = job.Annotations["helm.sh/hook"] + " " + job.Annotations["helm.sh/hook-weight"]
		}
	}
	require.Equal(t, map[string]string{
		"migrate":            "pre-install,pre-upgrade 1",
		"check-sources":      "pre-install,pre-upgrade,pre-rollback 2",
		"check-destinations": "pre-install,pre-upgrade,pre-rollback 2",
		"apply":              "pre-install,pre-upgrade 3",
		"verify":             "post-install,post-upgrade,post-rollback 0",
	}, hooks)

	pods := all.pods()
	require.Equal(t, pods["check-sources"].Spec.Volumes, pods["apply"].Spec.Volumes)
	for component, pod := range pods {
		require.NotContains(t, pod.Spec.Containers[0].Args, "--watch", component)
	}
}

func TestRelay_HasAStandby(t *testing.T) {
	t.Parallel()
	all := newProject(t).render(t)
	relay := get[*appsv1.Deployment](t, all, "Deployment/ebb-relay")
	require.EqualValues(t, 2, *relay.Spec.Replicas)
	require.NotEqual(t, appsv1.RecreateDeploymentStrategyType, relay.Spec.Strategy.Type)
	require.Contains(t, all, "PodDisruptionBudget/ebb-relay")
}

func TestMaintenance_RunsOnlyTheCLI(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	all := p.render(t, everything, "--set=maintenance=true")
	var running []string
	for _, object := range all {
		switch object := object.(type) {
		case *appsv1.Deployment:
			if *object.Spec.Replicas > 0 {
				running = append(running, object.Name)
			}
		case *batchv1.Job:
			running = append(running, strings.Join(object.Spec.Template.Spec.Containers[0].Args, " "))
		}
	}
	require.ElementsMatch(t, []string{"ebb-cli"}, running)
	require.NotContains(t, all, "HorizontalPodAutoscaler/ebb-consumers")
	require.NotEqual(t, p.render(t, everything).pods()["cli"], all.pods()["cli"], "the CLI must read the Secrets again")
}

func TestMonitoring_CoversEveryServiceOfThisNamespace(t *testing.T) {
	t.Parallel()
	all := newProject(t).render(t, everything)
	monitor := get[*monitoringv1.PodMonitor](t, all, "PodMonitor/ebb-monitoring")
	require.Equal(t, "prometheus", monitor.Labels["release"])
	selector, err := metav1.LabelSelectorAsSelector(&monitor.Spec.Selector)
	require.NoError(t, err)
	for _, component := range []string{"monitor", "relay", "console", "consumers", "compensator", "handler-invoices"} {
		pod := all.pods()[component]
		require.True(t, selector.Matches(labels.Set(pod.Labels)), component)
		require.Equal(t, *monitor.Spec.PodMetricsEndpoints[0].Port, pod.Spec.Containers[0].Ports[0].Name, component)
	}

	// `make alerts` tests these rules, so the chart may only add the namespace.
	var want monitoringv1.PrometheusRuleSpec
	require.NoError(t, yaml.UnmarshalStrict([]byte(read(t, "../../deploy/prometheus/alerts.yml")), &want))
	have := get[*monitoringv1.PrometheusRule](t, all, "PrometheusRule/ebb-monitoring").Spec
	removeMatcher := strings.NewReplacer(`{namespace="shop"}`, "", `{namespace="shop", `, "{")
	for i := range have.Groups[0].Rules {
		rule := &have.Groups[0].Rules[i]
		require.Equal(t, strings.Count(rule.Expr.StrVal, "ebb_"), strings.Count(rule.Expr.StrVal, `namespace="shop"`), rule.Alert)
		require.Equal(t, "shop", rule.Labels["namespace"], rule.Alert)
		rule.Expr.StrVal = removeMatcher.Replace(rule.Expr.StrVal)
		delete(rule.Labels, "namespace")
	}
	require.Equal(t, want, have)
}
