<!-- Hadoop's client and servers, for test_hadoop_java.py and bench/store.py; ../setup.sh fetches them. -->
<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>eider</groupId><artifactId>hadoop</artifactId><version>1</version>
  <dependencies>
    <dependency><groupId>org.apache.hadoop</groupId><artifactId>hadoop-client</artifactId><version>3.4.1</version></dependency>
    <dependency><groupId>org.apache.hadoop</groupId><artifactId>hadoop-hdfs</artifactId><version>3.4.1</version></dependency>
    <dependency><groupId>org.apache.hadoop</groupId><artifactId>hadoop-common</artifactId><version>3.4.1</version></dependency>
    <dependency><groupId>org.apache.hadoop</groupId><artifactId>hadoop-hdfs</artifactId><version>3.4.1</version><classifier>tests</classifier></dependency>
  </dependencies>
</project>
