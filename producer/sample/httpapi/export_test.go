package httpapi

// ProblemTypes returns the URI, status and title of every problem type.
func ProblemTypes() (types []struct {
	URI    string
	Status int
	Title  string
}) {
	for _, k := range kinds() {
		types = append(types, struct {
			URI    string
			Status int
			Title  string
		}{k.uri(), k.status, k.title})
	}
	return types
}

// kinds returns all kinds.
func kinds() []kind {
	return []kind{
		malformedBody, invalidRequest, crossOrigin, forbidden, notFound, methodNotAllowed,
		invalidTransition, orderOpen, tooLarge, mediaType, keyReused,
		internalError, unavailable,
	}
}
