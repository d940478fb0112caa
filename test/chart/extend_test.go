package chart

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
)

func renderExtended(t *testing.T) manifests {
	t.Helper()
	p := newProject(t)
	p.write(t, "values.extended.yaml", read(t, "testdata/extended.yaml"))
	return p.render(t, "--values=values.extended.yaml")
}

func TestExtensions_ReachEveryPod(t *testing.T) {
	t.Parallel()
	all := renderExtended(t)
	for name, object := range all {
		require.Equal(t, "payments", object.GetLabels()["team"], name)
	}
	brokers := &corev1.ConfigMapKeySelector{LocalObjectReference: corev1.LocalObjectReference{Name: "kafka"}, Key: "brokers"}
	for component, pod := range all.pods() {
		container := pod.Spec.Containers[0]
		require.NotNil(t, pod.Spec.Affinity.PodAntiAffinity, component)
		require.Nil(t, pod.Spec.SecurityContext.RunAsUser, component)
		require.EqualValues(t, 1000650000, *pod.Spec.SecurityContext.FSGroup, component)
		require.EqualValues(t, 7, *container.SecurityContext.RunAsGroup, component)
		require.Contains(t, container.VolumeMounts, corev1.VolumeMount{Name: "socket", MountPath: "/socket"}, component)
		require.Len(t, container.VolumeMounts, len(pod.Spec.Volumes), component)
		require.Contains(t, container.Env, corev1.EnvVar{Name: "EBB_BROKERS", ValueFrom: &corev1.EnvVarSource{ConfigMapKeyRef: brokers}})
		require.Contains(t, container.Env, corev1.EnvVar{Name: "EBB_CONSOLE_URL", Value: "https://ebb.example.com"}, component)
	}
}

func TestExtensions_CanDifferByComponent(t *testing.T) {
	t.Parallel()
	pods := renderExtended(t).pods()
	prepare := corev1.Container{Name: "prepare", Image: "prepare:1"}
	sidecar := corev1.Container{Name: "proxy", Image: "proxy:1", RestartPolicy: new(corev1.ContainerRestartPolicyAlways)}

	migrate := pods["migrate"].Spec
	require.Equal(t, []corev1.Container{sidecar, prepare}, migrate.InitContainers)
	require.Equal(t, "1Gi", migrate.Containers[0].Resources.Limits.Memory().String())
	require.Empty(t, migrate.NodeSelector)
	require.Equal(t, corev1.PullNever, migrate.Containers[0].ImagePullPolicy)

	relay := pods["relay"].Spec
	require.Equal(t, []corev1.Container{prepare}, relay.InitContainers)
	require.Equal(t, "streams", relay.NodeSelector["pool"])
	require.Equal(t, corev1.PullIfNotPresent, relay.Containers[0].ImagePullPolicy)
	require.False(t, *relay.Containers[0].SecurityContext.ReadOnlyRootFilesystem)
}

func TestSecrets_OfDatabaseOperatorsNeedNoMerging(t *testing.T) {
	t.Parallel()
	pods := renderExtended(t).pods()
	require.Subset(t, secretsOf(pods["monitor"].Spec), []string{"ebb-app/uri", "shop-app/uri"})
	require.Equal(t, []string{"generated/password", "generated/username", "users"}, secretsOf(pods["console"].Spec))
	require.NotContains(t, secretsOf(pods["consumers"].Spec), "shop-app/uri")
}

func TestHandlers_DeclareTheirDestinations(t *testing.T) {
	t.Parallel()
	pods := renderExtended(t).pods()
	require.Contains(t, pods["check-destinations"].Spec.Containers[0].Args, "--handlers=seats,invoices,credits")

}
