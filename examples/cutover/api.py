# This stands in for the payment provider. It writes each call to ledger.txt.
import json
from http.server import BaseHTTPRequestHandler, HTTPServer

seen = set()

class API(BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        key = self.headers["Idempotency-Key"]
        if key not in seen:
            seen.add(key)
            with open("ledger.txt", "a") as ledger:
                print(self.path, file=ledger)
        parts = self.path.split("/")
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps({"id": parts[2] if len(parts) > 2 else key}).encode())

HTTPServer(("127.0.0.1", 9000), API).serve_forever()
