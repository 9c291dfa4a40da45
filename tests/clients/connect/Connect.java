// Prints what Spark's JVM client and its JDBC driver get from the Spark Connect server at a port.
import java.sql.*;
import org.apache.spark.SparkThrowable;
import org.apache.spark.sql.connect.SparkSession;

public class Connect {
    static final String[] FAILING = {"SELECT * FROM nowhere", "SELEC 1", "SELECT 1 / id FROM range(1)", "SELECT int(string(id) || 'x') FROM range(1)",
                                     "SELECT raise_error('mine')", "SET spark.sql.unknown = 1"};

    public static void main(String[] arguments) throws Exception {
        SparkSession spark = SparkSession.builder().remote("sc://localhost:" + arguments[0]).getOrCreate();
        System.out.println("rows|" + spark.range(10).filter("id > 6").selectExpr("sum(id)").collectAsList());
        for (String sql : FAILING) {
            try {
                spark.sql(sql).collectAsList();
            } catch (Exception e) {
                System.out.println(e.getClass().getSimpleName() + "|" + ((SparkThrowable) e).getSqlState() + "|" + e.getMessage().replace('\n', ' '));
            }
        }
        Class.forName("org.apache.spark.sql.connect.client.jdbc.SparkConnectDriver");
        try (Connection c = DriverManager.getConnection("jdbc:sc://localhost:" + arguments[0])) {
            System.out.println("keywords|" + c.getMetaData().getSQLKeywords().contains("TBLPROPERTIES"));
            try {
                c.createStatement().executeQuery(FAILING[0]).next();
            } catch (Exception e) {
                System.out.println("jdbc|" + e.getMessage().replace('\n', ' '));
            }
        }
        System.exit(0);
    }
}
