import os

import psycopg
from standardwebhooks import Webhook, WebhookVerificationError

webhook = Webhook(os.environ["SHOP_WEBHOOK_SECRET"])


def place_order(order_id, total, currency):
    """total is a decimal.Decimal."""
    with psycopg.connect(os.environ["SHOP_DSN"]) as db:  # one transaction
        db.execute("INSERT INTO orders (id, total, currency) VALUES (%s, %s, %s)", (order_id, total, currency))
        db.execute(
            """INSERT INTO outbox (id, aggregate_id, event_type, payload)
               SELECT event_id, id, 'order.placed', jsonb_build_object('orderId', id, 'total', total, 'currency', currency)
               FROM orders WHERE id = %s""",
            (order_id,),
        )


def handle_outcome(headers, body):
    """headers is a dict, and body is bytes. In Flask, use request.get_data()."""
    try:
        webhook.verify(body, headers)
    except (WebhookVerificationError, ValueError):
        return 401
    with psycopg.connect(os.environ["SHOP_DSN"]) as db:
        db.execute("SELECT apply_outcome(%s::jsonb)", (body.decode(),))
    return 204
