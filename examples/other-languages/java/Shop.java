import com.standardwebhooks.Webhook;
import com.standardwebhooks.exceptions.WebhookVerificationException;
import java.math.BigDecimal;
import java.net.http.HttpHeaders;
import java.sql.SQLException;
import javax.sql.DataSource;

public record Shop(DataSource database, Webhook webhook) {
    public void placeOrder(String orderId, BigDecimal total, String currency) throws SQLException {
        try (var db = database.getConnection();
             var order = db.prepareStatement("INSERT INTO orders (id, total, currency) VALUES (?, ?, ?)");
             var event = db.prepareStatement("""
                 INSERT INTO outbox (id, aggregate_id, event_type, payload)
                 SELECT event_id, id, 'order.placed', jsonb_build_object('orderId', id, 'total', total, 'currency', currency)
                 FROM orders WHERE id = ?""")) {
            db.setAutoCommit(false);
            try {
                order.setString(1, orderId);
                order.setBigDecimal(2, total);
                order.setString(3, currency);
                order.execute();
                event.setString(1, orderId);
                event.execute();
                db.commit();
            } catch (SQLException e) {
                db.rollback();
                throw e;
            }
        }
    }

    /** The body must be decoded as UTF-8. The webhook is {@code new Webhook(secret)}. */
    public int handleOutcome(HttpHeaders headers, String body) throws SQLException {
        try {
            webhook.verify(body, headers);
        } catch (WebhookVerificationException e) {
            return 401;
        }
        try (var db = database.getConnection(); var apply = db.prepareStatement("SELECT apply_outcome(?::jsonb)")) {
            apply.setString(1, body);
            apply.execute();
        }
        return 204;
    }
}
