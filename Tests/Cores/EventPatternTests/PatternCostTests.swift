import SansIO
import Testing

@testable import EventPattern

/// What parsing stores and visits, in counts.
@Suite struct PatternCostTests {
    private static func or(_ count: Int, _ prefix: String) -> String {
        #""$or":["# + (0..<count).map { #"{"\#(prefix)\#($0)":[1]}"# }.joined(separator: ",") + "]"
    }

    private static func fields(_ count: Int, _ prefix: String = "f") -> String {
        (0..<count).map { #""\#(prefix)\#($0)":[1]"# }.joined(separator: ",")
    }

    private static func times(_ count: Int, _ text: String) -> String { String(repeating: text, count: count) }

    private static let thousand = [or(10, "a"), or(10, "b"), or(10, "c")].joined(separator: ",")

    @Test(
        arguments: [
            ("{\(fields(100)),\(thousand),\(times(150, #""$or":[{"x":[1]},{"#))", "end-of-input"),
            (
                "{\(fields(100)),\(thousand),\(times(150, #""$or":[{"x":[1]},{"#))\"y\":[1]\(times(150, "}]"))}",
                "more than 1000 branches"
            ),
            ("{\(fields(100)),\(thousand),\(times(200, #""x":[1],"$or":[{"#))", "end-of-input"),
            ("{\"\(times(2_000, "p"))\":{\(fields(200)),\(thousand),\(fields(200, "g"))}}", "more than 256 fields"),
            ("{\(times(5_000, #""k":[1],"#))\(thousand),\(times(5_000, #""k":[2],"#))\"z\":[1]}", nil),
            ("{\"\(times(1_000, "p."))\":{\(fields(250)),\(thousand)}}", nil),
        ] as [(String, String?)]
    )
    func memoryIsLinearAndStepsFollowTheResult(text: String, refusal: String?) {
        var parser = PatternParser(Array(text.utf8), limits: .init(), work: .unlimited)
        do {
            let pattern = try parser.parse()
            #expect(refusal == nil && pattern.branches.count == 1_000)
            #expect(parser.graph.steps <= 4 * pattern.branches.reduce(0) { $0 + $1.conditions.count })
        } catch {
            #expect(refusal.map(error.reason.contains) == true, "\(error.reason)")
            #expect(parser.graph.steps <= text.utf8.count)
        }
        #expect(parser.graph.size + parser.paths.count <= text.utf8.count)
    }

    @Test func fieldsShareTheBudgetForWildcards() throws {
        var generator = SeededGenerator(seed: 1)
        let long = (0..<3).map { _ in
            let letters = (0..<300).map { _ in "\(Int.random(in: 0...9, using: &generator))" }.joined()
            return #"{"wildcard":"*x\#(letters)*"}"#
        }
        // Each alternative puts `z` at another place in the order of evaluation, once with an operand of its own.
        let alternatives = (1...60).map { #"{\#(Self.fields($0)),"$or":[{"z":[{"wildcard":"\#($0)"}]},{"zz":[1]}]}"# }
        let text = #"{"z":[\#(long.joined(separator: ","))],"$or":[\#(alternatives.joined(separator: ","))]}"#
        var parser = PatternParser(Array(text.utf8), limits: .init(), work: .unlimited)
        let sets = try WildcardComplexity.check(parser.parse(), limit: 100, work: .unlimited)
        #expect((20_000...44_000).contains(sets))
    }

    /// Compares with the specification's expansion, which copies every branch.
    @Test func branchesAreThoseOfThePlainExpansion() throws {
        var generator = SeededGenerator(seed: 2)
        var serial = 0
        func object(_ path: String, _ depth: Int, _ branches: inout [[String: String]]) -> String {
            var members: [String] = []
            for _ in 0..<Int.random(in: 1...3, using: &generator) {
                let name = ["a", "b", "a.b", "", "b."][Int.random(in: 0..<5, using: &generator)]
                switch depth < 3 && branches.count < 8 ? Int.random(in: 0..<4, using: &generator) : 0 {
                case 1: members.append("\"\(name)\":" + object(path + name + ".", depth + 1, &branches))
                case 2:
                    var (left, right) = (branches, branches)
                    members.append("\"$or\":[\(object(path, depth + 1, &left)),\(object(path, depth + 1, &right))]")
                    branches = left + right
                default:
                    serial += 1
                    members.append("\"\(name)\":[\"\(serial)\"]")
                    for index in branches.indices { branches[index][path + name] = "\(serial)" }
                }
            }
            return "{\(members.joined(separator: ","))}"
        }
        for _ in 0..<500 {
            var expected: [[String: String]] = [[:]]
            let text = object("", 0, &expected)
            let pattern = try Pattern.parse(text, mode: .stored, work: .unlimited)
            let found = pattern.branches.map { $0.conditions.map { pattern.conditions[Int($0)] } }
            let sorted = expected.map { $0.sorted { $0.key < $1.key } }
            #expect(found.map { $0.map { pattern.paths[$0.path] } } == sorted.map { $0.map { Array($0.key.utf8) } })
            let values: [[[ValueMatcher]]] = sorted.map { $0.map { [.string(Array($0.value.utf8))] } }
            #expect(found.map { $0.map(\.alternatives) } == values, "\(text)")
        }
    }
}
