import Foundation
import InputFiles
import Testing
import TextFiles

@testable import busbar

@Suite struct InputTextTests {
    private static let text = "name: ü😀\r\nb: 1\rc: 2\r\n"

    private static func utf16(_ text: String, isBigEndian: Bool) -> [UInt8] {
        text.utf16.flatMap { isBigEndian ? [UInt8($0 >> 8), UInt8($0 & 0xFF)] : [UInt8($0 & 0xFF), UInt8($0 >> 8)] }
    }

    private static let marked = "\u{FEFF}" + text
    private static let forms: [[UInt8]] = [
        Array(text.utf8), Array(marked.utf8), utf16(marked, isBigEndian: true), utf16(marked, isBigEndian: false),
    ]

    @Test(arguments: forms) func theEncodingsAndLineEndsOfWindowsAreRead(bytes: [UInt8]) throws {
        #expect(try InputText.decode(bytes) == "name: ü😀\nb: 1\nc: 2\n")
    }

    @Test func eachJSONTextTakesOneLine() {
        let bytes = JSONLines.joined(["{\r\n}", "[1,\n2]", ""].map(JSONLines.line))
        #expect(bytes == Array("{  }\n[1, 2]\n".utf8))
        #expect(JSONLines.split(bytes[...]).map { String(decoding: $0, as: UTF8.self) } == ["{  }", "[1, 2]"])
    }

    @Test(arguments: forms) func aStreamInPiecesOfAnySizeGivesTheSameText(bytes: [UInt8]) throws {
        for size in 1...bytes.count {
            var stream = DecodedStream()
            var bytesRead: [UInt8] = []
            for start in stride(from: 0, to: bytes.count, by: size) {
                bytesRead += try stream.decode(Data(bytes.dropFirst(start).prefix(size)))
            }
            bytesRead += try stream.decode(Data())
            #expect(bytesRead == Array(Self.text.utf8), "\(size)")
        }
    }

    @Test(
        arguments: [
            Array("x\n# Z".utf8) + [0xFC, 0x0A], [0x50, 0x4B, 3, 4, 0, 0], utf16("a: 1", isBigEndian: false),
            [0xFF, 0xFE, 0x61, 0x00, 0x62], [0xFF, 0xFE, 0x3D, 0xD8], [0xFF, 0xFE, 0, 0, 0x61, 0, 0, 0],
        ] as [[UInt8]]
    )
    func everythingElseGetsOneError(bytes: [UInt8]) {
        #expect(throws: InputText.failure) { try InputText.decode(bytes) }
    }
}
