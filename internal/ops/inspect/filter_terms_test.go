package inspect

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/wording"
)

// Each field is set alone, so the test fails if a field has no term or shares one.
func TestTerms_CoverEveryField(t *testing.T) {
	t.Parallel()
	unset := Filter{}.Terms()
	require.Len(t, unset, reflect.TypeFor[Filter]().NumField())
	for field := range reflect.TypeFor[Filter]().Fields() {
		var f Filter
		setAnyValue(t, reflect.ValueOf(&f).Elem().FieldByIndex(field.Index))
		var changed []string
		for i, term := range f.Terms() {
			if term.Value != unset[i].Value {
				changed = append(changed, term.Name)
			}
		}
		require.Len(t, changed, 1, field.Name)
		if parameter, _, _ := strings.Cut(field.Tag.Get("json"), ","); parameter != "-" {
			require.Equal(t, parameter, changed[0])
		}
		require.NotEmpty(t, f.Describe(), field.Name)
		require.NotEmpty(t, field.Tag.Get("help"), "%s has no help for its flag", field.Name)
	}
}

func setAnyValue(t *testing.T, field reflect.Value) {
	if field.Kind() == reflect.String {
		field.SetString("x")
		return
	}
	values := []any{true, time.Unix(1, 0), ParseIDList("1")}
	i := slices.IndexFunc(values, func(value any) bool { return reflect.TypeOf(value) == field.Type() })
	require.NotEqual(t, -1, i, "Term does not support the type %s", field.Type())
	field.Set(reflect.ValueOf(values[i]))
}

func TestFilter_Describe(t *testing.T) {
	t.Parallel()
	require.Empty(t, Filter{}.Describe())
	f := Filter{
		Customer: "c-1", Status: wording.Undone, Step: "parked", Destination: "billing", EffectRemains: true, RejectedUntil: time.Unix(60, 0),
	}
	const unmasked = " with a remaining effect with status Undone with a step blocked at billing rejected before 1970-01-01T00:01:00Z"
	require.Equal(t, unmasked+" for customer c-1", f.Describe())
	require.NotContains(t, MaskSelection(f.Describe()), "c-1")
	require.Contains(t, MaskSelection(f.Describe()), unmasked)
}

func TestFilter_ValidateListsChoices(t *testing.T) {
	t.Parallel()
	require.NoError(t, Filter{State: "open", Status: "UNDONE", Error: "anything"}.Validate())
	err := Filter{Direction: "back"}.Validate()
	require.ErrorIs(t, err, ErrInvalidFilter)
	require.ErrorContains(t, err, `unknown direction "back"; use one of do, undo`)
}

func TestFilter_LeadsFromTheWordsToTheValue(t *testing.T) {
	t.Parallel()
	require.Equal(t, wording.NeedsAction, Filter{Status: "Needs action"}.Normalize().Status)
	require.ErrorContains(t, Filter{State: "undone"}.Validate(), "COMPLETED, PARTIALLY_COMPLETED (partly completed), COMPENSATED (undone), ")
	require.ErrorContains(t, Filter{State: "needs action"}.Validate(), "or filter by the status needs-action")
	require.ErrorContains(t, Filter{Step: "blocked"}.Validate(), "PARKED (blocked), HELD (on hold)")
}
