"""Plans in S3, through obstore, the Python binding of the crate object_store."""

from datetime import timedelta

from hms._arguments import optional
from hms.errors import InputError

with optional("obstore"):
    from obstore.exceptions import AlreadyExistsError
    from obstore.store import S3Store


class Bucket:
    """Files under s3://BUCKET/PREFIX. Credentials, region and endpoint come from the AWS_* variables."""

    def __init__(self, url: str) -> None:
        scheme, _, rest = url.partition("://")
        bucket, _, prefix = rest.partition("/")
        if scheme != "s3" or not bucket:
            raise InputError(f"{url}: expected a folder or s3://BUCKET/PREFIX")
        self._store = S3Store(bucket, prefix=prefix.strip("/") or None, retry_config={"retry_timeout": timedelta(seconds=30)})

    def names(self, folder: str) -> list[str]:
        """The entries directly in a folder."""
        listed = self._store.list_with_delimiter(folder or None)
        paths = [*listed["common_prefixes"], *(entry["path"] for entry in listed["objects"])]
        # Consoles mark a folder by an empty object of its name.
        return [path.rpartition("/")[2] for path in paths if path != folder]

    def read(self, name: str) -> bytes | None:
        """The content of a file, if there is one."""
        try:
            return bytes(self._store.get(name).bytes())
        except FileNotFoundError:
            return None

    def create(self, name: str, content: bytes) -> bool:
        """Write a file unless it exists (If-None-Match), and return whether it was written."""
        try:
            self._store.put(name, content, mode="create")
        except AlreadyExistsError:
            return False
        return True
