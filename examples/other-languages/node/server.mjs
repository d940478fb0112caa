// Stands in for your web framework. It serves the shop's two functions on localhost.
import { createServer } from "node:http";
import { buffer } from "node:stream/consumers";
import { handleOutcome, placeOrder } from "./shop.mjs";

createServer(async (request, response) => {
  const body = await buffer(request);
  response.statusCode = 204;
  try {
    if (request.url === "/outcomes") {
      response.statusCode = await handleOutcome(request.headers, body);
    } else {
      await placeOrder(...body.toString().split(" "));
    }
  } catch (error) {
    console.error(error);
    response.statusCode = 500;
  }
  response.end();
}).listen(process.env.PORT, "127.0.0.1");
