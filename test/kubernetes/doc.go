// Package kubernetes follows docs/guides/kubernetes.md on a real cluster. Run it with
// `make kubernetes-test`.
//
// The test uses the cluster in KUBECONFIG, where it creates and deletes the namespaces ebb and
// infrastructure. EBB_TEST_LOAD_IMAGE is a command that copies the Docker image in its argument to the
// cluster, such as "kind load docker-image". EBB_TEST_IMAGE names Ebb's image, by default ebb:local.
// The script node starts a temporary cluster that needs no image registry.
package kubernetes
