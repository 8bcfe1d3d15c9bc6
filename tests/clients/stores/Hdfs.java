// Braid, Apache-2.0.
//
// A name node and a data node in one process, until it is ended: Hdfs.java DIRECTORY HTTP_PORT
import java.io.File;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hdfs.MiniDFSCluster;

public class Hdfs {
  public static void main(String[] arguments) throws Exception {
    Configuration settings = new Configuration();
    settings.setBoolean("dfs.permissions.enabled", false);
    new MiniDFSCluster.Builder(settings, new File(arguments[0]))
        .nameNodeHttpPort(Integer.parseInt(arguments[1]))
        .build()
        .waitActive();
    System.out.println("the minicluster is up");
    Thread.currentThread().join();
  }
}
