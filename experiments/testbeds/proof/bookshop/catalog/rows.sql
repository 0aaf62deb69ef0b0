INSERT INTO catalog_author (name) SELECT 'Author ' || n FROM generate_series(1, 100) n;
INSERT INTO catalog_book (author_id, title, review_count)
    SELECT 1 + n % 100, 'Book ' || n, 0 FROM generate_series(1, 500) n;
ANALYZE;
