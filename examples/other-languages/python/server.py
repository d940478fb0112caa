# Stands in for your web framework. It serves the shop's two functions on localhost.
import os
from decimal import Decimal
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import shop


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        status = 204
        try:
            if self.path == "/outcomes":
                status = shop.handle_outcome(dict(self.headers), body)
            else:
                order_id, total, currency = body.decode().split()
                shop.place_order(order_id, Decimal(total), currency)
        except Exception as error:
            self.log_error("%r", error)
            status = 500
        self.send_response(status)
        self.end_headers()


server = ThreadingHTTPServer(("127.0.0.1", int(os.environ["PORT"])), Handler)
server.serve_forever()
