import EventModel
import Expressions
import SansIO

/// Passes any bytes to the parser and the evaluator. Nothing may trap, the same input must end in the same way, and a result
/// must be JSON if the event is.
public enum ExpressionFuzzCheck {
    /// A result that contradicts another one.
    public struct Contradiction: Error {
        var text: String
    }

    private static let limits: ExpressionLimits = ExpressionLimits(steps: 5_000, memoryBytes: 1 << 20)

    /// Takes the first line for the expression, and the rest for `$events.Data`.
    public static func check(_ bytes: [UInt8]) throws {
        let line: ArraySlice<UInt8> = bytes.prefix { $0 != 0x0A }
        let data: [UInt8] = Array(bytes.dropFirst(line.count + 1))
        let expression: Expression
        do {
            expression = try Expression(template: "{% \(String(decoding: line, as: UTF8.self)) %}")
        } catch {
            guard error.kind == .syntax, error.position != nil else {
                throw Contradiction(text: "\(error) is no refusal with a position")
            }
            return
        }
        let input: ExpressionInput = ExpressionInput(data: data, metadata: [], systemMetadata: [], now: .zero, seed: 1)
        let outcome: Result<ExpressionResult, ExpressionError> = expression.evaluate(input, limits: limits)
        guard outcome == expression.evaluate(input, limits: limits) else { throw Contradiction(text: "two outcomes") }
        guard case .success(let result) = outcome, isJSON(data) else { return }
        guard result.steps <= limits.steps else { throw Contradiction(text: "\(result.steps) steps") }
        guard result.isString ? String(validating: result.bytes, as: UTF8.self) != nil : isJSON(result.bytes) else {
            throw Contradiction(text: "the result is \(result.bytes)")
        }
    }

    private static func isJSON(_ bytes: [UInt8]) -> Bool {
        var reader: JSONReader = JSONReader(bytes, maximumDepth: .max)
        do {
            while try reader.next().kind != .end {}
            return true
        } catch {
            return false
        }
    }
}
