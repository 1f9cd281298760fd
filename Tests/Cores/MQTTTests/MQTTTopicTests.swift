import MQTT
import SansIO
import Testing

@Suite struct MQTTTopicTests {
    @Test(arguments: [
        ("a/#", "a", true), ("a/#", "a/b/c", true), ("a/#", "ab", false), ("a/+", "a", false), ("a/+", "a/", true),
        ("+", "/a", false), ("+/+", "/a", true), ("#", "$SYS/a", false), ("+/a", "$SYS/a", false),
        ("$SYS/#", "$SYS/a", true), ("$share/g/a/+", "a/b", true), ("$share/g/a", "g/a", false), ("A", "a", false),
        ("\u{E9}", "e\u{301}", false), ("a/+", "a/\u{301}", true),
    ])
    func filtersMatch(filter: String, topic: String, matches: Bool) {
        #expect(MQTTTopic.problem(ofFilter: filter) == nil)
        #expect(MQTTTopic.filter(filter, matches: topic) == matches)
    }

    @Test(arguments: [
        "", "a#", "a/#/b", "a+/b", "a\0", "a\u{85}", "\u{FFFF}", "$share/", "$share/g", "$share//a", "$share/+/a",
    ])
    func invalidFiltersHaveAReason(filter: String) { #expect(MQTTTopic.problem(ofFilter: filter) != nil) }

    @Test(arguments: [
        ("a/#", "a/+/b", true), ("a/#", "a", true), ("a/+", "a", false), ("a/+", "+/b", true), ("a/+", "a/+/b", false),
        ("a/+/b", "a/+/c", false), ("a/+/#", "a", false), ("a/+", "a/", true), ("#", "$SYS/#", false),
        ("$SYS/+", "$SYS/a", true), ("$share/g/a/+", "a/b", true), ("\u{E9}", "e\u{301}", false),
        ("a/#", "ab/#", false),
    ])
    func filtersOverlap(first: String, second: String, overlap: Bool) {
        #expect(
            MQTTTopic.filter(first, overlaps: second) == overlap && MQTTTopic.filter(second, overlaps: first) == overlap
        )
    }

    @Test func namesHaveNoWildcardsAndFitIntoAPacket() {
        let noncharacter = String(decoding: [0xFDD0], as: UTF16.self)
        for name in ["", "a/+", "#", "a\n", noncharacter, "\u{1FFFE}", String(repeating: "é", count: 32_768)] {
            #expect(MQTTTopic.problem(ofName: name) != nil)
        }
        for name in ["/", "a b/ü", String(repeating: "a", count: 65_535)] {
            #expect(MQTTTopic.problem(ofName: name) == nil)
        }
    }

    @Test func matchingAgreesWithAComparisonOfLevels() {
        func matches(_ filter: ArraySlice<String>, _ topic: ArraySlice<String>) -> Bool {
            guard let level = filter.first else { return topic.isEmpty }
            if level == "#" { return true }
            return !topic.isEmpty && (level == "+" || level == topic.first)
                && matches(filter.dropFirst(), topic.dropFirst())
        }
        var random = SeededGenerator(seed: 1)
        func levels(_ words: [String]) -> [String] {
            (0..<Int.random(in: 1...3, using: &random)).map { _ in words[Int.random(in: words.indices, using: &random)]
            }
        }
        for round in 0..<5_000 {
            let filter = levels(["a", "ab", "ä", "ö", "", "+", "+"]) + (round % 3 == 0 ? ["#"] : [])
            let topic = levels(["a", "ab", "ä", "ö", ""])
            let found = MQTTTopic.filter(filter.joined(separator: "/"), matches: topic.joined(separator: "/"))
            #expect(found == matches(filter[...], topic[...]), "\(filter) and \(topic)")
            #expect(MQTTTopic.levels(of: topic.joined(separator: "/")) == topic)
        }
    }
}
