package inspect

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/store/sagastore"
)

// OperatorAction is an action that an operator performed on an aggregate.
type OperatorAction struct {
	At     time.Time `json:"createdAt"`
	Who    string    `json:"who"`
	Action string    `json:"action"`
	Reason string    `json:"reason"`
	// Result lists the state changes, such as "billing do PARKED → READY".
	Result string `json:"result,omitempty"`
}

const historySQL = `SELECT at, who, ` + actionWordsSQL + `, reason, before, after FROM ebb.operator_actions
WHERE target = ANY ($1) ORDER BY at DESC, id DESC LIMIT 50`

// OperatorActions returns the last 50 operator actions on an aggregate and its sagas, latest first.
func OperatorActions(ctx context.Context, db Database, key sagastore.Key, sagas []sagastore.SagaView) ([]OperatorAction, error) {
	targets := []string{key.Type + " " + key.ID}
	for _, v := range sagas {
		targets = append(targets, v.ID.String())
	}
	rows, _ := db.Query(ctx, historySQL, targets) // CollectRows returns the error
	list, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (a OperatorAction, err error) {
		var before, after []byte
		err = row.Scan(&a.At, &a.Who, &a.Action, &a.Reason, &before, &after)
		a.At = a.At.UTC()
		a.Result = changes(before, after)
		return a, err
	})
	if err != nil {
		return nil, fmt.Errorf("read operator actions: %w", err)
	}
	return list, nil
}

// changes compares the states of a saga and its steps before and after an action.
func changes(before, after []byte) string {
	type states struct {
		State string
		Steps map[string]string
	}
	var was, is states
	if json.Unmarshal(before, &was) != nil || json.Unmarshal(after, &is) != nil {
		return ""
	}
	var out []string
	if was.State != is.State {
		out = append(out, was.State+" → "+is.State)
	}
	for _, step := range slices.Sorted(maps.Keys(is.Steps)) {
		from := was.Steps[step]
		to := is.Steps[step]
		if from != to {
			out = append(out, strings.Join(strings.Fields(step+" "+from+" → "+to), " "))
		}
	}
	return strings.Join(out, ", ")
}
