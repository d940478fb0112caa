package saga

var idempotencyNames = [...]string{"none", "idempotent", "same_response"}

func (i Idempotency) String() string { return name(idempotencyNames[:], int(i)) }

// MarshalText returns `none`, `idempotent` or `same_response`.
func (i Idempotency) MarshalText() ([]byte, error) { return []byte(i.String()), nil }

// UnmarshalText parses the text that MarshalText returns.
func (i *Idempotency) UnmarshalText(b []byte) error {
	n, err := parse(idempotencyNames[:], string(b), "idempotency")
	*i = Idempotency(n)
	return err
}
