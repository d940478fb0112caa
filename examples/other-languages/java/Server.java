// Stands in for your web framework. It serves the shop's two functions on localhost.
import com.standardwebhooks.Webhook;
import com.sun.net.httpserver.HttpServer;
import java.math.BigDecimal;
import java.net.InetSocketAddress;
import java.net.http.HttpHeaders;
import java.nio.charset.StandardCharsets;
import org.postgresql.ds.PGSimpleDataSource;

public class Server {
    public static void main(String[] args) throws Exception {
        var database = new PGSimpleDataSource();
        database.setUrl(System.getenv("SHOP_JDBC_URL"));
        var shop = new Shop(database, new Webhook(System.getenv("SHOP_WEBHOOK_SECRET")));
        var server = HttpServer.create(new InetSocketAddress("127.0.0.1", Integer.parseInt(System.getenv("PORT"))), 0);
        server.createContext("/", exchange -> {
            var body = new String(exchange.getRequestBody().readAllBytes(), StandardCharsets.UTF_8);
            var status = 204;
            try {
                if (exchange.getRequestURI().getPath().equals("/outcomes")) {
                    status = shop.handleOutcome(HttpHeaders.of(exchange.getRequestHeaders(), (name, value) -> true), body);
                } else {
                    var order = body.split(" ");
                    shop.placeOrder(order[0], new BigDecimal(order[1]), order[2]);
                }
            } catch (Exception e) {
                e.printStackTrace();
                status = 500;
            }
            exchange.sendResponseHeaders(status, -1);
            exchange.close();
        });
        server.start();
    }
}
