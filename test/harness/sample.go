package harness

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Sample is an installation of the sample on existing servers, which it may share with other
// installations. It runs each service in its own process and calls its own simulated destinations.
type Sample struct {
	*Installation
	Sim *Sim
	// Sources and Destinations are the directories of its files.
	Sources, Destinations string

	services Processes
}

// InstallSample migrates an installation and applies the sample's files. env holds its namespace
// and its addresses, including SAMPLE_DSN.
func InstallSample(t testing.TB, env ...string) *Sample {
	t.Helper()
	s := &Sample{Installation: NewInstallation(t, env...), Sim: StartSim(t), Destinations: ShippedDestinations(t)}
	s.Sources = WriteDestinations(t, map[string]string{"orders": SampleSourceFile(t)})
	s.Setenv(s.Sim.URLs()...)
	s.Setenv("EBB_SOURCES="+s.Sources, "EBB_DESTINATIONS="+s.Destinations, "EBB_HTTP=127.0.0.1:0")
	s.Run(0, "admin", "migrate", "--partitions", "1")
	s.Run(0, "run", "producer", "migrate")
	s.Run(0, "apply", "--partitions", "1")
	return s
}

// Start starts the producer, the consumers, the Go handler, the compensator and any further
// services, waits until they are ready, and returns a client for the order API.
func (s *Sample) Start(further ...string) *Orders {
	s.t.Helper()
	s.services = s.LaunchServices(append([]string{"producer", "consumer", "compensator"}, further...)...)
	s.services = append(s.services, s.LaunchSampleHandler())
	s.services.AwaitReady()
	return s.services[0].Orders()
}

// LaunchSampleHandler launches the program that serves the sample's Go handler. It does not wait
// until it is ready.
func (i *Installation) LaunchSampleHandler() *Process {
	i.t.Helper()
	path, err := sampleHandler()
	require.NoError(i.t, err)
	p := newProcess(i.t, "inventory", path, nil, i.settings)
	p.Launch()
	return p
}

// Stop stops the services.
func (s *Sample) Stop() { s.services.Stop() }
