import com.amazon.randomcutforest.RandomCutForest;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.Arrays;

/**
 * Reads a point per line. Prints its score, then each column's attribution and signed strength.
 * Arguments: seed, columns, trees, sample size, time decay, shingle size.
 */
@SuppressWarnings("deprecation")
public class Oracle {
    public static void main(String[] args) {
        int[] n = Arrays.stream(args).mapToInt(Integer::parseInt).toArray();
        int columns = n[1], dimensions = columns * n[5];
        RandomCutForest forest = RandomCutForest.builder().randomSeed(n[0]).dimensions(dimensions)
                .numberOfTrees(n[2]).sampleSize(n[3]).timeDecay(1.0 / n[4])
                .shingleSize(n[5]).internalShinglingEnabled(true).build();
        new BufferedReader(new InputStreamReader(System.in)).lines().forEach(line -> {
            double[] point = Arrays.stream(line.split(" ")).mapToDouble(Double::parseDouble).toArray();
            double[] result = new double[1 + 2 * columns];
            result[0] = forest.getAnomalyScore(point);
            var shares = forest.getAnomalyAttribution(point);
            for (int d = 0; d < dimensions; d++) {
                result[1 + 2 * (d % columns)] += shares.high[d] + shares.low[d];
                result[2 + 2 * (d % columns)] += shares.high[d] - shares.low[d];
            }
            System.out.println(Arrays.toString(result));
            forest.update(point);
        });
    }
}
