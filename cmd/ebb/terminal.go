package main

import (
	"io"
	"os"

	"github.com/mattn/go-isatty"
)

// ANSI escape sequences.
const (
	clearScreen = "\x1b[H\x1b[2J"
	clearLine   = "\r\x1b[K"
	noWrap      = "\x1b[?7l"
	wrap        = "\x1b[?7h"
)

// canRedraw reports whether w is a terminal that interprets escape sequences.
func canRedraw(w io.Writer) bool {
	f, ok := w.(*os.File)
	return ok && isatty.IsTerminal(f.Fd()) && os.Getenv("TERM") != "dumb"
}
