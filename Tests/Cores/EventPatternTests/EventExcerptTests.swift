import EventPattern
import SansIO
import TestSupport
import Testing

/// An excerpt has all that the rules read, so it explains the same as the event.
@Suite struct EventExcerptTests {
    @Test(arguments: TestScale.seeds(1, long: 6)) func anExcerptExplainsTheSameAsTheEvent(_ seed: UInt64) throws {
        var source = RuleSource(seed: seed)
        let scratch = SharedMatchScratch()
        var excerpt = EventExcerpt()
        var (compared, shorter) = (0, 0)
        for round in 0..<600 {
            var matcher = RuleMatcher()
            var patterns: [Pattern] = []
            for number in 0...UInt32(source.below(4)) {
                guard let pattern = try? Pattern.parse(source.pattern(), mode: .stored, work: .unlimited) else {
                    continue
                }
                matcher.add(number, pattern)
                patterns.append(pattern)
            }
            let event = Array(source.object(0).utf8)
            guard !patterns.isEmpty, scratch.matching(event, from: 0, matcher, excerpt: &excerpt) != nil else {
                continue
            }
            let (text, isCut) = EventExcerpt.mended(excerpt.text)
            guard !isCut else { continue }
            for pattern in patterns {
                let (found, expected) = (try pattern.explain(text), try pattern.explain(event))
                let texts = [event, text].map { String(decoding: $0, as: UTF8.self) }
                #expect(found == expected, "seed \(seed) round \(round): \(texts) with \(pattern)")
                compared += 1
            }
            if text.count < event.count { shorter += 1 }
        }
        #expect(compared > 300 && shorter > 100, "\(compared) comparisons, \(shorter) shorter texts")
    }

    /// Nobody has asked for the rest, which may be confidential.
    @Test func theBeginningOfAnEventHasNothingOfItsDetail() {
        let head = #"{"version":"0","id":"i","detail-type":"order, paid","source":"shop""#
        let event = Array("\(head),\"account\":\"111122223333\",\"detail\":{\"card\":4111}}".utf8)
        var excerpt = EventExcerpt()
        excerpt.write(beginningOf: event[...])
        #expect(String(decoding: EventExcerpt.mended(excerpt.text).text, as: UTF8.self) == head + "}")
    }

    @Test func anExcerptThatEndsEarlyIsStillJSON() throws {
        let text = Array(#"{"source":"a\"b","detail":{,"list":[1,{"x":"}"},"open"#.utf8)
        for end in 1...text.count {
            let (mended, isCut) = EventExcerpt.mended(text.prefix(end))
            #expect(isCut)
            let pattern = try Pattern.parse(#"{"source":["a\"b"]}"#)
            #expect(try pattern.explain(mended).matches == (end > 16), "\(String(decoding: mended, as: UTF8.self))")
        }
    }
}
