package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/producer/order"
)

// Server describes the running instance of the database.
type Server struct {
	// Instance changes with every restart and every restore.
	Instance string
	// Verified reports whether this instance is known to have all events of the order topic.
	Verified bool
	// TopicID identifies the order topic with which the database was last compared. It is empty if
	// there was none.
	TopicID string
	// Recovering reports whether a recovery has started but not finished.
	Recovering bool
}

const verifiedSQL = "verified_instance = orders.server_instance() AND NOT recovering"

// Server returns the state of the running instance.
func (s *Store) Server(ctx context.Context) (Server, error) {
	var server Server
	err := s.cfg.Pool.QueryRow(ctx, "SELECT orders.server_instance(), "+verifiedSQL+", topic_id, recovering FROM orders.server").
		Scan(&server.Instance, &server.Verified, &server.TopicID, &server.Recovering)
	if err != nil {
		return server, fmt.Errorf("read server instance: %w", classify(err))
	}
	return server, nil
}

// Instance returns [Server.Instance].
func (s *Store) Instance(ctx context.Context) (string, error) {
	server, err := s.Server(ctx)
	return server.Instance, err
}

// MarkVerified records that an instance has all events of the order topic.
func (s *Store) MarkVerified(ctx context.Context, instance, topicID string) error {
	return s.updateServer(ctx, "verified_instance = $1, topic_id = $2", instance, topicID)
}

// BeginRecovery keeps the service from using the database until FinishRecovery is called.
func (s *Store) BeginRecovery(ctx context.Context) error {
	return s.updateServer(ctx, "recovering = true")
}

// FinishRecovery records that the lost events were restored to an instance.
func (s *Store) FinishRecovery(ctx context.Context, instance, topicID string) error {
	return s.updateServer(ctx, "recovering = false, verified_instance = $1, topic_id = $2", instance, topicID)
}

func (s *Store) updateServer(ctx context.Context, assignments string, args ...any) error {
	if _, err := s.cfg.Pool.Exec(ctx, "UPDATE orders.server SET "+assignments, args...); err != nil {
		return fmt.Errorf("update orders.server: %w", classify(err))
	}
	return nil
}

var errUnverified = errors.New("the database has not been compared with the order topic since it started")

// RequireVerified returns an *order.UnavailableError unless conn is connected to a verified
// instance. As a pool's AfterConnect hook, it leaves no moment between a restore and its detection
// in which an order ID could be reused.
func RequireVerified(ctx context.Context, conn *pgx.Conn) error {
	var verified bool
	if err := conn.QueryRow(ctx, "SELECT "+verifiedSQL+" FROM orders.server").Scan(&verified); err != nil {
		return err
	}
	if !verified {
		return &order.UnavailableError{Reason: errUnverified.Error(), Err: errUnverified}
	}
	return nil
}
