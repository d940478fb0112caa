"""A booking service with its own database and outbox table. It uses no Ebb library.

    POST /bookings            {"guest": "ada", "total": "240.00", "currency": "EUR"}
    POST /bookings/ID/cancel
    GET  /bookings/ID
    POST /outcomes            called by Ebb
"""

import base64
import hmac
import json
import os
import re
import time
import uuid
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import psycopg
from psycopg.rows import dict_row
from psycopg.types.json import Jsonb

BOOKING = "id, guest, total::text, currency, status, payment_id, reason"


def publish(db, event_type, booking):
    """Adds an event to the outbox, in the transaction that changes the booking."""
    db.execute(
        "INSERT INTO outbox (aggregate_type, aggregate_id, event_type, event_data) VALUES ('booking', %s, %s, %s)",
        (booking["id"], event_type, Jsonb(booking)),
    )


def place(db, body):
    booking = db.execute(
        f"INSERT INTO bookings (id, guest, total, currency) VALUES (%s, %s, %s, %s) RETURNING {BOOKING}",
        (f"bk-{uuid.uuid4().hex[:12]}", body["guest"], body["total"], body["currency"]),
    ).fetchone()
    publish(db, "booking.placed", booking)
    return 201, booking


def cancel(db, booking_id):
    booking = db.execute(
        f"UPDATE bookings SET status = 'canceling' WHERE id = %s AND status IN ('pending', 'confirmed') RETURNING {BOOKING}",
        (booking_id,),
    ).fetchone()
    if not booking:
        return 409, {"error": "no pending or confirmed booking has this ID"}
    publish(db, "booking.canceled", booking)
    return 202, booking


def show(db, booking_id):
    booking = db.execute(f"SELECT {BOOKING} FROM bookings WHERE id = %s", (booking_id,)).fetchone()
    return (200, booking) if booking else (404, {"error": "not found"})


def record(db, outcome):
    """Applies an outcome. Outcomes can arrive twice or out of order, so the highest revision wins."""
    ended = "canceled" if outcome["canceled"] else "declined"
    status = {
        "COMPLETED": "confirmed",
        "PARTIALLY_COMPLETED": "pending",  # the guest may have no room, or may not have paid
        "COMPENSATED": ended,
        "PARTIALLY_COMPENSATED": ended,
    }.get(outcome["state"])
    if outcome["givenUp"]:
        outcome["reason"] = "an operator gave up on " + ", ".join(outcome["givenUp"])
    if outcome["remainingEffects"]:
        outcome["reason"] = "an effect remains at " + ", ".join(outcome["remainingEffects"])
    if status and outcome["eventType"] == "booking.placed":
        payment = outcome["results"].get("payment", {}).get("response") or {}
        db.execute(
            """UPDATE bookings SET revision = %(revision)s, payment_id = coalesce(%(payment)s, payment_id), reason = %(reason)s,
                   status = CASE WHEN status = 'canceling' AND %(status)s IN ('pending', 'confirmed') THEN status ELSE %(status)s END
               WHERE id = %(aggregateId)s AND revision < %(revision)s""",
            {**outcome, "status": status, "payment": payment.get("transaction", {}).get("id")},
        )
    return 200, {}


def is_signed(headers, body):
    """Verifies a Standard Webhooks signature, and rejects replays that are over five minutes old."""
    key = base64.b64decode(os.environ["BOOKINGS_WEBHOOK_SECRET"].removeprefix("whsec_"))
    timestamp = headers.get("webhook-timestamp", "0")
    content = f"{headers.get('webhook-id')}.{timestamp}.".encode() + body
    expected = b"v1," + base64.b64encode(hmac.digest(key, content, "sha256"))
    signatures = headers.get("webhook-signature", "").encode().split()
    return any(hmac.compare_digest(s, expected) for s in signatures) and abs(time.time() - int(timestamp)) <= 300


class Handler(BaseHTTPRequestHandler):
    def route(self, db, request, body):
        if request == "POST /bookings":
            return place(db, json.loads(body, parse_float=str))  # money is never a float
        if match := re.fullmatch(r"POST /bookings/([\w-]+)/cancel", request):
            return cancel(db, match[1])
        if match := re.fullmatch(r"GET /bookings/([\w-]+)", request):
            return show(db, match[1])
        if request == "POST /outcomes":
            if not is_signed(self.headers, body):
                return 401, {"error": "invalid signature"}
            return record(db, json.loads(body))
        return 404, {"error": "not found"}

    def respond(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        try:
            with psycopg.connect(os.environ["DATABASE_URL"], row_factory=dict_row) as db:  # commits on exit
                status, response = self.route(db, f"{self.command} {self.path}", body)
        except (KeyError, TypeError, ValueError, psycopg.DataError, psycopg.IntegrityError):
            status, response = 400, {"error": "invalid request"}
        data = json.dumps(response).encode() + b"\n"
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)

    do_GET = do_POST = respond


if __name__ == "__main__":
    ThreadingHTTPServer(("", 8000), Handler).serve_forever()
