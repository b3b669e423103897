"""s3_libraries.py LIBRARY ENDPOINT BUCKET: use an S3 library, in the Python that has it. See test_s3_clients.py."""

import importlib
import io
import os
import pathlib
import sys
import urllib.request

LIBRARY, ENDPOINT, BUCKET = sys.argv[1:]
KEY, SECRET, REGION = (os.environ[f"AWS_{name}"] for name in ("ACCESS_KEY_ID", "SECRET_ACCESS_KEY", "DEFAULT_REGION"))
CERTIFICATE = os.environ.get("SSL_CERT_FILE")
ROW_COUNT = 2_000_000  # enough for several parts


def use_boto3(boto3):
    from botocore.config import Config

    s3 = boto3.client("s3", endpoint_url=ENDPOINT, verify=CERTIFICATE)
    name = {"Bucket": BUCKET, "Key": "a b+é"}
    for data in b"small", pathlib.Path("source/large").read_bytes():
        s3.upload_fileobj(io.BytesIO(data), **name)
        assert s3.get_object(**name)["Body"].read() == data
        s3.copy(name, BUCKET, "copy")
        s3.download_fileobj(BUCKET, "copy", copy := io.BytesIO())
        assert copy.getvalue() == data
    s3.put_object(**name, Body=b"checked", ChecksumAlgorithm="SHA256")
    assert s3.get_object(**name, ChecksumMode="ENABLED")["Body"].read() == b"checked"
    for signer in s3, boto3.client("s3", endpoint_url=ENDPOINT, config=Config(signature_version="s3v4")):
        url = signer.generate_presigned_url("put_object", name | {"ContentType": "text/plain"})
        urllib.request.urlopen(urllib.request.Request(url, url.encode(), {"Content-Type": "text/plain"}, method="PUT"))
        assert urllib.request.urlopen(signer.generate_presigned_url("get_object", name)).read() == url.encode()
    pages = s3.get_paginator("list_objects_v2").paginate(Bucket=BUCKET, PaginationConfig={"PageSize": 1})
    keys = list(pages.search("Contents[].Key"))
    assert keys == [name["Key"], "copy"], keys
    s3.delete_objects(Bucket=BUCKET, Delete={"Objects": [{"Key": key} for key in keys]})
    s3.delete_bucket(Bucket=BUCKET)


def use_pyarrow(pyarrow):
    from pyarrow import compute, fs, parquet

    s3 = fs.S3FileSystem(endpoint_override=ENDPOINT, access_key=KEY, secret_key=SECRET, region=REGION)
    table = pyarrow.table({"x": compute.random(ROW_COUNT, initializer=1)})
    s3.create_dir(f"{BUCKET}/table")
    parquet.write_table(table, f"{BUCKET}/table/a.parquet", filesystem=s3)
    s3.move(f"{BUCKET}/table/a.parquet", f"{BUCKET}/table/b.parquet")
    assert parquet.read_table(f"{BUCKET}/table", filesystem=s3).equals(table)
    s3.delete_dir(f"{BUCKET}/table")
    assert s3.get_file_info(fs.FileSelector(BUCKET, recursive=True)) == []


def use_duckdb(duckdb):
    # conda-forge cannot sign its extensions. Only the installed package is loaded, and nothing is downloaded.
    sql = duckdb.connect(config={"extension_directory": f"{sys.prefix}/duckdb/extensions",
                                 "allow_unsigned_extensions": True, "autoinstall_known_extensions": False}).execute
    sql("LOAD httpfs")
    sql(f"""CREATE SECRET (TYPE s3, KEY_ID '{KEY}', SECRET '{SECRET}', REGION '{REGION}', URL_STYLE 'path',
                           ENDPOINT '{ENDPOINT.partition("//")[2]}', USE_SSL {bool(CERTIFICATE)})""")
    if CERTIFICATE:
        sql(f"SET ca_cert_file = '{CERTIFICATE}'")
    sql(f"CREATE TABLE t AS SELECT range % 3 AS part, hash(range) AS x FROM range({ROW_COUNT})")
    sql(f"COPY t TO 's3://{BUCKET}/t' (FORMAT parquet, PARTITION_BY part)")
    query = "SELECT part, sum(x) FROM {} GROUP BY part ORDER BY part"
    assert sql(query.format(f"'s3://{BUCKET}/t/*/*.parquet'")).fetchall() == sql(query.format("t")).fetchall()


globals()[f"use_{LIBRARY}"](importlib.import_module(LIBRARY))
