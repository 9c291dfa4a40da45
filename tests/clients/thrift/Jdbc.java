// Prints what hive-jdbc gets from the server at the URL that it is given.
import java.sql.*;
import java.util.*;

public class Jdbc {
    static void print(String title, ResultSet rows, String... columns) throws SQLException {
        List<String> cells = new ArrayList<>();
        while (rows.next())
            for (String column : columns)
                cells.add(String.valueOf(rows.getObject(column)));
        System.out.println(title + " " + cells);
    }

    static void printFailure(String title, Statement s, String sql) {
        try {
            s.execute(sql);
        } catch (SQLException e) {
            System.out.println(title + " " + e.getClass().getSimpleName() + " " + e.getSQLState());
        }
    }

    public static void main(String[] arguments) throws Exception {
        String endless = "SELECT sum(hash(id)) FROM range(1000000000000)";
        try (Connection c = DriverManager.getConnection(arguments[0]); Statement s = c.createStatement()) {
            DatabaseMetaData m = c.getMetaData();
            s.execute("CREATE DATABASE jdbc");
            c.setSchema("jdbc");
            s.executeUpdate("CREATE TABLE t USING parquet AS SELECT 1 AS i, 1.50 AS d, DATE'2024-01-02' AS day, array('a') AS a");
            System.out.println(m.getDatabaseProductName() + " " + c.getSchema() + " " + c.isValid(5));
            print("catalogs", m.getCatalogs(), "TABLE_CAT");
            print("schemas", m.getSchemas(null, "jd%"), "TABLE_SCHEM");
            print("table types", m.getTableTypes(), "TABLE_TYPE");
            print("tables", m.getTables(null, "jdbc", "%", null), "TABLE_NAME", "TABLE_TYPE");
            print("columns", m.getColumns(null, "jdbc", "t", null), "COLUMN_NAME", "TYPE_NAME");
            print("functions", m.getFunctions(null, "jdbc", "uppe%"), "FUNCTION_NAME");
            print("keys", m.getPrimaryKeys(null, "jdbc", "t"), "COLUMN_NAME");
            print("references", m.getCrossReference(null, "jdbc", "t", null, "jdbc", "t"), "FK_NAME");
            System.out.println("types " + m.getTypeInfo().next());
            PreparedStatement p = c.prepareStatement("SELECT * FROM t WHERE i = ?");
            p.setInt(1, 1);
            print("rows", p.executeQuery(), "i", "d", "day", "a");
            printFailure("missing", s, "SELECT * FROM nowhere");
            s.setQueryTimeout(1);
            printFailure("timeout", s, endless);
            s.setQueryTimeout(0);
            new Timer(true).schedule(new TimerTask() {
                public void run() {
                    try {
                        s.cancel();
                    } catch (SQLException e) {
                        e.printStackTrace();
                    }
                }
            }, 2000);
            printFailure("cancelled", s, endless);
            c.setSchema("default");
            c.createStatement().execute("DROP DATABASE jdbc CASCADE");
        }
    }
}
