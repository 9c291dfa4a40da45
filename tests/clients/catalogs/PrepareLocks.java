// Creates the lock tables of a Hive 2.3 metastore in the current directory, and then serves it.
public class PrepareLocks {
    public static void main(String[] arguments) throws Throwable {
        org.apache.hadoop.hive.metastore.txn.TxnDbUtil.prepDb(new org.apache.hadoop.hive.conf.HiveConf());
        org.apache.hadoop.hive.metastore.HiveMetaStore.main(arguments);
    }
}
