// Package compose tests the stack defined in docker-compose.yml. The tests require Docker and the
// build tag compose.
//
// Each stack is a separate compose project on ephemeral ports, started from a temporary copy of the
// repository. It is driven through the compose CLI and make, because the documented commands are
// under test. testcontainers-go provides access to the containers and removes them if the test
// process is killed.
//
// Each top-level test has a make target. To run one subtest:
//
//	make compose-test COMPOSE_TEST_FLAGS='-run TestStack/GoHandler'
//
// Set EBB_TEST_IMAGE to use an existing image of Ebb instead of building one.
package compose
