package console

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/ebbline/ebb/internal/console/signin"
	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// Admin reports whether the user may run bulk operations.
func (f layoutData) Admin() bool { return f.User.Role >= signin.Admin }

// operations returns the latest operations.
func (c *Console) operations(r *http.Request) ([]bulk.Operation, error) {
	return c.operationsAfter(r, 0, 50)
}

func (c *Console) operationsAfter(r *http.Request, after int64, limit int) ([]bulk.Operation, error) {
	list, err := bulk.List(r.Context(), c.Pool, after, limit)
	for i := range list {
		maskCustomer(r, &list[i])
	}
	return list, err
}

// maskCustomer masks the customer ID in an operation's selection unless the user is an admin.
func maskCustomer(r *http.Request, o *bulk.Operation) {
	if !hasRole(r, signin.Admin) {
		o.Selection = inspect.MaskSelection(o.Selection)
	}
}

// operationsView is one page of operations, latest first.
type operationsView struct {
	Operations []bulk.Operation
	Pager      pager
}

func (c *Console) operationsPage(r *http.Request) (v operationsView, err error) {
	var in numberCursor
	if err := readQuery(r, &in); err != nil {
		return v, err
	}
	list, err := c.operationsAfter(r, in.After, pageSize+1)
	v.Operations, v.Pager = paginate(r.URL, list, func(o bulk.Operation) any { return o.ID })
	return v, err
}

func operationLook(o bulk.Operation) look {
	switch {
	case o.State == bulk.Running:
		return look{o.Title(), "busy", "progress"}
	case o.State == bulk.Paused:
		return look{o.Title(), "idle", "pause"}
	case o.StoppedByFailures:
		return look{o.Title(), "bad", "alert"}
	case o.State == bulk.Stopped:
		return look{o.Title(), "idle", "cross"}
	case o.LeftToOperator() > 0:
		return look{o.Title(), "warn", "alert"}
	case o.Failed > 0:
		return look{o.Title(), "bad", "alert"}
	}
	return look{o.Title(), "good", "done"}
}

// itemGroup counts the items of an operation that are in one state.
type itemGroup struct {
	look
	State string
	Count int
}

func itemGroups(o bulk.Operation) []itemGroup {
	group := func(state, tone, symbol string, count int) itemGroup {
		return itemGroup{look{o.ItemTitle(state), tone, symbol}, state, count}
	}
	failedTone := "bad"
	if bulk.Action(o.Action) == bulk.Cancel {
		failedTone = "warn"
	}
	return []itemGroup{
		group("SUCCEEDED", "good", "done", o.Succeeded),
		group("RELEASED", "busy", "progress", o.Released),
		group("PENDING", "idle", "ring", o.Pending),
		group("FAILED", failedTone, "alert", o.Failed),
		group("SKIPPED", "idle", "dash", o.Skipped),
	}
}

func (c *Console) operation(r *http.Request) (p bulk.Progress, err error) {
	id, err := parseID(r.PathValue("id"))
	if err != nil {
		return p, err
	}
	p, err = bulk.GetProgress(r.Context(), c.Pool, c.Store, id)
	maskCustomer(r, &p.Operation)
	return p, err
}

// operationView is an operation's progress, with some of its items.
type operationView struct {
	bulk.Progress
	Groups    []itemGroup
	Table     itemTable
	Remaining remainingOrders
	// KeptAt is when an operator chose to keep the orders that a cancel has left in effect, or zero.
	KeptAt time.Time
}

// maxSampleItems is the number of items in each state that an operation's page lists.
const maxSampleItems = 10

func (c *Console) operationPage(r *http.Request) (v operationView, err error) {
	v.Progress, err = c.operation(r)
	if err != nil {
		return v, err
	}
	v.Remaining, err = c.remainingOrders(r.Context(), v.ID)
	if err != nil {
		return v, err
	}
	v.KeptAt, err = bulk.LossAcceptedAt(r.Context(), c.Pool, v.Operation)
	if err != nil {
		return v, err
	}
	v.Groups = itemGroups(v.Operation)
	var items []bulk.Item
	for _, state := range []string{"FAILED", "RELEASED", "SKIPPED", "SUCCEEDED", "PENDING"} {
		sample, err := bulk.Items(r.Context(), c.Pool, v.ID, state, 0, maxSampleItems)
		if err != nil {
			return v, err
		}
		items = append(items, sample...)
	}
	v.Table, err = c.newItemTable(r.Context(), items, v.Groups)
	return v, err
}

