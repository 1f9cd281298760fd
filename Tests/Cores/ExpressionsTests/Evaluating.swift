import Expressions
import SansIO

let order = #"""
    {"id":9007199254740993,"price":1.50,"note":"caf\u00e9 \/ \"x\"","none":null,"raw":{ "a" : [1, 2e0] },\#
    "customer":{"name":"Ada Lovelace","e-mail":"ada@example.com"},"tags":["a"],"grid":[[1,2],[3]],\#
    "boxes":[{"box":"s","items":[{"sku":"pen","price":2,"count":3},{"sku":"ink","price":5,"count":1}]},\#
    {"box":"l","items":[{"sku":"pad","price":2,"count":10}]}]}
    """#

func input(_ data: String = order, seed: UInt64 = 1) -> ExpressionInput {
    ExpressionInput(
        data: Array(data.utf8),
        metadata: Array(#"{"tenant":"t1"}"#.utf8),
        systemMetadata: Array(#"{"aws:EventId":"e1"}"#.utf8),
        now: Timestamp(milliseconds: 1_768_480_496_789),
        seed: seed
    )
}

func evaluate(_ text: String, on input: ExpressionInput = input(), limits: ExpressionLimits = .maximum)
    throws(ExpressionError) -> ExpressionResult
{
    try Expression(template: "{% \(text) %}").evaluate(input, limits: limits).get()
}

/// The result as text, or the code of the error.
func answer(_ text: String, on input: ExpressionInput = input(), limits: ExpressionLimits = .maximum) -> String {
    do {
        return String(decoding: try evaluate(text, on: input, limits: limits).bytes, as: UTF8.self)
    } catch {
        return error.code
    }
}

func failure(_ text: String, on input: ExpressionInput = input(), limits: ExpressionLimits = .maximum)
    -> ExpressionError?
{
    do {
        _ = try evaluate(text, on: input, limits: limits)
        return nil
    } catch {
        return error
    }
}
