// Package signin provides authentication and authorization for HTTP handlers.
//
// A Gate loads the users file and authenticates each request by a trusted proxy header, a token, or
// a session, which a person starts with OpenID Connect or by entering a token. Handlers behind it
// call Require to check the user's role.
//
// The key of OpenID sessions comes from a file that all replicas share. A key in the database would
// let every backup sign an admin's session. A key that each process generates would sign users out
// whenever a request reached another replica.
//
// A scoped role reaches only the routes that name it, so a new route is closed to it. A Viewer
// cannot be limited to some sources. The status, the search and the audit log all mix sources, so
// each query would need a filter, and one omission would leak.
package signin

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// Role is a permission level. From Viewer up, each role includes the permissions of all lower roles,
// except that a Viewer cannot deliver results. The roles below Viewer are scoped, and include no other.
type Role int

// Roles, in order of increasing privilege.
const (
	NoRole   Role = iota // unauthenticated, or no role assigned
	Callback             // can only deliver results; requires a token
	Outcomes             // can only read outcomes; requires a token
	Viewer               // read-only access
	Operator             // can also retry, resolve, cancel and pause
	Admin                // can also run bulk operations
)

func (r Role) String() string {
	return [...]string{"", "callback", "outcomes", "viewer", "operator", "admin"}[r]
}

// scoped reports whether r is for a program's token, and is limited to some destinations or sources.
func (r Role) scoped() bool { return r == Callback || r == Outcomes }

// includes reports whether r may do what requires the other role.
func (r Role) includes(other Role) bool {
	if r.scoped() {
		return r == other
	}
	if other == Callback {
		return r >= Operator
	}
	return r >= other
}

// roleOf returns the role with the name, or NoRole.
func roleOf(name string) Role {
	for r := Callback; r <= Admin; r++ {
		if r.String() == name {
			return r
		}
	}
	return NoRole
}

// User identifies the sender of a request.
type User struct {
	Name string // recorded with each action
	Role Role
	// Destinations lists those for which the Callback role may deliver results. It is nil for other
	// roles.
	Destinations []string
	// Sources lists those whose outcomes the Outcomes role may read. It is nil for other roles.
	Sources []string
	// Anonymous reports whether there is no users file, in which case all clients share this user.
	Anonymous bool
	// Session reports whether the user has a session cookie and can therefore sign out.
	Session bool
}

type key struct{}

// WithUser returns a copy of ctx that carries u.
func WithUser(ctx context.Context, u User) context.Context { return context.WithValue(ctx, key{}, u) }

// UserOf returns the user in ctx, or the zero User if there is none.
func UserOf(ctx context.Context) User {
	u, _ := ctx.Value(key{}).(User)
	return u
}

// ForbiddenError means that the user's role or scope does not allow a request.
type ForbiddenError struct {
	User     User
	Required Role // minimum required role
}

func (e *ForbiddenError) Error() string {
	if e.User.Role == NoRole {
		return fmt.Sprintf("the %s role is required, but %q has no role", e.Required, e.User.Name)
	}
	if e.User.Role == Outcomes && e.Required == Outcomes {
		return fmt.Sprintf("%s may read only the outcomes of these sources: %s", e.User.Name, strings.Join(e.User.Sources, ", "))
	}
	return fmt.Sprintf("the %s role is required, but %s has the %s role", e.Required, e.User.Name, e.User.Role)
}

// Require returns a *ForbiddenError unless the user in ctx has at least the given role. It is for
// requests that are not about one source, and so rejects every user who is limited to some sources.
func Require(ctx context.Context, required Role) error { return RequireForSource(ctx, required, "") }

// RequireForSource is like [Require] for a request that concerns only the named source. A user who
// is limited to some sources must have that one.
func RequireForSource(ctx context.Context, required Role, source string) error {
	u := UserOf(ctx)
	inScope := u.Role != Outcomes || slices.Contains(u.Sources, source)
	if !u.Role.includes(required) || !inScope {
		return &ForbiddenError{u, required}
	}
	return nil
}
