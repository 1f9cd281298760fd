import Expressions
import Testing

/// Endless and exploding expressions end within the limits, and nothing overflows the stack.
@Suite struct LimitTests {
    private let small = ExpressionLimits(steps: 200_000, memoryBytes: 4 << 20)
    private static let doubled = "$reduce([1..60], function($a, $b) { {'l': $a, 'r': $a} }, 1)"

    @Test(arguments: [
        "($f := function() { $f() }; $f())", "($f := function($s) { $f($s & $s) }; $f('x'))",
        "($f := function($a) { $f([$a, $a]) }; $f(1))",
        "($f := function($n) { $n = 0 ? 0 : $f($n - 1) + $f($n - 1) }; $f(60))",
        "[1..10000000]", "[1..999].[1..999].[1..999]", "$pad('', 1e15)", doubled, "\(doubled) = \(doubled)",
        "$count(\(doubled).**)", "$distinct([\(doubled), 1])", "$clone(\(doubled))",
        "$contains($pad('', 40, 'a') & '!', /^(a+)+$/)", "$contains($pad('', 50000, 'a'), /(a*)\\1\\1[bc]/)",
        "$contains($pad('', 100000, 'a'), $pad('', 50000, 'a') & 'b')", "$sort([1..20000], function($a, $b) { true })",
        "($s := $pad('', 100000); [1..1000].$length($s))", "[1..9999].$formatInteger(1e300, 'w')",
        "function($a)<n+n+n+n+n+n+n+n+n+n+s> { 1 }(\(Array(repeating: "1", count: 60).joined(separator: ",")))",
    ])
    func theBudgetEndsIt(text: String) throws {
        let error = try #require(failure(text, limits: small))
        #expect(error.isOverBudget && error.steps <= small.steps, "\(error)")
        #expect(failure(text, limits: small) == error)
    }

    @Test(arguments: [
        "($f := function($n) { 1 + $f($n) }; $f(1))", "($f := function($n) { $map([1], $f)[0] }; $f(1))",
        "($f := function($a, $b) { $sort([1, 2], $f)[0] }; $f(1, 2))",
        "($f := function($n) { {'a': [1]^($).$f(1)[0]} }; $f(1))",
        "($f := function($m) { $replace('a', /a/, $f) }; $f(1))", "($t := |$|{'a': $t($)}|; $t({}))",
        "$reduce([1..2000], function($a, $b) { {'a': $a} }, 1)",
        "$reduce([$string, 1..2000], function($f, $b) { $f ~> $string })(1)",
        "{} ~> |$|{'self': $}|", "($f := function() { Data.boxes#$i.items[$f()]{'k': 1} }; $f())",
    ])
    func theDepthEndsIt(text: String) throws {
        let error = try #require(failure(text))
        #expect(error.code == "U1001" && !error.isOverBudget, "\(error)")
    }

    @Test func aHundredCallsFitAndTailCallsNeedNoDepth() {
        #expect(answer("($f := function($n) { $n = 0 ? 0 : 1 + $f($n - 1) }; $f(100))") == "100")
        #expect(answer("($f := function($n, $s) { $n = 0 ? $s : $f($n - 1, $s + 1) }; $f(5000, 0))") == "5000")
    }

    @Test(arguments: ["(", "[", "-", "{'a':", "a[", "function(){", "$a:=", "1?1:", "1+", "a.", "$string("])
    func deepSyntaxIsRefused(opening: String) throws {
        let error = try #require(failure(String(repeating: opening, count: 10_000) + "1"))
        #expect(error.code == "U1001" && error.kind == .syntax)
    }

    @Test func deepInputIsCopiedButNotSearched() {
        let deep = String(repeating: "[", count: 20_000) + String(repeating: "]", count: 20_000)
        #expect(answer("$events.Data", on: input(deep)) == deep)
        for text in ["Data.**", "Data.a", "$string(Data)", "Data = Data", "$boolean(Data)", "$keys(Data)"] {
            #expect(answer(text, on: input(deep)) == "U1001", "\(text)")
        }
    }

    @Test func largerLimitsGiveTheResultAndTheStepsAreExact() throws {
        let text = "$sum([1..20000].($ * 2))"
        #expect(failure(text, limits: .onShard)?.isOverBudget == true)
        let result = try evaluate(text)
        #expect(answer(text, limits: ExpressionLimits(steps: result.steps, memoryBytes: 64 << 20)) == "400020000")
        #expect(answer(text, limits: ExpressionLimits(steps: result.steps - 1, memoryBytes: 64 << 20)) == "U1001")
    }

    @Test func aResultThatIsTooLargeIsNoMatterOfBudget() {
        let error = failure(
            "$pad('', 101)",
            limits: ExpressionLimits(steps: 1_000, memoryBytes: 1 << 20, resultBytes: 100)
        )
        #expect(error?.code == "U1003" && error?.isOverBudget == false)
    }
}
