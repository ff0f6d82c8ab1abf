// A webhook receiver that verifies requests with the npm package standardwebhooks. It prints its port, reads the secret
// from standard input, and then prints one line per complete request: the webhook-id, and the type and record or an error.
const http = require("node:http");
const { Webhook } = require("standardwebhooks");

const verifier = new Promise((resolve) => process.stdin.once("data", (secret) => resolve(new Webhook(String(secret)))));
process.stdin.on("end", () => process.exit());

const server = http.createServer((request, response) => {
  const chunks = [];
  request.on("data", (chunk) => chunks.push(chunk));
  request.on("end", async () => {
    try {
      const payload = (await verifier).verify(Buffer.concat(chunks), request.headers);
      console.log(request.headers["webhook-id"], payload.type, payload.data.record);
    } catch (error) {
      console.log("invalid", error.message);
    }
    response.end();
  });
});
server.listen(0, "127.0.0.1", () => console.log(server.address().port));
