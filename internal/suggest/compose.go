package suggest

// WithCompose returns the alternative to [Start], for a note. Unlike `docker compose restart`, its command also
// gives the containers their changed variables.
func WithCompose() string { return "with Docker Compose, run `docker compose up --detach`" }

// SaveWithCompose returns how to give a variable to a Compose stack. file names an env file in the
// project's secrets directory.
func SaveWithCompose(file string) string {
	return "with Docker Compose, save it in secrets/" + file + " and run `docker compose up --detach`"
}

// SetVariable returns the advice for an environment variable that Ebb's services lack. file is as for
// [SaveWithCompose].
func SetVariable(name, file string) string {
	return "set " + name + " for Ebb's services and restart them; " + SaveWithCompose(file)
}
