package chart

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	monitoringv1 "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"
)

// everything turns on every optional part of the chart.
const everything = "--values=values.everything.yaml"

// project is a directory from `ebb init --chart --example`.
type project struct{ dir string }

func newProject(t *testing.T) project {
	t.Helper()
	p := project{dir: t.TempDir()}
	p.ebb(t, "init", ".", "--chart", "--example")
	p.write(t, "values.everything.yaml", read(t, "testdata/everything.yaml"))
	return p
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(text)
}

func (p project) path(name string) string { return filepath.Join(p.dir, name) }

func (p project) write(t *testing.T, name, text string) {
	t.Helper()
	require.NoError(t, os.MkdirAll(filepath.Dir(p.path(name)), 0o755))
	require.NoError(t, os.WriteFile(p.path(name), []byte(text), 0o600))
}

// try runs a program in the project and returns its standard output. The error includes its standard error.
func (p project) try(program string, args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.Command(program, args...)
	cmd.Dir = p.dir
	cmd.Env = append(os.Environ(), "KUBECONFIG="+p.path("no-cluster"))
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", cmd, err, &stderr)
	}
	return string(out), nil
}

func (p project) run(t *testing.T, program string, args ...string) string {
	t.Helper()
	out, err := p.try(program, args...)
	require.NoError(t, err)
	return out
}

func (p project) ebb(t *testing.T, args ...string) {
	t.Helper()
	binary := os.Getenv("EBB_TEST_BINARY")
	require.NotEmpty(t, binary, "run `make chart-test`")
	p.run(t, binary, args...)
}

func (p project) tryTemplate(flags ...string) (string, error) {
	args := []string{"template", "ebb", ".", "--namespace=shop", "--kube-version=1.30.0", "--values=values.production.yaml"}
	return p.try("helm", append(args, flags...)...)
}

func (p project) render(t *testing.T, flags ...string) manifests {
	t.Helper()
	text, err := p.tryTemplate(flags...)
	require.NoError(t, err)
	return decode(t, text)
}

// manifests holds resources by kind and name, as in "Deployment/ebb-relay".
type manifests map[string]metav1.Object

var kinds = map[string]func() metav1.Object{
	"apps/v1 Deployment":                      func() metav1.Object { return new(appsv1.Deployment) },
	"autoscaling/v2 HorizontalPodAutoscaler":  func() metav1.Object { return new(autoscalingv2.HorizontalPodAutoscaler) },
	"batch/v1 Job":                            func() metav1.Object { return new(batchv1.Job) },
	"monitoring.coreos.com/v1 PodMonitor":     func() metav1.Object { return new(monitoringv1.PodMonitor) },
	"monitoring.coreos.com/v1 PrometheusRule": func() metav1.Object { return new(monitoringv1.PrometheusRule) },
	"networking.k8s.io/v1 Ingress":            func() metav1.Object { return new(networkingv1.Ingress) },
	"networking.k8s.io/v1 NetworkPolicy":      func() metav1.Object { return new(networkingv1.NetworkPolicy) },
	"policy/v1 PodDisruptionBudget":           func() metav1.Object { return new(policyv1.PodDisruptionBudget) },
	"v1 ConfigMap":                            func() metav1.Object { return new(corev1.ConfigMap) },
	"v1 Service":                              func() metav1.Object { return new(corev1.Service) },
}

// decode fails on an unknown kind, such as Secret, and on an unknown field.
func decode(t *testing.T, text string) manifests {
	t.Helper()
	all := manifests{}
	for document := range strings.SplitSeq(text, "\n---\n") {
		var head metav1.TypeMeta
		require.NoError(t, yaml.Unmarshal([]byte(document), &head))
		if head.Kind == "" {
			continue
		}
		newObject := kinds[head.APIVersion+" "+head.Kind]
		require.NotNil(t, newObject, "unexpected kind %s", head.Kind)
		object := newObject()
		require.NoError(t, yaml.UnmarshalStrict([]byte(document+"\n"), object), document)
		key := head.Kind + "/" + object.GetName()
		require.NotContains(t, all, key)
		all[key] = object
	}
	return all
}

func get[T metav1.Object](t *testing.T, all manifests, key string) T {
	t.Helper()
	object, ok := all[key].(T)
	require.True(t, ok, "%s is missing", key)
	return object
}

// pods returns the template of each Deployment and Job by its component, as in "relay".
func (all manifests) pods() map[string]corev1.PodTemplateSpec {
	pods := map[string]corev1.PodTemplateSpec{}
	for _, object := range all {
		component := object.GetLabels()["app.kubernetes.io/component"]
		switch object := object.(type) {
		case *appsv1.Deployment:
			pods[component] = object.Spec.Template
		case *batchv1.Job:
			pods[component] = object.Spec.Template
		}
	}
	return pods
}
