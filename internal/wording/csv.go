package wording

import "regexp"

// formulaStart matches the start of a cell that a spreadsheet would evaluate. In many locales, a
// semicolon or tab also starts a cell.
var formulaStart = regexp.MustCompile(`(^|[;\t\r\n])([ \f"]*[=+\-@])`)

// CSVText returns text as a cell of a CSV file, with an apostrophe before each formula; see
// https://owasp.org/www-community/attacks/CSV_Injection.
func CSVText(text string) string { return formulaStart.ReplaceAllString(text, "$1'$2") }
