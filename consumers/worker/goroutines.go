package worker

import "time"

// goroutines runs functions on reused goroutines. Evaluating result rules needs a deep stack, and
// growing a new one for each attempt took 7% of the process's CPU time.
type goroutines chan func()

// maxIdle is how long a goroutine waits for another function.
const maxIdle = time.Second

// Go runs f without blocking. A goroutine that it starts is not reused after stop is closed.
func (g goroutines) Go(stop <-chan struct{}, f func()) {
	select {
	case g <- f:
	default:
		go g.work(stop, f)
	}
}

func (g goroutines) work(stop <-chan struct{}, f func()) {
	idle := time.NewTimer(maxIdle)
	defer idle.Stop()
	for {
		f()
		idle.Reset(maxIdle)
		select {
		case f = <-g:
		case <-idle.C:
			return
		case <-stop:
			return
		}
	}
}
