// Package check renders the manifests of deploy/kubernetes as `kubectl apply -k` does, and decodes
// them strictly.
package check

import (
	"bytes"
	"fmt"
	"os"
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

func TestManifests(t *testing.T) {
	t.Parallel()
	ebb := buildEbb(t)

	for _, dir := range []string{"overlays/example", "overlays/example/connectors", "overlays/plain"} {
		t.Run(dir, func(t *testing.T) {
			t.Parallel()
			requireValid(t, ebb, render(t, filepath.Join("..", dir)))
		})
	}
	for _, components := range [][]string{nil, {"console-service", "hpa-cpu", "network"}, {"hpa", "monitoring", "strimzi"}} {
		t.Run(fmt.Sprint("project with ", components), func(t *testing.T) {
			t.Parallel()
			manifests := render(t, initProject(t, ebb, components))
			requireValid(t, ebb, manifests)
			require.NotRegexp(t, `(?i)sample|simulator|run\s+- producer|ebb-producer|\border\b`, string(manifests))
		})
	}
	t.Run("access to secrets", func(t *testing.T) {
		t.Parallel()
		requireSecretAccess(t, render(t, initProject(t, ebb, nil)))
	})
}

// initProject returns the directory of a new project whose overlay has the given components.
func initProject(t *testing.T, ebb string, components []string) string {
	t.Helper()
	dir := t.TempDir()
	out, err := exec.Command(ebb, "init", dir).CombinedOutput()
	require.NoError(t, err, string(out))
	var paths []string
	for _, name := range components {
		paths = append(paths, "deploy/kubernetes/"+name)
	}
	path := filepath.Join(dir, "kustomization.yaml")
	overlay, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Contains(t, string(overlay), "components: []")
	edited := strings.Replace(string(overlay), "components: []", "components: ["+strings.Join(paths, ", ")+"]", 1)
	require.NoError(t, os.WriteFile(path, []byte(edited), 0o600))
	return dir
}

func render(t *testing.T, dir string) []byte {
	t.Helper()
	rendered, err := krusty.MakeKustomizer(krusty.MakeDefaultOptions()).Run(filesys.MakeFsOnDisk(), dir)
	require.NoError(t, err)
	manifests, err := rendered.AsYaml()
	require.NoError(t, err)
	return manifests
}

func requireValid(t *testing.T, ebb string, manifests []byte) {
	t.Helper()
	for doc := range bytes.SplitSeq(manifests, []byte("\n---\n")) {
		pod := podSpec(t, doc)
		for _, c := range pod.Containers {
			for _, mount := range c.VolumeMounts {
				defined := slices.ContainsFunc(pod.Volumes, func(v corev1.Volume) bool { return v.Name == mount.Name })
				require.True(t, defined, "ebb %s lacks the volume %s", strings.Join(c.Args, " "), mount.Name)
			}
			requireOwnDatabase(t, c)
			if c.Args[0] == "run" && c.Name != "producer-migrate" { // the sample's migration does not use Ebb's database
				require.True(t, slices.ContainsFunc(c.Env, isNamespaceAsDeployment), "a copy in another namespace could take over")
			}
			require.Contains(t, c.Image, ":", "the overlay must set the image")
			require.NotEmpty(t, c.EnvFrom, "ebb %s lacks the shared settings", strings.Join(c.Args, " "))
			// An unknown flag causes an error before --help is handled.
			out, err := exec.Command(ebb, append(c.Args, "--help")...).CombinedOutput()
			require.NoError(t, err, "ebb %s: %s", strings.Join(c.Args, " "), out)
		}
	}
}

func isNamespaceAsDeployment(v corev1.EnvVar) bool {
	if v.Name != "EBB_DEPLOYMENT" || v.ValueFrom == nil || v.ValueFrom.FieldRef == nil {
		return false
	}
	return v.ValueFrom.FieldRef.FieldPath == "metadata.namespace"
}

// requireSecretAccess checks that each command can read exactly the Secrets that it needs.
func requireSecretAccess(t *testing.T, manifests []byte) {
	t.Helper()
	have := map[string][]string{}
	for doc := range bytes.SplitSeq(manifests, []byte("\n---\n")) {
		pod := podSpec(t, doc)
		for _, c := range pod.Containers {
			have[strings.Join(c.Args[:2], " ")] = secretsOf(pod, c)
		}
	}
	owner := []string{"ebb-encryption-env", "ebb-owner-secrets", "ebb-shared-secrets", "ebb-source-env"}
	caller := []string{"ebb-destination-env", "ebb-encryption-env", "ebb-pipeline-secrets", "ebb-shared-secrets", "ebb-source-env"}
	require.Equal(t, map[string][]string{
		"admin migrate":   owner,
		"apply --watch":   owner,
		"run monitor":     owner,
		"run relay":       {"ebb-cdc-secrets", "ebb-shared-secrets", "ebb-source-env"},
		"run consumer":    caller,
		"run compensator": caller,
		"run console":     {"ebb-console-secrets", "ebb-encryption-env", "ebb-shared-secrets"},
	}, have)
}

// secretsOf returns the sorted names of the Secrets in a container's environment or secrets directory.
func secretsOf(pod corev1.PodSpec, c corev1.Container) (names []string) {
	for _, from := range c.EnvFrom {
		if from.SecretRef != nil {
			names = append(names, from.SecretRef.Name)
		}
	}
	for _, volume := range pod.Volumes {
		mounted := slices.ContainsFunc(c.VolumeMounts, func(m corev1.VolumeMount) bool {
			return m.Name == volume.Name && m.MountPath == "/etc/ebb/secrets"
		})
		if !mounted {
			continue
		}
		for _, source := range volume.Projected.Sources {
			names = append(names, source.Secret.Name)
		}
	}
	slices.Sort(names)
	return names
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

// podSpec decodes a manifest and returns its pod, which is empty unless it is a Deployment or a Job.
func podSpec(t *testing.T, doc []byte) corev1.PodSpec {
	t.Helper()
	var head metav1.TypeMeta
	require.NoError(t, yaml.Unmarshal(doc, &head))
	decoder := decoders[head.APIVersion+" "+head.Kind]
	require.NotNil(t, decoder, "no decoder for %s %s", head.APIVersion, head.Kind)
	v := decoder()
	require.NoError(t, yaml.UnmarshalStrict(doc, v), string(doc))
	switch v := v.(type) {
	case *appsv1.Deployment:
		return v.Spec.Template.Spec
	case *batchv1.Job:
		return v.Spec.Template.Spec
	}
	return corev1.PodSpec{}
}
