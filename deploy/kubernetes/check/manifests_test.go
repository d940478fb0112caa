// Package check renders the manifests of deploy/kubernetes as `kubectl apply -k` does, and decodes
// them strictly.
package check

import (
	"bytes"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/kyaml/filesys"
	"sigs.k8s.io/yaml"
)

// decoders is keyed by "apiVersion kind". Custom resources have no Go types here, so only their
// metadata is checked.
var decoders = map[string]func() any{
	"apps/v1 Deployment":                     func() any { return new(appsv1.Deployment) },
	"autoscaling/v2 HorizontalPodAutoscaler": func() any { return new(autoscalingv2.HorizontalPodAutoscaler) },
	"batch/v1 Job":                           func() any { return new(batchv1.Job) },
	"networking.k8s.io/v1 NetworkPolicy":     func() any { return new(networkingv1.NetworkPolicy) },
	"policy/v1 PodDisruptionBudget":          func() any { return new(policyv1.PodDisruptionBudget) },
	"v1 ConfigMap":                           func() any { return new(corev1.ConfigMap) },
	"v1 Namespace":                           func() any { return new(corev1.Namespace) },
	"v1 Service":                             func() any { return new(corev1.Service) },
	"v1 ServiceAccount":                      func() any { return new(corev1.ServiceAccount) },
	"kafka.strimzi.io/v1 KafkaConnect":       func() any { return new(foreign) },
	"kafka.strimzi.io/v1 KafkaConnector":     func() any { return new(foreign) },
	"kafka.strimzi.io/v1 KafkaTopic":         func() any { return new(foreign) },
	"monitoring.coreos.com/v1 PodMonitor":    func() any { return new(foreign) },
}

type foreign struct {
	metav1.TypeMeta `json:",inline"`
	Metadata        metav1.ObjectMeta `json:"metadata"`
	Spec            map[string]any    `json:"spec"`
}

func TestManifests_RenderAndDecode(t *testing.T) {
	t.Parallel()
	ebb := buildEbb(t)

	for _, dir := range []string{"overlays/example", "overlays/plain", "strimzi/connector", "check/testdata/console-service"} {
		t.Run(dir, func(t *testing.T) {
			t.Parallel()
			rendered, err := krusty.MakeKustomizer(krusty.MakeDefaultOptions()).Run(filesys.MakeFsOnDisk(), filepath.Join("..", dir))
			require.NoError(t, err)
			manifests, err := rendered.AsYaml()
			require.NoError(t, err)
			for doc := range bytes.SplitSeq(manifests, []byte("\n---\n")) {
				for _, c := range containers(t, doc) {
					requireOwnDatabase(t, c)
					// An unknown flag causes an error before --help is handled.
					out, err := exec.Command(ebb, append(c.Args, "--help")...).CombinedOutput()
					require.NoError(t, err, "ebb %s: %s", strings.Join(c.Args, " "), out)
				}
			}
		})
	}
}

func buildEbb(t *testing.T) string {
	t.Helper()
	ebb := filepath.Join(t.TempDir(), "ebb")
	build := exec.Command("go", "build", "-o", ebb, "./cmd/ebb")
	build.Dir = "../../.."
	out, err := build.CombinedOutput()
	require.NoError(t, err, string(out))
	return ebb
}

// requireOwnDatabase checks that the sample connects only to its own database, and that every other
// container connects to Ebb's.
func requireOwnDatabase(t *testing.T, c corev1.Container) {
	t.Helper()
	var variables []string
	for _, v := range c.Env {
		if strings.HasSuffix(v.Name, "_DSN") {
			variables = append(variables, v.Name)
		}
	}
	want := "EBB_DSN"
	if slices.Contains(c.Args, "producer") {
		want = "SAMPLE_DSN"
	}
	require.Equal(t, []string{want}, variables, "ebb %s", strings.Join(c.Args, " "))
}

// containers decodes a manifest and returns the containers that run ebb.
func containers(t *testing.T, doc []byte) []corev1.Container {
	t.Helper()
	var head metav1.TypeMeta
	require.NoError(t, yaml.Unmarshal(doc, &head))
	decoder := decoders[head.APIVersion+" "+head.Kind]
	require.NotNil(t, decoder, "no decoder for %s %s", head.APIVersion, head.Kind)
	v := decoder()
	require.NoError(t, yaml.UnmarshalStrict(doc, v), string(doc))
	switch v := v.(type) {
	case *appsv1.Deployment:
		return append(v.Spec.Template.Spec.InitContainers, v.Spec.Template.Spec.Containers...)
	case *batchv1.Job:
		return append(v.Spec.Template.Spec.InitContainers, v.Spec.Template.Spec.Containers...)
	}
	return nil
}
