package dev

import (
	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/internal/store/service"
)

// AddWatcher adds the watcher of the source and destination files.
func AddWatcher(g *lifecycle.Group, ops *lifecycle.Ops, s *service.Session, watcher *apply.Watcher) {
	ops.Check("files", watcher.Check)
	g.Add("files", s.Ready(watcher.Run))
}
