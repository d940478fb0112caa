package main

import "fmt"

// completionScripts make the shell run ebb with the command line in COMP_LINE, to which kongplete
// responds with the candidates. Its own command for printing them supports only the login shell.
var completionScripts = map[string]string{
	"bash": "complete -o default -C ebb ebb",
	"zsh":  "autoload -Uz bashcompinit && bashcompinit\ncomplete -o default -C ebb ebb",
	"fish": "complete -c ebb -a '(env COMP_LINE=(commandline -cp) ebb)'",
}

type completionCmd struct {
	Shell string `arg:"" enum:"bash,zsh,fish" help:"Shell: bash, zsh or fish."`
}

func (completionCmd) Help() string {
	return `Completes commands and flags. Add the line for your shell to its startup file, in zsh after compinit. The ebb binary must
be on your PATH. The output is a script even with --json.

Examples:

  eval "$(ebb completion bash)"
  eval "$(ebb completion zsh)"
  ebb completion fish | source`
}

func (c *completionCmd) Run(e *env) error {
	_, err := fmt.Fprintln(e.stdout, completionScripts[c.Shell])
	return err
}
