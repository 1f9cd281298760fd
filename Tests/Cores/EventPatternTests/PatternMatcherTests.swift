import EventModel
import EventPattern
import Testing

@Suite struct PatternMatcherTests {
    private static func matcher() throws -> PatternMatcher {
        var matcher = PatternMatcher()
        try matcher.add(#"{"source": ["shop"]}"#, as: "all")
        try matcher.add(#"{"detail": {"amount": [{"numeric": [">=", 100]}]}}"#, as: "large")
        return matcher
    }

    @Test func namesComeInTheOrderOfTheirFirstPattern() throws {
        var matcher = try Self.matcher()
        #expect(try matcher.matching(#"{"source": "shop", "detail": {"amount": 120}}"#) == ["all", "large"])
        #expect(try matcher.matching(#"{"source": "shop", "detail": {"amount": 99}}"#) == ["all"])
        try matcher.add(#"{"source": ["shop", "shop.test"]}"#, as: "all")
        #expect(matcher.count == 2)
        #expect(try matcher.matching(#"{"source": "shop.test", "detail": {"amount": 120}}"#) == ["all", "large"])
    }

    @Test func aRemovedPatternMatchesNothingAndItsNameCanComeBack() throws {
        var matcher = try Self.matcher()
        let removals = (matcher.remove("all"), matcher.remove("all"))
        #expect(removals == (true, false))
        #expect(try matcher.matching(#"{"source": "shop"}"#) == [])
        try matcher.add(#"{"source": ["shop"]}"#, as: "all")
        #expect(try matcher.matching(#"{"source": "shop", "detail": {"amount": 120}}"#) == ["large", "all"])
    }

    @Test func aRefusedPatternChangesNothing() throws {
        var matcher = try Self.matcher()
        #expect(throws: PatternError.self) { try matcher.add(#"{"source": "shop"}"#, as: "all") }
        #expect(try matcher.matching(#"{"source": "shop"}"#) == ["all"])
    }

    @Test(arguments: ["[]", "", #"{"source": "shop""#, #"{"source": "shop"} {}"#])
    func whatIsNoObjectIsRefused(text: String) throws {
        let matcher = try Self.matcher()
        #expect(throws: JSONError.self) { try matcher.matching(text) }
    }
}
