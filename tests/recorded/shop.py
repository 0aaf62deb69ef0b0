"""The services in Python: `orders` serves `web`, and `shipping` consumes the queue `packed`."""

import os
from wsgiref.simple_server import make_server

import pika
import psycopg2
import redis
from django.core.wsgi import get_wsgi_application
from django.http import HttpRequest, HttpResponse
from django.urls import path, re_path

database = psycopg2.connect(os.environ["DATABASE_URL"])
cache = redis.Redis.from_url(os.environ["REDIS_URL"])
channel = pika.BlockingConnection(pika.URLParameters(os.environ["AMQP_URL"])).channel()


def execute(statement: str, order: int) -> None:
    with database, database.cursor() as cursor:
        cursor.execute("SET search_path = public")
        cursor.execute(statement, [order])


def show(request: HttpRequest, order: int) -> HttpResponse:
    if not cache.get(f"order:{order}"):
        execute("SELECT count(*) FROM events WHERE id = %s", order)
        cache.set(f"order:{order}", "page", ex=30)
    return HttpResponse()


def pay(request: HttpRequest, order: str) -> HttpResponse:
    execute("INSERT INTO events VALUES (%s)", int(order))
    channel.basic_publish("", "paid", order)
    return HttpResponse()


def ship(channel: object, method: object, properties: object, body: bytes) -> None:
    execute("DELETE FROM events WHERE id = %s", int(body))


urlpatterns = [path("orders/<int:order>/", show), re_path(r"^orders/(?P<order>[^/.]+)/pay/$", pay)]

if os.environ["OTEL_SERVICE_NAME"] == "orders":
    make_server("127.0.0.1", 18302, get_wsgi_application()).serve_forever()
else:
    channel.queue_declare("packed", durable=True)
    channel.basic_consume("packed", ship, auto_ack=True)
    channel.start_consuming()
