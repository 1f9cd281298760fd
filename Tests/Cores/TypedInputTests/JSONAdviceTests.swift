import EventModel
import Testing
import TypedInput

@Suite struct SavedTextTests {
    private static let text = "name: ü😀\r\nb: 1\rc: 2\r\n"

    private static func utf16(_ text: String, isBigEndian: Bool) -> [UInt8] {
        text.utf16.flatMap { isBigEndian ? [UInt8($0 >> 8), UInt8($0 & 0xFF)] : [UInt8($0 & 0xFF), UInt8($0 >> 8)] }
    }

    private static let forms: [[UInt8]] = [text, "\u{FEFF}" + text].flatMap {
        [Array($0.utf8), utf16($0, isBigEndian: true), utf16($0, isBigEndian: false)]
    }

    @Test(arguments: forms) func theEncodingsAndLineEndsOfWindowsAreRead(bytes: [UInt8]) throws {
        #expect(try SavedText.decode(bytes) == "name: ü😀\nb: 1\nc: 2\n")
    }

    @Test(arguments: forms) func piecesOfAnySizeGiveTheSameText(bytes: [UInt8]) throws {
        for size in 1...bytes.count {
            var converter = UTF8Converter()
            var result: [UInt8] = []
            for start in stride(from: 0, to: bytes.count, by: size) {
                result += try converter.convert(Array(bytes.dropFirst(start).prefix(size)), isLast: false)
            }
            #expect(try result + converter.convert([], isLast: true) == Array(Self.text.utf8), "\(size)")
        }
    }

    @Test(
        arguments: [
            (Array("x\n# Z".utf8) + [0xFC, 0x0A], "line 2 is not UTF-8, but probably Latin-1"),
            ([0x50, 0x4B, 3, 4, 0, 0], "it is a binary file"),
            ([0x41, 0, 0x91, 0x22, 0x13, 0x44, 0x15, 0x26], "it is a binary file"),
            ([0xFF, 0xFE, 0x61, 0x00, 0x62], "truncated"), ([0xFF, 0xFE, 0x3D, 0xD8], "truncated"),
            ([0xFF, 0xFE, 0, 0, 0x61, 0, 0, 0], "UTF-32"),
            ([0x30, 0x82, 0x01, 0x0A, 0x30, 0x82, 0x00, 0xF3, 0xA0, 3], "is DER, not PEM: openssl x509 -inform DER"),
            ([0x30, 0x82, 0x09, 0x0A, 0x02, 0x01, 0x03, 0x30, 0x82, 0], "is PKCS #12"),
        ] as [([UInt8], String)]
    )
    func whatIsNoTextIsNamed(bytes: [UInt8], words: String) {
        let failure = #expect(throws: InputFailure.self) { try SavedText.decode(bytes) }
        #expect(failure?.description.contains(words) == true, "\(failure?.description ?? "")")
    }

    @Test(arguments: [
        ("{\"a\": [1,\n]}", "unexpected character in line 2: remove the comma before the closing bracket"),
        ("{\n// note\n}", "unexpected character in line 2: JSON has no comments, so remove this one"),
        ("{'a': 1}", "unexpected character in line 1: write double quotes instead of single ones"),
        (" ", "unexpected end of text in line 1: the text is empty"),
    ])
    func aMistakeInJSONHasItsLineAndItsFix(text: String, words: String) {
        #expect(JSONReader.firstError(in: Array(text.utf8))?.words(in: Array(text.utf8)) == words)
    }
}
