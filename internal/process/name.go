package process

import (
	"crypto/rand"
	"fmt"
	"os"
)

// Name returns the name by which announcements and audit entries refer to this process, as "HOST/PID".
func Name() string {
	host, _ := os.Hostname() // the PID alone still helps
	return fmt.Sprintf("%s/%d", host, os.Getpid())
}

// WorkerName returns a new name for this process as a caller of destinations, as "HOST/PID/RANDOM". Callers share a
// destination's limits by their names, and some container platforms give every replica the same host name and PID.
func WorkerName() string { return Name() + "/" + rand.Text()[:6] }
