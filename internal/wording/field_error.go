package wording

// FieldError is an error about one field of a request, so that a form can show it beside that field.
type FieldError struct {
	// Field is the name of the field in the API.
	Field string
	// Problem is what a page says instead of Err. It names no field of the API and no flag. It is empty if Err
	// suits a page.
	Problem string
	Err     error
}

func (e *FieldError) Error() string { return e.Err.Error() }
func (e *FieldError) Unwrap() error { return e.Err }
