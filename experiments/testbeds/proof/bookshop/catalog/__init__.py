"""The API of the bookshop: Django on PostgreSQL and Redis."""
