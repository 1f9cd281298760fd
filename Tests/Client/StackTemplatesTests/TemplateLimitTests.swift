import EventModel
import StackTemplates
import TemplateTree
import TestSupport
import Testing

@Suite struct TemplateLimitTests {
    private func entries(_ count: Int, _ value: (Int) -> String) -> String {
        (0..<count).map { "'N\($0)': \(value($0))" }.joined(separator: ",")
    }

    private func nested(_ depth: Int, _ start: String, _ wrap: (String) -> String) -> String {
        (0..<depth).reduce(start) { inner, _ in wrap(inner) }
    }

    @Test func longChainsAreSortedAndLongCyclesNamed() throws {
        let chain = entries(499) { "{'Type': 'T', 'Properties': {'P': {'Ref': 'N\($0 + 1)'}}}" }
        let conditions = entries(2_000) { "{'Condition': 'N\($0 + 1)'}" }
        let bound = try TemplateText.bind(
            "{'Conditions': {\(conditions), 'N2000': true}, 'Resources': {\(chain), 'N499': {'Type': 'T', 'Condition': 'N0'}}}"
        )
        #expect(bound.resources.map(\.logicalID) == (0..<500).reversed().map { "N\($0)" })
        let found = try TemplateText.mistakes("{'Resources': {\(chain), 'N499': {'Type': 'T', 'DependsOn': 'N0'}}}")
        #expect(found.count == 1 && found[0].hasSuffix("'N10' -> 'N11' -> 488 more -> 'N0'"))
    }

    @Test func sectionsHaveTheLimitsOfAWS() throws {
        let many = entries(201) { _ in "{}" }
        let text = "{'Parameters': {\(many)}, 'Mappings': {\(many)}, 'Resources': {\(entries(501) { _ in "{}" })}, "
        let expected = ["Parameters has 201", "Mappings has 201", "Resources has 501", "Outputs has 201"]
        let found = try TemplateText.mistakes(text + "'Outputs': {\(many)}}")
        #expect(found.count == 4 && zip(found, expected).allSatisfy { $0.contains($1) })
    }

    @Test func theNumberOfMistakesIsBounded() throws {
        let found = try TemplateText.mistakes("{'Resources': {\(entries(500) { _ in "{}" })}}")
        #expect(found.count == 101 && found.contains("only the first 100 mistakes are shown"))
    }

    @Test func largeAndDeepTreesAreRefusedBeforeTheyAreRead() throws {
        // As with aliases in YAML, the parts are shared: there are 10^20 strings.
        var shared = TemplateNode(.string(String(repeating: "a", count: 1_000)))
        for _ in 0..<20 { shared = TemplateNode(line: 1, .list(Array(repeating: shared, count: 10))) }
        #expect(TemplateText.mistakes(shared) == ["the template is larger than 1 MiB; split it into several stacks"])
        let deepest = try TemplateText.mistakes(TemplateText.around(nested(59, "''") { "{'Fn::Base64': \($0)}" }))
        #expect(deepest == [])
        let deeper = try TemplateText.mistakes(TemplateText.around(nested(60, "1") { "[\($0)]" }))
        #expect(deeper == ["line 1: the template is nested more than 64 levels deep"])
    }

    @Test func functionsThatMultiplyAreStopped() throws {
        let long = String(repeating: "a", count: 100_000)
        // Without text, only the number of references grows, which takes longer to reach the limit.
        let padding = long.prefix(TestScale.count(1_000, long: 0))
        let tenfold = String(repeating: "${V}", count: 10)
        let find = Array(repeating: "{'Fn::FindInMap': ['M', 'a', 'b']}", count: 200).joined(separator: ",")
        let values = [
            nested(19, "{'Fn::Sub': '${Q}\(padding)'}") { "{'Fn::Sub': ['\(tenfold)', {'V': \($0)}]}" },
            nested(19, "'\(long)'") { "{'Fn::Join': [\($0), [1, 2, 3, 4, 5, 6]]}" },
            nested(9, "'a,a'") { "{'Fn::Join': ['\(long.prefix(9_000)),,,,', {'Fn::Split': [',', \($0)]}]}" },
            "{'Fn::Split': ['\(long)b', '\(long)\(long)']}",
            nested(40, "'\(long)'") { "{'Fn::Base64': \($0)}" },
            nested(40, "'a'") { "{'Fn::ToJsonString': \($0)}" },
            "[\(find)]",
        ]
        for value in values {
            let resources = "{'R': {'Type': 'T', 'Properties': {'P': \(value)}}, 'Q': {'Type': 'T'}}"
            let found = try TemplateText.mistakes(
                "{'Mappings': {'M': {'a': {'b': '\(long)'}}}, 'Resources': \(resources)}"
            )
            #expect(found == ["line 1: the functions of the template produce more than 16 MiB"], "\(value.prefix(20))")
        }
    }
}
