import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntPredicate;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.ExponentialBackoffRetry;

/** The InterProcessMutex of Apache Curator. It takes the commands of ../library.rs. */
final class Curator {
    private final String address;
    private final int ttlMillis;
    private final ExecutorService threads = Executors.newCachedThreadPool();
    /** That of `connect`, and then those of `contend`. */
    private final List<CuratorFramework> clients = new ArrayList<>();
    private InterProcessMutex held;

    private Curator(String address, int ttlMillis) {
        this.address = address;
        this.ttlMillis = ttlMillis;
    }

    public static void main(String[] arguments) {
        var service = new Curator(arguments[0], Integer.parseInt(arguments[1]) * 1000);
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        // Without an exit, the threads of the pool would keep the process alive.
        try {
            for (String line = input.readLine(); line != null; line = input.readLine()) {
                System.out.println(service.run(line.split(" ")));
            }
            System.exit(0);
        } catch (Exception failure) {
            failure.printStackTrace();
            System.exit(1);
        }
    }

    private String run(String[] words) throws Exception {
        switch (words[0]) {
            case "connect" -> connect();
            case "locks" -> {
                return locks(Integer.parseInt(words[1]), Long.parseLong(words[2]));
            }
            case "contend" -> {
                return contend(Integer.parseInt(words[1]), Long.parseLong(words[2]));
            }
            case "acquire" -> {
                held = new InterProcessMutex(clients.get(0), "/curator/" + words[1]);
                held.acquire();
            }
            case "stop" -> stop();
            default -> throw new IllegalArgumentException("unknown command " + words[0]);
        }
        return "ok";
    }

    private void connect() throws InterruptedException {
        var retries = new ExponentialBackoffRetry(1000, 3);
        var client = CuratorFrameworkFactory.newClient(address, ttlMillis, ttlMillis, retries);
        client.start();
        client.blockUntilConnected();
        clients.add(client);
    }

    private String locks(int count, long millis) throws Exception {
        var mutexes = new ArrayList<InterProcessMutex>();
        for (int index = 0; index < count; index++) {
            mutexes.add(new InterProcessMutex(clients.get(0), "/curator/lock-" + index));
        }
        return loops(mutexes, millis, index -> true);
    }

    private String contend(int count, long millis) throws Exception {
        while (clients.size() <= count) {
            connect();
        }
        var mutexes = clients.stream().skip(1).map(it -> new InterProcessMutex(it, "/curator/contended"));
        var holder = new AtomicInteger(-1);
        return loops(mutexes.toList(), millis, index -> holder.getAndSet(index) != index);
    }

    private void stop() throws Exception {
        if (held != null) {
            held.release();
            held = null;
        }
        clients.forEach(CuratorFramework::close);
        clients.clear();
    }

    /** Takes and releases each mutex in a thread. Answers how often `counts` was true under one. */
    private String loops(List<InterProcessMutex> mutexes, long millis, IntPredicate counts) throws Exception {
        long started = System.nanoTime();
        long end = started + TimeUnit.MILLISECONDS.toNanos(millis);
        var loops = new ArrayList<Callable<Integer>>();
        for (var mutex : mutexes) {
            int index = loops.size();
            loops.add(() -> pairs(mutex, index, end, counts));
        }
        int count = 0;
        for (Future<Integer> loop : threads.invokeAll(loops)) {
            count += loop.get();
        }
        return count + " " + (System.nanoTime() - started) / 1e9;
    }

    private static int pairs(InterProcessMutex mutex, int index, long end, IntPredicate counts) throws Exception {
        int count = 0;
        while (System.nanoTime() - end < 0) {
            mutex.acquire();
            count += counts.test(index) ? 1 : 0;
            mutex.release();
        }
        return count;
    }
}
