import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.net.HttpURLConnection;
import java.net.URI;

/** Gets a URL over a new connection for each line of input, and prints the line followed by "ok" or the error. */
public class Visitor {
    public static void main(String[] args) throws Exception {
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            String attempt = line;
            new Thread(() -> System.out.println(attempt + " " + visit(args[0]))).start();
        }
    }

    static String visit(String url) {
        try {
            var connection = (HttpURLConnection) URI.create(url).toURL().openConnection();
            connection.setRequestProperty("Connection", "close");
            connection.getInputStream().readAllBytes();
            connection.disconnect();
            return "ok";
        } catch (Exception e) {
            return e.toString();
        }
    }
}
