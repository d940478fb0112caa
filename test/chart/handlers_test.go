package chart

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
)

func TestHandlers_HaveTheirOwnVariables(t *testing.T) {
	t.Parallel()
	pods := renderExtended(t).pods()
	address := corev1.EnvVar{Name: "ADDRESS", Value: "0.0.0.0:9000"}
	require.Contains(t, pods["handler-books"].Spec.Containers[0].Env, address)
	require.NotContains(t, pods["consumers"].Spec.Containers[0].Env, address)

	// The other pods read this variable from a ConfigMap.
	registry := &corev1.SecretKeySelector{LocalObjectReference: corev1.LocalObjectReference{Name: "books"}, Key: "registry"}
	require.Contains(t, pods["handler-books"].Spec.Containers[0].Env,
		corev1.EnvVar{Name: "EBB_REGISTRY_URL", ValueFrom: &corev1.EnvVarSource{SecretKeyRef: registry}})
}

func TestHandlers_WithPortsHaveAService(t *testing.T) {
	t.Parallel()
	all := newProject(t).render(t, everything)
	pods := all.pods()
	service := get[*corev1.Service](t, all, "Service/ebb-handler-invoices")
	require.Equal(t, []corev1.ServicePort{
		{Name: "grpc", Port: 9090, TargetPort: intstr.FromString("grpc")},
		{Name: "http", Port: 9000, TargetPort: intstr.FromString("http")},
	}, service.Spec.Ports)
	for component, pod := range pods {
		isSelected := labels.SelectorFromSet(service.Spec.Selector).Matches(labels.Set(pod.Labels))
		require.Equal(t, component == "handler-invoices", isSelected, component)
	}

	container := pods["handler-invoices"].Spec.Containers[0]
	require.Subset(t, container.Ports, []corev1.ContainerPort{{Name: "grpc", ContainerPort: 9090}, {Name: "http", ContainerPort: 9000}})
	require.Equal(t, "/healthz", container.ReadinessProbe.HTTPGet.Path, "an outage of Kafka must not stop the program's own API")
	require.NotNil(t, container.Lifecycle.PreStop)

	require.NotContains(t, all, "Service/ebb-handler-paused")
	require.Equal(t, "/readyz", pods["handler-paused"].Spec.Containers[0].ReadinessProbe.HTTPGet.Path)
}

func TestHandlers_AreReachableThroughTheNetworkPolicies(t *testing.T) {
	t.Parallel()
	all := newProject(t).render(t, everything)
	pods := all.pods()
	pods["shop"] = corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"app": "shop"}}}
	pods["gateway"] = corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"app": "gateway"}}}
	for _, c := range []struct {
		from, to string
		port     int
		want     bool
	}{
		{"compensator", "handler-invoices", 9000, true},
		{"consumers", "handler-invoices", 9090, true},
		{"gateway", "handler-invoices", 9000, true},
		{"gateway", "handler-invoices", 8081, false},
		{"gateway", "handler-paused", 9000, false},
		{"shop", "handler-invoices", 9000, false},
		{"handler-invoices", "console", 8080, true},
		{"shop", "console", 8080, true},
		{"gateway", "console", 8080, false},
		{"consumers", "console", 8080, false},
	} {
		require.Equal(t, c.want, all.admits(t, pods[c.from], pods[c.to], c.port), "%+v", c)
	}
}

// admits reports whether a policy lets one pod into a port of another in the same namespace.
func (all manifests) admits(t *testing.T, from, to corev1.PodTemplateSpec, port int) bool {
	t.Helper()
	for _, object := range all {
		policy, ok := object.(*networkingv1.NetworkPolicy)
		if !ok || !selects(t, &policy.Spec.PodSelector, to) {
			continue
		}
		for _, rule := range policy.Spec.Ingress {
			hasPort := slices.ContainsFunc(rule.Ports, func(p networkingv1.NetworkPolicyPort) bool { return p.Port.IntValue() == port })
			hasPeer := slices.ContainsFunc(rule.From, func(p networkingv1.NetworkPolicyPeer) bool { return selects(t, p.PodSelector, from) })
			if hasPort && hasPeer {
				return true
			}
		}
	}
	return false
}

func selects(t *testing.T, selector *metav1.LabelSelector, pod corev1.PodTemplateSpec) bool {
	t.Helper()
	parsed, err := metav1.LabelSelectorAsSelector(selector)
	require.NoError(t, err)
	return parsed.Matches(labels.Set(pod.Labels))
}
