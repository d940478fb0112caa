package process

import (
	"fmt"
	"os"
)

// Name returns the name by which claims and announcements refer to this process, as "HOST/PID".
func Name() string {
	host, _ := os.Hostname() // the PID alone still helps
	return fmt.Sprintf("%s/%d", host, os.Getpid())
}
