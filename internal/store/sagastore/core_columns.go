package sagastore

import (
	"fmt"
	"strings"

	"github.com/ebbline/ebb/internal/saga"
)

// columnOf is a column that holds a field of an R.
type columnOf[R any] struct {
	name  string
	write func(*table, *R)
	read  func(*record, *R)
	equal func(x, y *R) bool
}

// column returns the column that stores the given field.
func column[R any, T comparable](name string, as codec[T], field func(*R) *T) columnOf[R] {
	return columnOf[R]{
		name:  name,
		write: func(w *table, from *R) { as.write(w, *field(from)) },
		read:  func(r *record, into *R) { *field(into) = as.read(r) },
		equal: func(x, y *R) bool { return *field(x) == *field(y) },
	}
}

// columnList holds columns in the order in which statements and rows have them.
type columnList[R any] []columnOf[R]

func (l columnList[R]) write(w *table, from *R) {
	for _, c := range l {
		c.write(w, from)
	}
}

// read returns an R whose other fields are zero.
func (l columnList[R]) read(r *record) *R {
	into := new(R)
	for _, c := range l {
		c.read(r, into)
	}
	return into
}

// equal reports whether x and y have the same value in each column.
func (l columnList[R]) equal(x, y *R) bool {
	for _, c := range l {
		if !c.equal(x, y) {
			return false
		}
	}
	return true
}

// sql returns a list for an SQL statement, in which each column's name replaces the %s in pattern. For example, the
// pattern "t.%s" yields "t.destination, t.direction, …".
func (l columnList[R]) sql(pattern string) string {
	items := make([]string, len(l))
	for i, c := range l {
		items[i] = strings.ReplaceAll(pattern, "%s", c.name)
	}
	return strings.Join(items, ", ")
}

// codec converts values of type T to and from PostgreSQL's binary format.
type codec[T any] struct {
	write func(*table, T)
	read  func(*record) T
}

var (
	asBool   = codec[bool]{(*table).bool, (*record).bool}
	asInt    = codec[int]{func(w *table, n int) { w.int32(int32(n)) }, (*record).int32}
	asBigint = codec[int64]{(*table).int64, (*record).int64}
	asTime   = codec[saga.Instant]{(*table).time, (*record).time}
	// asText sanitizes a string. asName is for one that needs no sanitizing.
	asText = codec[string]{(*table).text, (*record).text}
	asName = codec[string]{(*table).name, (*record).text}
	asID   = codec[saga.ID]{
		write: func(w *table, id saga.ID) { w.uuid(id) },
		read:  func(r *record) saga.ID { return saga.ID(r.next()) },
	}
	asEpoch = codec[int64]{
		write: func(w *table, epoch int64) { w.int32(int32(epoch)) },
		read:  func(r *record) int64 { return int64(r.int32()) },
	}
	asCode = codec[saga.ReasonCode]{
		write: func(w *table, code saga.ReasonCode) { w.name(string(code)) },
		read:  func(r *record) saga.ReasonCode { return saga.ReasonCode(r.text()) },
	}
)

// asEnum stores a value by its name.
func asEnum[T fmt.Stringer](parse func(string) (T, error)) codec[T] {
	return codec[T]{
		write: func(w *table, v T) { w.name(v.String()) },
		read:  func(r *record) T { return parseEnum(r, parse) },
	}
}
