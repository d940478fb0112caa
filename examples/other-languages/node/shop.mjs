import pg from "pg";
import { Webhook } from "standardwebhooks";

const pool = new pg.Pool({ connectionString: process.env.SHOP_DSN });
const webhook = new Webhook(process.env.SHOP_WEBHOOK_SECRET);

// total is a string, such as "19.90".
export async function placeOrder(orderId, total, currency) {
  const db = await pool.connect(); // pool.query would not keep the statements in one transaction
  try {
    await db.query("BEGIN");
    await db.query("INSERT INTO orders (id, total, currency) VALUES ($1, $2, $3)", [orderId, total, currency]);
    await db.query(
      `INSERT INTO outbox (id, aggregate_id, event_type, payload)
       SELECT event_id, id, 'order.placed', jsonb_build_object('orderId', id, 'total', total, 'currency', currency)
       FROM orders WHERE id = $1`,
      [orderId],
    );
    await db.query("COMMIT");
  } catch (error) {
    await db.query("ROLLBACK");
    throw error;
  } finally {
    db.release();
  }
}

// body is a Buffer. In Express, use express.raw({ type: "application/json" }).
export async function handleOutcome(headers, body) {
  try {
    webhook.verify(body, headers);
  } catch {
    return 401;
  }
  await pool.query("SELECT apply_outcome($1::jsonb)", [body.toString()]);
  return 204;
}
