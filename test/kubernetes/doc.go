// Package kubernetes follows docs/guides/kubernetes.md on a real cluster. Run it with
// `make kubernetes-test`.
//
// The test needs helm, and uses the cluster in KUBECONFIG, which must enforce network policies. It
// creates and deletes the namespaces ebb and infrastructure there. It also reads these variables:
//
//   - EBB_TEST_LOAD_IMAGE is a command that copies the Docker image in its argument to the cluster,
//     such as "kind load docker-image".
//   - EBB_TEST_IMAGE names Ebb's image, by default ebb:local.
//   - EBB_TEST_INGRESS is the HTTPS address of an ingress controller of the class traefik, as in
//     127.0.0.1:8443. Without it, no request is sent through the Ingress.
//
// The script node starts a temporary cluster that needs no image registry.
//
// This package is not a supported API, and can change in any release.
package kubernetes
