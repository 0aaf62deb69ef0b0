"""Django's settings for `shop.py`."""

ALLOWED_HOSTS = ["127.0.0.1"]
ROOT_URLCONF = "__main__"
