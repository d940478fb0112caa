//go:build compose

package compose

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const (
	deployScript = "deploy/compose/deploy"

	// listContainers prints what changes if a container is replaced, restarted or stopped.
	listContainers = `docker inspect --format '{{.Name}} {{.Id}} {{.State.StartedAt}} {{.State.Status}}' \
		$(docker compose ps --all --quiet) | sort`
	// missingTable is a valid source file that only its database can refuse.
	missingTable = "aggregate: faulty\noutbox: { database: '${env:BOOKINGS_DSN}', table: public.outbxo }\n"
)

// testFaultyDeployments deploys a valid change and a new variable together with each kind of faulty file. Every
// deployment must fail, and leave all containers and the registered files as they were. The booking "beside-faulty"
// must be delivered with the old files.
func (h *hotel) testFaultyDeployments(t *testing.T) {
	t.Helper()
	containers := h.run(t, listContainers)
	running := h.run(t, listRunning)
	rooms := h.run(t, "cat consumers/rooms.yaml")
	registered := h.run(t, "ebb destination show rooms")
	h.writeFile(t, "consumers/rooms.yaml", strings.ReplaceAll(rooms, "reserve", "hold"))
	h.run(t, "echo NEW_VARIABLE=1 >>secrets/destinations.env") // Compose must replace the container of the consumers

	unknownVariable := strings.Replace(fmt.Sprintf(hotelDestination, "faulty", "mail", ""), "PAYMENTS_URL", "PAYMENT_URL", 1)
	for _, fault := range []struct{ file, text, message string }{
		{"consumers/faulty.yaml", faultyDestination, "idempotnet"},
		{"consumers/faulty.yaml", unknownVariable, "PAYMENT_URL"},
		{"sources/faulty.yaml", "aggregate: faulty\noutbxo: {}\n", "outbxo"},
	} {
		h.requireFailedDeployment(t, fault.file, fault.text, fault.message)
		require.Equal(t, containers, h.run(t, listContainers))
		require.Equal(t, registered, h.run(t, "ebb destination show rooms"))
	}

	// Only the job finds this fault. It would apply the change to the other source, so revert that.
	h.writeFile(t, "consumers/rooms.yaml", rooms)
	h.requireFailedDeployment(t, "sources/faulty.yaml", missingTable, "public.outbxo")
	require.Equal(t, containers, h.run(t, listContainers))

	// Without the script, Compose replaces containers first. The new ones must run although the command fails.
	h.writeFile(t, "consumers/faulty.yaml", faultyDestination)
	out, err := h.try(t, "docker compose up --detach --wait")
	require.Error(t, err, out)
	require.Contains(t, h.run(t, "docker compose logs apply"), "faulty.yaml")
	require.NotEqual(t, containers, h.run(t, listContainers))
	require.Equal(t, running, h.run(t, listRunning))
	h.book(t, "beside-faulty")
	h.awaitLedger(t, "beside-faulty", "/charge", "/reserve")

	h.run(t, "rm consumers/faulty.yaml")
	h.run(t, deployScript)
	h.awaitSuccess(t, "ebb status")
}

// requireFailedDeployment deploys the project with one more file, and deletes that file again.
func (h *hotel) requireFailedDeployment(t *testing.T, file, text, message string) {
	t.Helper()
	h.writeFile(t, file, text)
	out, err := h.try(t, deployScript)
	require.Error(t, err, out)
	require.Contains(t, out, message)
	t.Log(out)
	h.run(t, "rm "+file)
}

// testChangedFile checks that a saved file takes effect only with a deployment, which needs no restart for it.
func (h *hotel) testChangedFile(t *testing.T) {
	t.Helper()
	const listServices = listContainers + " | grep 'running$'"
	services := h.run(t, listServices)
	h.run(t, "sed -i.bak 's/reserve/hold/' consumers/rooms.yaml && rm consumers/rooms.yaml.bak")
	h.book(t, "saved")
	h.awaitLedger(t, "saved", "/charge", "/reserve")
	require.NotContains(t, h.run(t, "ebb destination show rooms"), "/hold")

	require.Contains(t, h.run(t, deployScript), "destination rooms changed")
	h.book(t, "deployed")
	h.awaitLedger(t, "deployed", "/charge", "/hold")
	require.Equal(t, services, h.run(t, listServices))
}

func (h *hotel) testReplicas(t *testing.T) {
	t.Helper()
	h.run(t, "deploy/compose/deploy --scale consumers=3")
	require.Len(t, h.containers(t, "consumers"), 3)
}

// testFailedConnector checks that the monitor completes a deployment that has failed only because Kafka Connect was
// unreachable.
func (h *hotel) testFailedConnector(t *testing.T) {
	t.Helper()
	h.exec(t, "connect", "curl", "-fsS", "-X", "DELETE", "http://localhost:8083/connectors/ebb_outbox_booking")
	out, err := h.try(t, "docker compose run --rm --no-deps -T apply apply --connect http://connect:1")
	require.Error(t, err, out)
	h.book(t, "retried")
	h.awaitOutput(t, "ebb saga list", "booking/retried", "Completed")
	h.awaitSuccess(t, "ebb status")
}
