import EventModel
import SansIO
import Testing

@Suite struct JSONEscapingTests {
    private static let shortEscapes: [UInt8: String] = [
        0x22: "\\\"", 0x5C: "\\\\", 8: "\\b", 9: "\\t", 10: "\\n", 12: "\\f", 13: "\\r",
    ]

    private func reference(_ text: String) -> [UInt8] {
        let content = text.utf8.flatMap { byte -> [UInt8] in
            if let escape = Self.shortEscapes[byte] { return Array(escape.utf8) }
            return byte < 0x20 ? Array("\\u00\(Hexadecimal.text(byte))".utf8) : [byte]
        }
        return [0x22] + content + [0x22]
    }

    @Test(arguments: [0, 5, 11, 100])
    func aWriterRepairsBytesThatAreNotUTF8AndGrows(capacity: Int) {
        let text = JSONWriter.bytes(capacity: capacity) { json in
            json.write(syntax: "[")
            json.write(utf8: Array("é\"".utf8))
            json.write(syntax: ",")
            json.write(utf8: [0x61, 0xFF])
            json.write(syntax: "]")
        }
        #expect(text == Array("[\"é\\\"\",\"a\u{FFFD}\"]".utf8))
    }

    /// Short texts, and the ends of long ones, take other paths than whole vectors.
    /// `density` is the percentage of characters other than plain letters.
    @Test(arguments: [0, 5, 50, 100])
    func vectorAndScalarPathsAgreeWithTheReference(density: Int) throws {
        var generator = SeededGenerator(seed: 7)
        let controls = (0...UInt8(0x20)).map { String(Unicode.Scalar($0)) }
        for alphabet in [["\"", "\\"], controls + ["\"", "\\", "/", "\u{7F}", "é", "\u{1F68C}"]] {
            for length in 0..<130 {
                let text = (0..<length).compactMap { _ in
                    Int.random(in: 0..<100, using: &generator) < density
                        ? alphabet.randomElement(using: &generator) : "a"
                }.joined()
                let expected = reference(text)
                var appended: [UInt8] = []
                JSONStrings.append(text.utf8, to: &appended)
                JSONStrings.append(AnySequence(text.utf8), to: &appended)
                #expect(appended == expected + expected)
                #expect(JSONValue.string(text).bytes == expected)
                #expect(try JSONValue(parsing: expected) == .string(text))
            }
        }
    }

    /// Short texts are tested for escapes as two parts that overlap.
    @Test(arguments: ["\"", "\\", "\u{1F}"]) func aSingleEscapeIsFoundAtEveryPlace(special: String) {
        for length in 0..<100 {
            for place in 0...length {
                let text =
                    String(repeating: "a", count: place) + special + String(repeating: "b", count: length - place)
                var appended: [UInt8] = []
                JSONStrings.append(text.utf8, to: &appended)
                #expect(appended == reference(text))
            }
        }
    }

    /// The long text has several pieces, and one of their borders is inside a character.
    @Test(arguments: [0, 9, 700])
    func theCapacityDoesNotChangeTheText(repeats: Int) {
        let text = String(repeating: "aaa\u{1}\"€", count: repeats)
        let value = JSONValue.array([.string("aa" + text), true, 12])
        let expected = Array("[".utf8) + reference("aa" + text) + Array(",true,12]".utf8)
        let capacities = Array(stride(from: 0, to: 4 * expected.count, by: repeats / 10 + 1))
        for capacity in capacities + Array(expected.count - 12...expected.count + 1) {
            #expect(value.bytes(capacity: capacity) == expected)
        }
    }
}
