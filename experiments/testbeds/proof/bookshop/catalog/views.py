"""The routes. All but the health check read the table of books. The list needs no cache."""

import os
from collections.abc import Iterable
from pathlib import Path

from django.core.cache import cache
from django.core.exceptions import PermissionDenied
from django.core.paginator import Paginator
from django.db.models import F
from django.http import HttpRequest, HttpResponse, JsonResponse
from django.shortcuts import get_object_or_404
from django.urls import path
from django.views.decorators.http import require_GET, require_POST

from .models import Book


def fail_if_broken(route: str) -> None:
    """Stands for a bad release or a wrong key. The testbed names the route or replica in a file."""
    broken = Path(os.environ["BROKEN_FILE"]).read_text()
    if broken == route:
        raise RuntimeError(f"the testbed has broken {route}")
    if broken == os.environ["REPLICA"]:
        raise PermissionDenied


def summaries(books: Iterable[Book]) -> list[dict[str, object]]:
    return [{"id": book.pk, "title": book.title, "author": book.author.name} for book in books]


def details(book: Book) -> JsonResponse:
    reviews = list(book.reviews.order_by("-pk").values_list("text", flat=True)[:5])
    key = f"books-by-{book.author.pk}"
    related = cache.get(key)
    if related is None:
        related = summaries(book.author.books.all())
        cache.set(key, related)
    return JsonResponse({"title": book.title, "reviews": reviews, "books": related})


def health(request: HttpRequest) -> HttpResponse:
    return HttpResponse("ok")


def list_books(request: HttpRequest) -> JsonResponse:
    fail_if_broken("GET /api/books")
    books = Book.objects.order_by("pk").prefetch_related("author")
    page = Paginator(books, 10).get_page(request.GET.get("page"))
    return JsonResponse({"title": f"Page {page.number}", "books": summaries(page)})


def show_book(request: HttpRequest, book_id: int) -> JsonResponse:
    fail_if_broken("GET /api/books/<int:book_id>")
    return details(get_object_or_404(Book, pk=book_id))


def add_review(request: HttpRequest, book_id: int) -> JsonResponse:
    fail_if_broken("POST /api/books/<int:book_id>/reviews")
    book = get_object_or_404(Book, pk=book_id)
    book.reviews.create(text=request.POST["text"])
    Book.objects.filter(pk=book_id).update(review_count=F("review_count") + 1)
    return details(book)


urlpatterns = [
    path("health", health),
    path("api/books", require_GET(list_books)),
    path("api/books/<int:book_id>", require_GET(show_book)),
    path("api/books/<int:book_id>/reviews", require_POST(add_review)),
]
