package suggest

import "strconv"

// ShowConditions shows the conditions that the deployment of a destination's version has changed.
func ShowConditions(destination string, version int) Command {
	return command("destination conditions", destination, strconv.Itoa(version))
}

// UseConditions chooses the "old" or the "new" conditions for the calls that were waiting during that deployment.
func UseConditions(destination string, version int, choice string) Command {
	return ShowConditions(destination, version).withValue("--use", choice).withReason().withStake(final)
}

// AskConditions returns the choice between the old and the new conditions of that deployment.
func AskConditions(destination string, version int) Choice {
	return Ask("Should the calls that were waiting during the deployment follow the old conditions or the new ones?",
		UseConditions(destination, version, "old").If("they should finish as they began"),
		UseConditions(destination, version, "new").If("the change is meant for them too"))
}
