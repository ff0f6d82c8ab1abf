"""Lists and reads the mirror's tables with SQLAlchemy and psqlODBC. The argument is the database URL."""
import sys

import pyodbc
import sqlalchemy

url = sqlalchemy.engine.make_url(sys.argv[1].replace("postgres:", "postgresql:", 1))


def show(client, tables):
    deal = tables["opportunity"][0]
    print(client, len(tables), ascii(deal.name), deal.amount.normalize(), deal.amount_currency, repr(deal.close_date))


with sqlalchemy.create_engine(url).connect() as conn:
    schema = sqlalchemy.MetaData(schema="tradepost")
    schema.reflect(conn)
    show("SQLAlchemy", {t.name: conn.execute(t.select()).fetchall() for t in schema.tables.values()})

cursor = pyodbc.connect(driver="{PostgreSQL Unicode}", server=url.host, port=url.port, database=url.database,
                        uid=url.username, pwd=url.password).cursor()
tables = {}
for name in [t.table_name for t in cursor.tables(schema="tradepost", tableType="TABLE")]:
    columns = ", ".join(f'"{c.column_name}"' for c in cursor.columns(table=name, schema="tradepost"))
    tables[name] = cursor.execute(f'SELECT {columns} FROM tradepost."{name}"').fetchall()
show("psqlODBC", tables)
