package console

// look is how a state is shown: a word, and a tone class and an icon of the theme. The theme itself has the looks
// of wording.Status and wording.Health.
type look struct{ Title, Tone, Icon string }
