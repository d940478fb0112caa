package cdc

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pglogrepl"
)

// History describes how a server's timeline descends from earlier ones.
type History struct {
	Server Server
	// Ends maps each earlier timeline to the WAL position at which the server left it.
	Ends map[int64]uint64
}

// Lacks reports whether a position is not part of the history, so that the server has lost the
// commits before it. It returns false for an unknown position, and for one on the current timeline.
func (h History) Lacks(p Position) bool {
	if p.Server == (Server{}) || p.Server == h.Server {
		return false
	}
	end, isAncestor := h.Ends[p.Server.Timeline]
	return !h.Server.SharesCatalog(p.Server) || !isAncestor || end < p.LSN
}

// ReadHistory reads the history of the server at dsn. It requires the REPLICATION attribute.
func ReadHistory(ctx context.Context, dsn string, server Server) (History, error) {
	if server.Timeline == 1 { // it has no history file
		return History{Server: server}, nil
	}
	conn, err := connectReplication(ctx, dsn, "ebb-recover")
	if err != nil {
		return History{}, err
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	file, err := pglogrepl.TimelineHistory(ctx, conn.PgConn(), int32(server.Timeline))
	if err != nil {
		return History{}, fmt.Errorf("read timeline history: %w", err)
	}
	return parseHistory(server, string(file.Content))
}

// parseHistory parses a timeline history file, whose lines hold a timeline, a position and a reason.
func parseHistory(server Server, file string) (History, error) {
	h := History{Server: server, Ends: map[int64]uint64{}}
	for line := range strings.Lines(file) {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		var timeline int64
		var high, low uint64
		if _, err := fmt.Sscanf(line, "%d %X/%X", &timeline, &high, &low); err != nil {
			return History{}, fmt.Errorf("parse timeline history %q: %w", line, err)
		}
		h.Ends[timeline] = high<<32 | low
	}
	return h, nil
}
