// The services in Node.js: `web` serves the users, and `mailer` consumes the queue `paid`.
const { NodeSDK } = require("@opentelemetry/sdk-node");
const { OTLPTraceExporter } = require("@opentelemetry/exporter-trace-otlp-http");
const { AmqplibInstrumentation } = require("@opentelemetry/instrumentation-amqplib");
const { ExpressInstrumentation } = require("@opentelemetry/instrumentation-express");
const { HttpInstrumentation } = require("@opentelemetry/instrumentation-http");
const { IORedisInstrumentation } = require("@opentelemetry/instrumentation-ioredis");
const { PgInstrumentation } = require("@opentelemetry/instrumentation-pg");

new NodeSDK({
  traceExporter: new OTLPTraceExporter(),
  instrumentations: [
    new AmqplibInstrumentation({ useLinksForConsume: true }),
    new ExpressInstrumentation(),
    new HttpInstrumentation(),
    new IORedisInstrumentation(),
    new PgInstrumentation(),
  ],
}).start();

const http = require("http");
const amqp = require("amqplib");
const express = require("express");
const Redis = require("ioredis");
const { Pool } = require("pg");

const database = new Pool({ connectionString: process.env.DATABASE_URL });

function askOrders(method, path, response) {
  const request = http.request(`http://127.0.0.1:18302${path}`, { method }, (reply) => {
    reply.pipe(response.status(reply.statusCode));
  });
  request.end();
}

function web(channel) {
  const cache = new Redis(process.env.REDIS_URL);
  const api = express.Router();
  api.get("/products/:id", async (request, response) => {
    const key = `product:${request.params.id}`;
    if (!(await cache.get(key))) {
      await database.query("SELECT count(*) FROM events WHERE id = $1", [request.params.id]);
      await cache.set(key, "page", "EX", 30);
    }
    response.end();
  });
  api.get("/offers/:id", async (request, response) => {
    await cache.incr(`views:${request.params.id}`);
    response.end();
  });
  api.get("/orders/:id", (request, response) => {
    askOrders("GET", `/orders/${request.params.id}/`, response);
  });
  api.post("/orders/:id/pay", (request, response) => {
    askOrders("POST", `/orders/${request.params.id}/pay/`, response);
  });
  api.post("/orders/:id/ready", (request, response) => {
    channel.sendToQueue("packed", Buffer.from(request.params.id));
    response.end();
  });
  const app = express();
  app.get("/healthz", (request, response) => response.end());
  app.get("/files/*path", (request, response) => response.end());
  app.use("/api", api).listen(18301, "127.0.0.1");
}

async function mailer(channel) {
  await database.query("CREATE TABLE IF NOT EXISTS events (id int)");
  await channel.assertQueue("paid");
  await channel.consume("paid", async (message) => {
    await database.query("INSERT INTO events VALUES ($1)", [message.content.toString()]);
    setTimeout(() => channel.ack(message), 800);
  });
}

amqp
  .connect(process.env.AMQP_URL)
  .then((connection) => connection.createChannel())
  .then({ web, mailer }[process.env.OTEL_SERVICE_NAME]);
