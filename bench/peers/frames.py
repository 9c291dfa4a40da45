"""The 22 queries of TPC-H as programs of DataFrames."""
from datetime import date
from typing import Any

from pyspark.sql import DataFrame, Window
from pyspark.sql import functions as F
from pyspark.sql.functions import col, desc


def on(left: str, right: str) -> Any:
    return col(left) == col(right)


def within(name: str, year: int, month: int = 1, months: int = 12) -> Any:
    end = date(year + (month + months - 1) // 12, (month + months - 1) % 12 + 1, 1)
    return (col(name) >= date(year, month, 1)) & (col(name) < end)


def net() -> Any:
    return col("l_extendedprice") * (1 - col("l_discount"))


def revenue() -> Any:
    return F.sum(net()).alias("revenue")


class Tpch:
    def __init__(self, tables: dict[str, DataFrame]) -> None:
        self.lines, self.orders, self.stock, self.parts, self.customers, self.suppliers, self.nations, self.regions = (
            tables[name] for name in "lineitem orders partsupp part customer supplier nation region".split())
        self.sold = self.lines.join(self.orders, on("l_orderkey", "o_orderkey"))
        self.bought = self.sold.join(self.customers, on("o_custkey", "c_custkey"))
        self.sellers = self.suppliers.join(self.nations, on("s_nationkey", "n_nationkey"))
        self.goods = self.lines.join(self.parts, on("l_partkey", "p_partkey"))

    def in_region(self, frame: DataFrame, name: str) -> DataFrame:
        return frame.join(self.regions.where(col("r_name") == name), on("n_regionkey", "r_regionkey"))

    def q1(self) -> DataFrame:
        return (self.lines.where(col("l_shipdate") <= date(1998, 9, 2)).groupBy("l_returnflag", "l_linestatus")
                .agg(F.sum("l_quantity"), F.sum("l_extendedprice"), revenue(), F.sum(net() * (1 + col("l_tax"))),
                     F.avg("l_quantity"), F.avg("l_extendedprice"), F.avg("l_discount"), F.count("*"))
                .sort("l_returnflag", "l_linestatus"))

    def q2(self) -> DataFrame:
        return (self.parts.where((col("p_size") == 15) & col("p_type").endswith("BRASS"))
                .join(self.stock, on("p_partkey", "ps_partkey"))
                .join(self.in_region(self.sellers, "EUROPE"), on("ps_suppkey", "s_suppkey"))
                .withColumn("least", F.min("ps_supplycost").over(Window.partitionBy("p_partkey")))
                .where(on("ps_supplycost", "least"))
                .select("s_acctbal", "s_name", "n_name", "p_partkey", "p_mfgr", "s_address", "s_phone", "s_comment")
                .sort(desc("s_acctbal"), "n_name", "s_name", "p_partkey").limit(100))

    def q3(self) -> DataFrame:
        day = date(1995, 3, 15)
        return (self.bought.where(col("c_mktsegment") == "BUILDING")
                .where((col("o_orderdate") < day) & (col("l_shipdate") > day))
                .groupBy("l_orderkey", "o_orderdate", "o_shippriority").agg(revenue())
                .sort(desc("revenue"), "o_orderdate").limit(10))

    def q4(self) -> DataFrame:
        return (self.orders.where(within("o_orderdate", 1993, 7, 3))
                .join(self.lines.where("l_commitdate < l_receiptdate"), on("o_orderkey", "l_orderkey"), "semi")
                .groupBy("o_orderpriority").count().sort("o_orderpriority"))

    def q5(self) -> DataFrame:
        home = on("l_suppkey", "s_suppkey") & on("c_nationkey", "s_nationkey")
        return (self.bought.where(within("o_orderdate", 1994)).join(self.in_region(self.sellers, "ASIA"), home)
                .groupBy("n_name").agg(revenue()).sort(desc("revenue")))

    def q6(self) -> DataFrame:
        return (self.lines.where(within("l_shipdate", 1994) & (col("l_quantity") < 24))
                .where("l_discount BETWEEN 0.05 AND 0.07").agg(F.sum(col("l_extendedprice") * col("l_discount"))))

    def q7(self) -> DataFrame:
        two = col("n_name").isin("FRANCE", "GERMANY")
        homes = self.nations.where(two).select(col("n_nationkey").alias("c_nationkey"), col("n_name").alias("buyer"))
        return (self.bought.where(within("l_shipdate", 1995, 1, 24)).join(homes, "c_nationkey")
                .join(self.sellers.where(two), on("l_suppkey", "s_suppkey")).where(~on("n_name", "buyer"))
                .groupBy("n_name", "buyer", F.year("l_shipdate").alias("year")).agg(revenue())
                .sort("n_name", "buyer", "year"))

    def q8(self) -> DataFrame:
        homes = self.in_region(self.nations, "AMERICA").select(col("n_nationkey").alias("c_nationkey"))
        return (self.goods.where(col("p_type") == "ECONOMY ANODIZED STEEL")
                .join(self.orders.where(within("o_orderdate", 1995, 1, 24)), on("l_orderkey", "o_orderkey"))
                .join(self.customers, on("o_custkey", "c_custkey")).join(homes, "c_nationkey")
                .join(self.sellers, on("l_suppkey", "s_suppkey")).groupBy(F.year("o_orderdate").alias("year"))
                .agg(F.sum(F.when(col("n_name") == "BRAZIL", net()).otherwise(0)) / F.sum(net())).sort("year"))

    def q9(self) -> DataFrame:
        return (self.goods.where(col("p_name").contains("green")).join(self.sellers, on("l_suppkey", "s_suppkey"))
                .join(self.stock, on("l_suppkey", "ps_suppkey") & on("l_partkey", "ps_partkey"))
                .join(self.orders, on("l_orderkey", "o_orderkey"))
                .groupBy("n_name", F.year("o_orderdate").alias("year"))
                .agg(F.sum(net() - col("ps_supplycost") * col("l_quantity"))).sort("n_name", desc("year")))

    def q10(self) -> DataFrame:
        return (self.bought.where(within("o_orderdate", 1993, 10, 3) & (col("l_returnflag") == "R"))
                .join(self.nations, on("c_nationkey", "n_nationkey"))
                .groupBy("c_custkey", "c_name", "c_acctbal", "c_phone", "n_name", "c_address", "c_comment")
                .agg(revenue()).sort(desc("revenue")).limit(20))

    def q11(self) -> DataFrame:
        held = self.stock.join(self.sellers.where(col("n_name") == "GERMANY"), on("ps_suppkey", "s_suppkey"))
        value = F.sum(col("ps_supplycost") * col("ps_availqty"))
        return (held.groupBy("ps_partkey").agg(value.alias("value")).crossJoin(held.agg(value.alias("total")))
                .where(col("value") > col("total") * 0.0001).drop("total").sort(desc("value")))

    def q12(self) -> DataFrame:
        high = col("o_orderpriority").isin("1-URGENT", "2-HIGH")
        return (self.sold.where(col("l_shipmode").isin("MAIL", "SHIP") & within("l_receiptdate", 1994))
                .where("l_commitdate < l_receiptdate AND l_shipdate < l_commitdate").groupBy("l_shipmode")
                .agg(F.count_if(high), F.count_if(~high)).sort("l_shipmode"))

    def q13(self) -> DataFrame:
        plain = self.orders.where(~col("o_comment").like("%special%requests%"))
        return (self.customers.join(plain, on("c_custkey", "o_custkey"), "left").groupBy("c_custkey")
                .agg(F.count("o_orderkey").alias("n")).groupBy("n").count().sort(desc("count"), desc("n")))

    def q14(self) -> DataFrame:
        return (self.goods.where(within("l_shipdate", 1995, 9, 1))
                .agg(100 * F.sum(F.when(col("p_type").startswith("PROMO"), net()).otherwise(0)) / F.sum(net())))

    def q15(self) -> DataFrame:
        sums = self.lines.where(within("l_shipdate", 1996, 1, 3)).groupBy("l_suppkey").agg(revenue())
        return (sums.join(sums.agg(F.max("revenue").alias("most")), on("revenue", "most"))
                .join(self.suppliers, on("l_suppkey", "s_suppkey"))
                .select("s_suppkey", "s_name", "s_address", "s_phone", "revenue").sort("s_suppkey"))

    def q16(self) -> DataFrame:
        blamed = self.suppliers.where(col("s_comment").like("%Customer%Complaints%"))
        return (self.parts.where((col("p_brand") != "Brand#45") & ~col("p_type").startswith("MEDIUM POLISHED"))
                .where(col("p_size").isin(49, 14, 23, 45, 19, 3, 36, 9)).join(self.stock, on("p_partkey", "ps_partkey"))
                .join(blamed, on("ps_suppkey", "s_suppkey"), "anti").groupBy("p_brand", "p_type", "p_size")
                .agg(F.count_distinct("ps_suppkey").alias("n")).sort(desc("n"), "p_brand", "p_type", "p_size"))

    def q17(self) -> DataFrame:
        return (self.goods.where((col("p_brand") == "Brand#23") & (col("p_container") == "MED BOX"))
                .withColumn("usual", F.avg("l_quantity").over(Window.partitionBy("p_partkey")))
                .where("l_quantity < 0.2 * usual").agg(F.sum("l_extendedprice") / 7))

    def q18(self) -> DataFrame:
        return (self.lines.groupBy("l_orderkey").agg(F.sum("l_quantity").alias("pieces")).where(col("pieces") > 300)
                .join(self.orders, on("l_orderkey", "o_orderkey")).join(self.customers, on("o_custkey", "c_custkey"))
                .select("c_name", "c_custkey", "o_orderkey", "o_orderdate", "o_totalprice", "pieces")
                .sort(desc("o_totalprice"), "o_orderdate").limit(100))

    def q19(self) -> DataFrame:
        def kind(brand: int, size: str, first: str, least: int, most: int) -> Any:
            boxes = col("p_container").isin([f"{size} {box}" for box in (first, "BOX", "PACK", "PKG")])
            pieces = col("l_quantity").between(least, least + 10)
            return (col("p_brand") == f"Brand#{brand}") & boxes & pieces & col("p_size").between(1, most)
        return (self.goods.where("l_shipmode IN ('AIR', 'AIR REG') AND l_shipinstruct = 'DELIVER IN PERSON'")
                .where(kind(12, "SM", "CASE", 1, 5) | kind(23, "MED", "BAG", 10, 10) | kind(34, "LG", "CASE", 20, 15))
                .agg(revenue()))

    def q20(self) -> DataFrame:
        spare = (self.goods.where(col("p_name").startswith("forest") & within("l_shipdate", 1994))
                 .groupBy("l_partkey", "l_suppkey").agg(F.sum("l_quantity").alias("sent"))
                 .join(self.stock, on("l_suppkey", "ps_suppkey") & on("l_partkey", "ps_partkey"))
                 .where(col("ps_availqty") * 2 > col("sent")))
        return (self.sellers.where(col("n_name") == "CANADA").join(spare, on("s_suppkey", "ps_suppkey"), "semi")
                .select("s_name", "s_address").sort("s_name"))

    def q21(self) -> DataFrame:
        late, pair = "l_receiptdate > l_commitdate", ("l_orderkey AS number", "l_suppkey AS other")
        another = on("l_orderkey", "number") & ~on("l_suppkey", "other")
        return (self.sold.where(late).where(col("o_orderstatus") == "F")
                .join(self.sellers.where(col("n_name") == "SAUDI ARABIA"), on("l_suppkey", "s_suppkey"))
                .join(self.lines.selectExpr(*pair), another, "semi")
                .join(self.lines.where(late).selectExpr(*pair), another, "anti")
                .groupBy("s_name").count().sort(desc("count"), "s_name").limit(100))

    def q22(self) -> DataFrame:
        some = (self.customers.withColumn("code", col("c_phone").substr(1, 2))
                .where(col("code").isin("13", "31", "23", "29", "30", "18", "17")))
        return (some.crossJoin(some.where(col("c_acctbal") > 0).agg(F.avg("c_acctbal").alias("usual")))
                .where(col("c_acctbal") > col("usual")).join(self.orders, on("c_custkey", "o_custkey"), "anti")
                .groupBy("code").agg(F.count("*"), F.sum("c_acctbal")).sort("code"))
