"""The pages of the bookshop: Flask renders what the catalog's API returns."""

import os
from pathlib import Path
from typing import Any

import requests
from flask import Flask, abort, render_template, request

CATALOG = os.environ["CATALOG_URL"]

app = Flask(__name__)
session = requests.Session()


def call_catalog(method: str, path: str, form: dict[str, str] | None = None) -> Any:
    if Path(os.environ["BROKEN_FILE"]).read_text() == os.environ["REPLICA"]:
        abort(500)
    response = session.request(method, CATALOG + path, data=form, timeout=30)
    response.raise_for_status()
    return response.json()


@app.get("/health")
def health() -> str:
    return "ok"


@app.get("/books")
def books() -> str:
    page = request.args.get("page", 1, type=int)
    return render_template("books.html", **call_catalog("GET", f"/api/books?page={page}"))


@app.get("/books/<int:book_id>")
def book(book_id: int) -> str:
    return render_template("books.html", **call_catalog("GET", f"/api/books/{book_id}"))


@app.post("/books/<int:book_id>/reviews")
def review(book_id: int) -> str:
    reviewed = call_catalog("POST", f"/api/books/{book_id}/reviews", request.form.to_dict())
    return render_template("books.html", **reviewed)
