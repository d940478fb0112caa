"""Forwards a payment provider's webhooks to Ebb.

SITE is the name of this site, and CONSOLE is the address of its Ebb console. CALLBACK_TOKEN is a token
with the callback role and "destinations: [payments]".

A 503 in the log is normal now and then. Any other status means that the token or the destination file
is wrong.
"""

import json
import logging
import os
from urllib.request import Request, urlopen


def forward(payment):
    """Tells Ebb that a payment has changed, and returns the HTTP status for the provider."""
    if (payment.get("metadata") or {}).get("site") != os.environ["SITE"]:
        return 200  # another site's payment, or one that Ebb did not make
    request = Request(
        os.environ["CONSOLE"] + "/api/results",
        data=json.dumps({"id": payment["id"]}).encode(),
        headers={"Authorization": "Bearer " + os.environ["CALLBACK_TOKEN"], "Content-Type": "application/json"},
    )
    try:
        urlopen(request, timeout=5).close()
    except OSError as error:  # includes every status but 2xx
        logging.warning("Ebb did not accept the webhook for %s: %s", payment["id"], error)
        return 503  # the provider sends it again
    return 200
