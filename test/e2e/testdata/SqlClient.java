import java.math.BigDecimal;
import java.sql.*;

/** Prints the result of each query. The last one has parameters, and is repeated until the driver uses binary values. */
public class SqlClient {
  public static void main(String[] args) throws SQLException {
    try (Connection c = DriverManager.getConnection(args[0], "bi", System.getenv("PGPASSWORD"))) {
      c.setReadOnly(true);
      c.setAutoCommit(false); // the fetch size needs a transaction
      c.setTransactionIsolation(c.getTransactionIsolation());
      for (int i = 1; i < args.length - 1; i++) print(c.createStatement().executeQuery(args[i]));
      PreparedStatement join = c.prepareStatement(args[args.length - 1]);
      join.setFetchSize(1);
      for (int i = 0; i < 8; i++) {
        join.setString(1, "A%");
        join.setBigDecimal(2, new BigDecimal("0.05"));
        join.setDate(3, Date.valueOf("2026-01-01"));
        join.setTimestamp(4, Timestamp.valueOf("2020-01-01 00:00:00"));
        join.setBoolean(5, true);
        join.setInt(6, 10);
        print(join.executeQuery());
      }
      c.commit();
      if (!c.isValid(60)) throw new SQLException("the connection is not valid");
    }
  }

  static void print(ResultSet rows) throws SQLException {
    for (int n = rows.getMetaData().getColumnCount(); rows.next(); ) {
      for (int i = 1; i <= n; i++) System.out.print(rows.getObject(i) + (i < n ? "|" : "\n"));
    }
  }
}
