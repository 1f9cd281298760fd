import Expressions
import SansIO

/// Measures one evaluation from bytes to bytes, on one core. `Tests/Benchmarks/expressions.py` compares it with another implementation.
///
/// `ExpressionBenchmark TEMPLATE EVENT ROUNDS` prints the microseconds of an evaluation, and then its result.
@main struct ExpressionBenchmark {
    static func main() throws {
        let arguments: [String] = CommandLine.arguments
        guard arguments.count == 4, let rounds = Int(arguments[3]), rounds > 0 else {
            return print("usage: ExpressionBenchmark TEMPLATE EVENT ROUNDS")
        }
        let expression: Expression = try Expression(template: arguments[1])
        let input: ExpressionInput = ExpressionInput(
            data: Array(arguments[2].utf8),
            metadata: [],
            systemMetadata: [],
            now: .zero,
            seed: 1
        )
        var result: ExpressionResult = try expression.evaluate(input, limits: .onShard).get()
        let time: Duration = try ContinuousClock().measure {
            for _ in 0..<rounds { result = try expression.evaluate(input, limits: .onShard).get() }
        }
        print(time / .microseconds(rounds))
        print(
            result.isString
                ? "\"\(String(decoding: result.bytes, as: UTF8.self))\"" : String(decoding: result.bytes, as: UTF8.self)
        )
    }
}
