// Writes through the Sentinel mode of Jedis. ../writers.py describes the protocol.
import java.io.IOException;
import java.util.HashSet;
import java.util.Set;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.JedisSentinelPool;
import redis.clients.jedis.Pipeline;
import redis.clients.jedis.Response;
import redis.clients.jedis.exceptions.JedisException;

public class JedisWriter {
  public static void main(String[] arguments) throws InterruptedException {
    Set<String> sentinels = new HashSet<>();
    for (String port : System.getenv("SENTINELS").split(" ")) {
      sentinels.add("127.0.0.1:" + port);
    }
    long pauseMs = Long.parseLong(System.getenv("PAUSE_MS"));
    Thread input = new Thread(JedisWriter::awaitEndOfInput);
    input.start();
    try (var pool = new JedisSentinelPool("mymaster", sentinels, System.getenv("PASSWORD"))) {
      for (long number = 0; input.isAlive(); number++) {
        System.out.println(write(pool, number));
        Thread.sleep(pauseMs);
      }
    }
  }

  static String write(JedisSentinelPool pool, long number) {
    long began = System.currentTimeMillis();
    try (Jedis jedis = pool.getResource()) {
      Pipeline pipeline = jedis.pipelined();
      Response<String> written = pipeline.set("Jedis:" + number, Long.toString(number));
      Response<Long> replicas = pipeline.waitReplicas(2, 50);
      pipeline.sync();
      written.get();  // This throws if the reply is an error.
      return "ok " + number + " " + began + " " + System.currentTimeMillis() + " " + replicas.get();
    } catch (JedisException error) {
      return "failed " + number + " " + error;
    }
  }

  static void awaitEndOfInput() {
    try {
      System.in.readAllBytes();
    } catch (IOException error) {
      error.printStackTrace();
    }
  }
}
