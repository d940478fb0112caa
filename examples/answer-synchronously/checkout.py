"""Chooses the page that follows "Pay".

CONSOLE is the address of Ebb's console. OUTCOMES_TOKEN is a token with the outcomes role, which must
stay on your server. Replace "order" with the name of your source, "authorize" with your payment's
destination, and "redirectUrl" with the field in which your provider sends its link.
"""

import json
import logging
import os
from urllib.parse import quote, urlencode
from urllib.request import Request, urlopen


def next_page(order_id, event_id):
    """Waits for the outcome of an order.placed event, and returns where to send the customer."""
    query = urlencode({"eventId": event_id, "wait": "10s"})
    url = f"{os.environ['CONSOLE']}/api/aggregates/order/{quote(order_id, safe='')}?{query}"
    request = Request(url, headers={"Authorization": "Bearer " + os.environ["OUTCOMES_TOKEN"]})
    try:
        with urlopen(request, timeout=15) as response:  # longer than the wait
            outcome = json.load(response)["outcomes"][0]
    except OSError as error:  # includes every status but 2xx; the order may still be charged
        logging.warning("order %s has no outcome yet: %s", order_id, error)
        return "/processing"

    if outcome["state"] == "COMPLETED":
        return "/thank-you"
    if outcome["state"] == "COMPENSATED":
        return "/try-again"  # outcome["rejectedBy"] names the destination that refused
    if outcome["state"] in ("PARTIALLY_COMPLETED", "PARTIALLY_COMPENSATED"):
        return "/contact-us"  # an operator gave up on a call or an undo
    payment = outcome["results"].get("authorize", {})
    if outcome["state"] == "RUNNING" and payment.get("state") == "PENDING":
        return payment.get("response", {}).get("redirectUrl", "/processing")
    return "/processing"