// itemTable lists items of an operation.
type itemTable struct {
	scope
	Rows []itemRow
}

// itemRow is an item with the current state of its order, which is zero if the order has no saga.
type itemRow struct {
	bulk.Item
	Result look
	Order  inspect.Summary
}

// Headline returns what is holding up the order of an item that has failed or is in progress.
func (row itemRow) Headline() wording.Headline {
	if row.State == "FAILED" || row.State == "RELEASED" {
		return row.Order.Headline
	}
	return wording.Headline{}
}

func (c *Console) newItemTable(ctx context.Context, items []bulk.Item, groups []itemGroup) (itemTable, error) {
	types := make([]string, len(items))
	keys := make([]sagastore.Key, len(items))
	for i, item := range items {
		types[i] = item.Aggregate
		keys[i] = sagastore.Key{Type: item.Aggregate, ID: item.AggregateID}
	}
	summaries, err := c.explainedSummaries(ctx, keys)
	if err != nil {
		return itemTable{}, err
	}
	looks := map[string]look{}
	for _, group := range groups {
		looks[group.State] = group.look
	}
	rows := make([]itemRow, len(items))
	for i, item := range items {
		rows[i] = itemRow{Item: item, Result: looks[item.State], Order: summaries[keys[i]]}
	}
	listed, err := c.readScope(ctx, types...)
	return itemTable{scope: listed, Rows: rows}, err
}

// itemsView is one page of the items of an operation that are in one state.
type itemsView struct {
	ID     int64
	State  string
	Groups []itemGroup
	Table  itemTable
	Pager  pager
}

func (c *Console) operationItems(r *http.Request) (v itemsView, err error) {
	var in numberCursor
	if err := readQuery(r, &in); err != nil {
		return v, err
	}
	v.ID, err = parseID(r.PathValue("id"))
	if err != nil {
		return v, err
	}
	operation, err := bulk.Get(r.Context(), c.Pool, v.ID)
	if err != nil {
		return v, err
	}
	v.State = r.PathValue("state")
	v.Groups = itemGroups(operation)
	if !slices.ContainsFunc(v.Groups, func(g itemGroup) bool { return g.State == v.State }) {
		return v, errNotFound
	}
	items, err := bulk.Items(r.Context(), c.Pool, v.ID, v.State, in.After, pageSize+1)
	if err != nil {
		return v, err
	}
	items, v.Pager = paginate(r.URL, items, func(item bulk.Item) any { return item.Number })
	v.Table, err = c.newItemTable(r.Context(), items, v.Groups)
	return v, err
}

// parseID parses a numeric path parameter.
func parseID(text string) (int64, error) {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0, errNotFound
	}
	if n < 1 {
		return 0, errNotFound
	}
	return n, nil
}

// startOperation starts an operation, which a pipeline service then executes.
func (c *Console) startOperation(r *http.Request, in planInput, by sagastore.Action) (actionResult, error) {
	id, err := bulk.Start(r.Context(), c.Pool, in.Plan, by)
	if err != nil {
		return actionResult{}, err
	}
	return c.operationResult(r, id)
}

// operationResult returns the operation's current state as the result of an action.
func (c *Console) operationResult(r *http.Request, id int64) (actionResult, error) {
	o, err := bulk.Get(r.Context(), c.Pool, id)
	return actionResult{Result: o, Page: operationPath(id)}, err
}

func operationPath(id int64) string { return fmt.Sprintf("/operations/%d", id) }

var operationChanges = map[string]bulk.Change{"pause": bulk.Pause, "resume": bulk.Resume, "stop": bulk.Stop, "accept-loss": bulk.AcceptLoss}

// changeOperation pauses, resumes or stops an operation, or gives up on its skipped cancels.
func (c *Console) changeOperation(r *http.Request, _ reasonInput, by sagastore.Action) (actionResult, error) {
	id, err := parseID(r.PathValue("id"))
	if err != nil {
		return actionResult{}, err
	}
	change := operationChanges[r.PathValue("action")]
	if change == nil {
		return actionResult{}, errNotFound
	}
	if err := change(r.Context(), c.Pool, id, by); err != nil {
		return actionResult{}, err
	}
	return c.operationResult(r, id)
}
