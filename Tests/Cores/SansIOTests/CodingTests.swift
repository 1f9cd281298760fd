import SansIO
import Testing

@Suite struct CodingTests {
    @Test func hexadecimalGoesBothWays() {
        #expect(Hexadecimal.text([0x00, 0x9A, 0xFF]) == "009aff")
        #expect(Hexadecimal.text(0x1F as UInt32) == "0000001f")
        #expect(Hexadecimal.bytes("009aFF") == [0x00, 0x9A, 0xFF])
        #expect(Hexadecimal.bytes("") == [])
        for text in ["0", "0g", "/0", ":0", "@0", "`0", " 00"] { #expect(Hexadecimal.bytes(text) == nil, "\(text)") }
    }

    @Test(
        arguments: [
            ([], ""), ([0x66], "Zg=="), ([0x66, 0x6F], "Zm8="), ([0x66, 0x6F, 0x6F], "Zm9v"),
            ([0xFB, 0xFF, 0xFE], "+//+"), ([0, 16, 131, 16], "ABCDEA=="),
        ] as [([UInt8], String)]
    )
    func base64GoesBothWays(bytes: [UInt8], text: String) {
        #expect(Base64.encode(bytes) == text)
        #expect(Base64.decode(text.utf8.span) == bytes)
        #expect(Base64.decode(text.utf8.span, allowsStrayBits: true) == bytes)
    }

    @Test(arguments: [
        "Z", "Zg", "Zg=", "Z===", "====", "Zm9v=", "Zm9*", "Zg=a", "=Zg=", "Zm-_", "*m9vZg==", "Z*==", "Zm*=",
    ])
    func refusesWhatIsNotBase64(text: String) {
        #expect(Base64.decode(text.utf8.span) == nil)
        #expect(Base64.decode(text.utf8.span, allowsStrayBits: true) == nil)
    }

    @Test(arguments: ["Zh==", "Zm9="]) func strayBitsAreTakenOnDemand(text: String) {
        #expect(Base64.decode(text.utf8.span) == nil)
        #expect(Base64.decode(text.utf8.span, allowsStrayBits: true)?.first == 0x66)
    }

    @Test func readsWhatWasAppendedAndNothingBehindIt() {
        var bytes: [UInt8] = [9]
        bytes.appendInteger(0x0102 as UInt16)
        bytes.appendInteger(-2 as Int64)
        bytes.append(7)
        #expect(bytes == [9, 1, 2, 255, 255, 255, 255, 255, 255, 255, 254, 7])
        var reader = ByteReader(bytes, 1..<11)
        #expect(reader.integer(UInt16.self) == 0x0102)
        #expect(reader.range(9) == nil)
        #expect(reader.range(-1) == nil)
        #expect(reader.integer(Int64.self) == -2)
        #expect(reader.remaining == 0)
        #expect(reader.byte() == nil)
        #expect(reader.integer(UInt8.self) == nil)
        #expect(reader.position == 11)
    }
}
